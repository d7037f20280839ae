using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Connections;
using OrleansKv.Identity;
using OrleansKv.Security;
using OrleansKv.Time;

namespace OrleansKv.Seeds;

/// <summary>
/// Carries address exchanges: one request and one reply on a connection to a silo port or a gateway port, inside TLS if the port has it.
/// A message is four magic bytes, a little-endian length of four bytes, and JSON.
/// </summary>
internal sealed class AddressWire
{
    public const int MaxRequestBytes = 8 * 1024;
    public const int MaxReplyBytes = 4 * 1024 * 1024;
    private const int HeadBytes = 8;

    /// <summary>The longest time for an exchange, with connecting and the TLS handshake.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <summary>How long a caller may hold a connection without finishing its request.</summary>
    private static readonly TimeSpan CallerTimeout = TimeSpan.FromSeconds(10);

    private readonly ConnectionDelegate _pipeline;

    /// <param name="services">The services that middleware needs.</param>
    /// <param name="addMiddleware">Adds what Orleans' own outbound connections go through, such as TLS.</param>
    public AddressWire(IServiceProvider services, Action<IConnectionBuilder> addMiddleware)
    {
        var builder = new ConnectionBuilder(services);
        addMiddleware(builder);
        _pipeline = builder.Run(static connection => ((Call)connection).RunAsync()).Build();
    }

    /// <summary>Orleans begins a connection with a length of at most 1,024. These bytes are no such length.</summary>
    private static ReadOnlySpan<byte> Magic => "OKVA"u8;

    /// <summary>True for the caller's connection of an exchange, false for one of Orleans.</summary>
    public static bool IsExchange(ConnectionContext connection) => connection is Call;

    /// <summary>Whether an exception only says that the other side is away, too slow, or does not speak this protocol.</summary>
    public static bool IsFailure(Exception exception) =>
        exception is IOException or SocketException or OperationCanceledException or AuthenticationException or ObjectDisposedException;

    /// <summary>A failure as a sentence.</summary>
    public static string ReasonOf(Exception exception) =>
        exception is OperationCanceledException ? "No answer came in time." : $"{exception.Message.TrimEnd('.')}.";

    /// <summary>Answers a connection that begins an exchange. Any other connection goes to <paramref name="next"/> untouched.</summary>
    public static async Task AnswerAsync(
        ConnectionContext connection, ConnectionDelegate next, Func<AddressMessage, Task<AddressMessage>> answer)
    {
        var input = connection.Transport.Input;
        using (var overdue = new CancellationTokenSource(CallerTimeout))
        {
            var first = (await input.ReadAtLeastAsync(Magic.Length, overdue.Token)).Buffer;
            var isExchange = new SequenceReader<byte>(first).IsNext(Magic);
            input.AdvanceTo(first.Start);
            if (isExchange)
            {
                var reply = await answer(await ReadAsync(input, MaxRequestBytes, overdue.Token));
                await WriteAsync(connection.Transport.Output, reply, overdue.Token);
                // The caller closes first. A silo's socket drops what it has not sent when it is closed.
                input.AdvanceTo((await input.ReadAsync(overdue.Token)).Buffer.End);
                return;
            }
        }

        await next(connection);
    }

    /// <summary>Sends a request and returns the reply. See <see cref="IsFailure"/> for what it throws.</summary>
    public async Task<AddressMessage> AskAsync(IPEndPoint target, AddressMessage request, CancellationToken cancellationToken)
    {
        using var overdue = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        overdue.CancelAfter(Timeout);
        using var socket = new Socket(target.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(target, overdue.Token);
        await using var call = new Call(socket, request, overdue.Token);
        await using (overdue.Token.Register(call.Abort)) await _pipeline(call);
        return call.Reply ?? throw new IOException("The TLS handshake failed.");
    }

    internal static async Task WriteAsync(PipeWriter output, AddressMessage message, CancellationToken cancellationToken)
    {
        byte[] bytes = [.. Magic, 0, 0, 0, 0, .. JsonSerializer.SerializeToUtf8Bytes(message, AddressJson.Default.AddressMessage)];
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(Magic.Length), bytes.Length - HeadBytes);
        await output.WriteAsync(bytes, cancellationToken);
    }

    /// <exception cref="IOException">The bytes are no message, or it is too long.</exception>
    internal static async Task<AddressMessage> ReadAsync(PipeReader input, int maxBytes, CancellationToken cancellationToken)
    {
        var (stream, head) = (input.AsStream(leaveOpen: true), new byte[HeadBytes]);
        await stream.ReadExactlyAsync(head, cancellationToken);
        if (!head.AsSpan().StartsWith(Magic)) throw new IOException("The other side is not a node that uses seeds.");
        var length = BinaryPrimitives.ReadUInt32LittleEndian(head.AsSpan(Magic.Length));
        if (length > maxBytes) throw new IOException($"The message has {length} bytes; the limit is {maxBytes}.");
        var body = new byte[length];
        await stream.ReadExactlyAsync(body, cancellationToken);
        try
        {
            return JsonSerializer.Deserialize(body, AddressJson.Default.AddressMessage) is { IsValid: true } message
                ? message
                : throw new IOException("The message has a value that is not valid.");
        }
        catch (JsonException exception)
        {
            throw new IOException("The message is damaged.", exception);
        }
    }

    /// <summary>The caller's connection, with its one exchange.</summary>
    private sealed class Call : DefaultConnectionContext
    {
        private readonly NetworkStream _stream;
        private readonly AddressMessage _request;
        private readonly CancellationToken _overdue;

        public Call(Socket socket, AddressMessage request, CancellationToken overdue)
        {
            (_stream, _request, _overdue) = (new NetworkStream(socket, ownsSocket: true), request, overdue);
            (LocalEndPoint, RemoteEndPoint) = (socket.LocalEndPoint, socket.RemoteEndPoint);
            Items[ClusterTls.GivenUp] = overdue;
            Transport = new DuplexPipe(PipeReader.Create(_stream), PipeWriter.Create(_stream));
        }

        public AddressMessage? Reply { get; private set; }

        public async Task RunAsync()
        {
            await WriteAsync(Transport.Output, _request, _overdue);
            Reply = await ReadAsync(Transport.Input, MaxReplyBytes, _overdue);
        }

        public override void Abort(ConnectionAbortedException abortReason) => _stream.Dispose();
    }
}

/// <summary>Where one process of a node listens. Only that process changes it.</summary>
/// <param name="Node">The node's name.</param>
/// <param name="Endpoint">The IP address and the silo port.</param>
/// <param name="Generation">Orleans' number for the process: the second in which it started.</param>
/// <param name="GatewayPort">The port for Orleans clients.</param>
/// <param name="Version">The highest one of a name counts. It is Unix time in milliseconds, or more if that was used already.</param>
/// <param name="State">What the process last said of itself. A killed process stays <see cref="ProcessState.Running"/>.</param>
/// <param name="Rival">The <see cref="Process"/> with the same name whose version this one last had to exceed.</param>
internal sealed record NodeAddress(
    string Node, string Endpoint, int Generation, int GatewayPort, long Version, ProcessState State, string? Rival = null)
{
    /// <summary>Tells the processes of a node apart.</summary>
    internal string Process => $"{Endpoint}@{Generation}";

    internal IPEndPoint Silo => IPEndPoint.Parse(Endpoint);

    internal IPEndPoint Gateway => new(Silo.Address, GatewayPort);

    internal bool IsValid =>
        Node.Length > 0 && AddressMessage.IsShortText(Node) && AddressMessage.IsShortText(Rival)
        && IPEndPoint.TryParse(Endpoint, out var silo) && silo.Port > 0 && silo.ToString() == Endpoint
        && Generation > 0 && GatewayPort is > 0 and <= IPEndPoint.MaxPort && Version is > 0 and < long.MaxValue / 2
        && Enum.IsDefined(State);
}

/// <summary>The steps in the life of a node's process. The numbers are sent and stored.</summary>
internal enum ProcessState
{
    Starting = 0,
    Running = 1,
    Stopping = 2,
    Stopped = 3,
}

/// <summary>What the processes of one cluster have in common. A client knows only the id.</summary>
/// <param name="Id">Orleans' cluster id.</param>
/// <param name="Founders">A hash of the names that the cluster began with. It tells clusters apart that have the default id.</param>
/// <param name="Format">The version of what nodes store and send.</param>
internal sealed record ClusterIdentity(string Id, string Founders = "", int Format = 0);

/// <summary>The request or the reply of an address exchange.</summary>
/// <param name="Cluster">The sender's cluster.</param>
/// <param name="Sender">The sender; null for a client, and in a refusal.</param>
/// <param name="Digest">In a request: a hash of all addresses that the sender knows.</param>
/// <param name="Known">
/// In a reply: other nodes; null if the digest shows that the caller knows them. In a request: a process that took the receiver's name.
/// </param>
/// <param name="IsAlone">In a reply to a client: the sender's gossip hears from no other member.</param>
/// <param name="Refusal">In a reply: why the caller is refused, as a sentence.</param>
/// <param name="Clock">In a reply to a node: the sender's clocks.</param>
/// <param name="Level">The highest feature level of a node's release; null from releases before the catalog.</param>
/// <param name="Card">The card of a node; null from a client, and from releases before 0.3.0, which are refused.</param>
internal sealed record AddressMessage(
    ClusterIdentity Cluster, NodeAddress? Sender = null, string? Digest = null, NodeAddress[]? Known = null, bool IsAlone = false,
    string? Refusal = null, ClockReading? Clock = null, int? Level = null, NodeCard? Card = null)
{
    public const int MaxTextLength = 512;

    /// <summary>The sender's address and those that it passes on.</summary>
    internal IEnumerable<NodeAddress> Addresses => Sender is null ? Known ?? [] : [Sender, .. Known ?? []];

    internal bool IsValid => IsShortText(Cluster.Id) && IsShortText(Refusal) && Addresses.All(static each => each is { IsValid: true })
        && (Card is null || IsValidCard(Card));

    /// <summary>Texts of a message may go into the log.</summary>
    internal static bool IsShortText(string? text) => text is null || (text.Length <= MaxTextLength && !text.Any(char.IsControl));

    private static bool IsValidCard(NodeCard card) => IsShortText(card.Node) && IsShortText(card.Cluster)
        && card.Directories.All(IsShortText) && card.Settings.All(static each => each is not null && IsShortText(each.Value));
}

[JsonSourceGenerationOptions(
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(AddressMessage))]
internal sealed partial class AddressJson : JsonSerializerContext;
