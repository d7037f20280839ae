using System.Globalization;

namespace OrleansKv.Membership;

/// <summary>What keeps a node or a front door from its work until an operator mends it.</summary>
/// <param name="Cause">One of the constants, for scripts.</param>
/// <param name="Detail">The same in words.</param>
[GenerateSerializer, Immutable, Alias("kv.NodeTrouble")]
internal sealed record NodeTrouble([property: Id(0)] string Cause, [property: Id(1)] string Detail)
{
    public const string DiskFull = "disk-full", MemoryFull = "memory-full", CertificateExpired = "certificate-expired";

    /// <remarks><paramref name="use"/>: see <see cref="IShownCertificate.Use"/>.</remarks>
    public static NodeTrouble OfCertificate(string use, DateTimeOffset end) =>
        new(CertificateExpired, string.Create(CultureInfo.InvariantCulture, $"its {use} certificate has expired, at {end:u}"));
}

/// <summary>A certificate that this process shows to others.</summary>
internal interface IShownCertificate
{
    const string Cluster = "cluster", Https = "https";

    /// <summary><see cref="Cluster"/> or <see cref="Https"/>.</summary>
    string Use { get; }

    /// <summary>From when on others refuse it.</summary>
    DateTimeOffset ValidUntil { get; }
}

/// <summary>When a node's certificates expire. It gossips that beforehand, because afterwards the others may not listen to it.</summary>
[GenerateSerializer, Immutable, Alias("kv.CertificateEnds")]
internal sealed record CertificateEnds([property: Id(0)] DateTimeOffset? Cluster, [property: Id(1)] DateTimeOffset? Https)
{
    /// <summary>Null if there are none.</summary>
    public static CertificateEnds? Of(IEnumerable<IShownCertificate> shown)
    {
        CertificateEnds? ends = null;
        foreach (var each in shown)
            ends = each.Use == IShownCertificate.Cluster ? new(each.ValidUntil, ends?.Https) : new(ends?.Cluster, each.ValidUntil);
        return ends;
    }

    /// <summary>Null if none has expired.</summary>
    public ImmutableArray<NodeTrouble>? TroublesAt(DateTimeOffset now)
    {
        ImmutableArray<NodeTrouble> troubles = [];
        if (Cluster < now) troubles = troubles.Add(NodeTrouble.OfCertificate(IShownCertificate.Cluster, Cluster.Value));
        if (Https < now) troubles = troubles.Add(NodeTrouble.OfCertificate(IShownCertificate.Https, Https.Value));
        return troubles.IsEmpty ? null : troubles;
    }
}
