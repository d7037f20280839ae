using System.Globalization;
using System.IO.Pipelines;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Serialization;
using OrleansKv.Access;
using OrleansKv.Seeds;

namespace OrleansKv.Services.Access.Silos;

/// <summary>
/// The mutual challenge and response at the beginning of a connection between two nodes. Each side sends a nonce and the callee's
/// address as it sees it. Then the caller signs all four, and the callee does the same only if it admits the caller.
/// <list type="number">
/// <item>No secret is sent, and a stranger who calls gets no signature that would admit it anywhere.</item>
/// <item>A signature is good for one role in one handshake, so it can be neither replayed nor reflected.</item>
/// <item>Whoever relays a handshake to another address cannot hide that from either side.</item>
/// </list>
/// Later messages are not protected: only TLS guards against those who can read or change the traffic.
/// </summary>
internal sealed class PeerHandshake(IDuplexPipe transport, CancellationToken cancellationToken)
{
    private const int MaxMessageBytes = 4 * 1024;
    private const int NonceBytes = 32;
    private const int MaxSignatures = 8;

    private PeerHello _caller = null!, _callee = null!;
    private bool _isCaller;

    /// <summary>Orleans begins a connection with a length of at most 1,024. These bytes are no such length.</summary>
    public static readonly byte[] Magic = "OKVP"u8.ToArray();

    /// <summary>False if the caller has dialled another address than the callee's own, as a seed behind a proxy has.</summary>
    public bool IsDirect => _caller.Endpoint is null || _caller.Endpoint == _callee.Endpoint;

    /// <param name="dialled">Null where the transport has no IP addresses.</param>
    public async Task GreetAsync(string? dialled)
    {
        _isCaller = true;
        await WriteAsync(_caller = NewHello(dialled));
        _callee = await ReadHelloAsync();
    }

    public async Task AnswerGreetingAsync(string own)
    {
        _caller = await ReadHelloAsync();
        await WriteAsync(_callee = NewHello(own));
    }

    public Task ProveAsync(IEnumerable<SigningKey> keys, int level, string? node = null) =>
        WriteAsync(new PeerAnswer(Sign(keys, null), level, node));

    /// <summary>Only a notice is signed.</summary>
    public Task RefuseAsync(string reason, RemovalNotice? removal, IEnumerable<SigningKey> keys) =>
        WriteAsync(new PeerAnswer(removal is null ? [] : Sign(keys, removal), 0, Refusal: reason, Removal: removal));

    /// <summary>The other side's answer, and the fingerprints of the keys with which it has really signed.</summary>
    /// <exception cref="IOException">The connection has ended, or the bytes are no answer.</exception>
    public async Task<(PeerAnswer Answer, ImmutableArray<string> Fingerprints)> HearAsync()
    {
        var answer = await Frames.ReadAsync(transport.Input, Magic, PeerJson.Default.PeerAnswer, MaxMessageBytes, cancellationToken);
        if (answer.Signatures.Length > MaxSignatures || !answer.IsValid) throw Frames.NotValid();
        var transcript = TranscriptOf(!_isCaller, answer.Removal);
        var genuine = answer.Signatures.Where(each => each is not null && SigningKey.Verify(each.PublicKey, transcript, each.Signature));
        return (answer, [.. genuine.Select(static each => SigningKey.FingerprintOf(each.PublicKey))]);
    }

    private static PeerHello NewHello(string? endpoint) => new(RandomNumberGenerator.GetHexString(2 * NonceBytes), endpoint);

    /// <summary>No part has a line break, so no two handshakes have the same text.</summary>
    private byte[] TranscriptOf(bool isCaller, RemovalNotice? removal) => Encoding.UTF8.GetBytes(string.Join(
        '\n', "OrleansKv peer proof 1", isCaller ? "caller" : "callee", _caller.Nonce, _caller.Endpoint, _callee.Nonce, _callee.Endpoint,
        removal?.Cluster, removal?.Node, removal?.RingVersion.ToString(CultureInfo.InvariantCulture)));

    private PeerSignature[] Sign(IEnumerable<SigningKey> keys, RemovalNotice? removal)
    {
        var transcript = TranscriptOf(_isCaller, removal);
        return [.. keys.Select(key => new PeerSignature(key.PublicKey, key.Sign(transcript)))];
    }

    private async Task<PeerHello> ReadHelloAsync()
    {
        var hello = await Frames.ReadAsync(transport.Input, Magic, PeerJson.Default.PeerHello, MaxMessageBytes, cancellationToken);
        var isValid = AddressMessage.IsShortText(hello.Nonce) && AddressMessage.IsShortText(hello.Endpoint) && hello.Endpoint != "";
        return isValid ? hello : throw Frames.NotValid();
    }

    private Task WriteAsync(PeerHello hello) =>
        Frames.WriteAsync(transport.Output, Magic, hello, PeerJson.Default.PeerHello, cancellationToken);

    private Task WriteAsync(PeerAnswer answer) =>
        Frames.WriteAsync(transport.Output, Magic, answer, PeerJson.Default.PeerAnswer, cancellationToken);
}

/// <summary>A challenge, and the callee's silo address.</summary>
internal sealed record PeerHello(string Nonce, string? Endpoint = null);

/// <summary>A node's signatures, its <see cref="PeerTrust.Level"/> and a caller's name, or why the callee refuses the caller.</summary>
internal sealed record PeerAnswer(
    PeerSignature[] Signatures, int Level, string? Node = null, string? Refusal = null, RemovalNotice? Removal = null)
{
    /// <summary>Anybody can get a signed notice, so it must never pass for an admission.</summary>
    internal bool IsValid => (Removal is null || Refusal is not null)
        && new[] { Node, Refusal, Removal?.Cluster, Removal?.Node }.All(AddressMessage.IsShortText);
}

internal sealed record PeerSignature(byte[] PublicKey, byte[] Signature);

[JsonSourceGenerationOptions(
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(PeerHello))]
[JsonSerializable(typeof(PeerAnswer))]
internal sealed partial class PeerJson : JsonSerializerContext;
