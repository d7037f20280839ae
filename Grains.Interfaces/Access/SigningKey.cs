using System.Security.Cryptography;
using System.Text;

namespace OrleansKv.Access;

/// <summary>
/// The ECDSA key pair (P-256) that is derived from a secret. A signature proves that its maker knows the secret. Checking it takes only
/// the fingerprint of the public key, so neither the catalog nor a message holds anything with which a proof could be made.
/// </summary>
internal sealed class SigningKey
{
    private const int FingerprintBytes = 16;

    private readonly Lock _lock = new();
    private readonly ECDsa _pair;

    public SigningKey(string secret)
    {
        var scalar = HKDF.DeriveKey(
            HashAlgorithmName.SHA256, Encoding.UTF8.GetBytes(secret), 32, info: "OrleansKv signing key 1"u8.ToArray());
        // It must be below the order of the curve.
        scalar[0] &= 0x7F;
        _pair = ECDsa.Create(new ECParameters { Curve = ECCurve.NamedCurves.nistP256, D = scalar });
        PublicKey = _pair.ExportSubjectPublicKeyInfo();
        Fingerprint = FingerprintOf(PublicKey);
    }

    public byte[] PublicKey { get; }

    /// <summary>Catalogs store it, so its derivation must never change.</summary>
    public string Fingerprint { get; }

    public static string FingerprintOf(byte[] publicKey) => Convert.ToHexStringLower(SHA256.HashData(publicKey), 0, FingerprintBytes);

    /// <summary>False also if the bytes are no public key.</summary>
    public static bool Verify(byte[] publicKey, byte[] data, byte[] signature)
    {
        using var key = ECDsa.Create();
        try
        {
            key.ImportSubjectPublicKeyInfo(publicKey, out _);
            return key.VerifyData(data, signature, HashAlgorithmName.SHA256);
        }
        catch (Exception exception) when (exception is CryptographicException or PlatformNotSupportedException)
        {
            return false;
        }
    }

    public byte[] Sign(byte[] data)
    {
        lock (_lock) return _pair.SignData(data, HashAlgorithmName.SHA256);
    }
}

/// <summary>What the catalog is to know of a node's process.</summary>
/// <param name="Fingerprint">That of the <see cref="SigningKey"/> whose secret the node's store holds.</param>
/// <param name="ConfiguredKey">The administrator's key in its settings; null for none.</param>
[GenerateSerializer, Immutable, Alias("kv.NodeCredentials")]
internal sealed record NodeCredentials([property: Id(0)] string Fingerprint, [property: Id(1)] AccessKey? ConfiguredKey);

/// <summary>What a node asks of those who connect to its silo port.</summary>
[GenerateSerializer, Alias("kv.PeerProof")]
internal enum PeerProof
{
    /// <summary>Nothing, because the cluster has no access keys.</summary>
    None,

    /// <summary>Nothing yet: the cluster has access keys, but its feature level is below 3.</summary>
    Missing,

    /// <summary>A signature with a secret of the cluster.</summary>
    Secret,

    /// <summary>A certificate of the cluster's authority.</summary>
    Certificate,
}

/// <summary>An administrator's key, and the members that have it in their settings.</summary>
[GenerateSerializer, Immutable, Alias("kv.ConfiguredKeyView")]
internal sealed record ConfiguredKeyView([property: Id(0)] string Id, [property: Id(1)] ImmutableArray<string> Nodes);
