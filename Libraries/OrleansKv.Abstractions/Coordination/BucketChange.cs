using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace OrleansKv.Coordination;

/// <summary>A set of bucket properties. The values are sent, and the names are those of the HTTP API.</summary>
[Flags]
internal enum BucketFields
{
    None = 0,
    N = 1,
    R = 2,
    W = 4,
    Conflict = 8,
    Type = 16,
    Consistency = 32,
    Ttl = 64,
    Changes = 128,
    Quota = 256,
    Evict = 512,
    PartitionBy = 1_024,
    All = 2_047,
}

/// <summary>A change of a bucket's properties. Those that it does not name stay.</summary>
/// <param name="Values">Has the given values, and the options of the write.</param>
/// <param name="Given">The properties that get a value.</param>
/// <param name="Cleared">The properties that take the cluster's default.</param>
internal sealed record BucketChange(BucketProperties Values, BucketFields Given, BucketFields Cleared = BucketFields.None)
{
    private static readonly BucketFields[] Each = [.. Enum.GetValues<BucketFields>().Where(static field => int.IsPow2((int)field))];

    /// <summary>True for a PUT, which also clears all that it does not name.</summary>
    public bool Replaces { get; init; }

    /// <summary>The bucket must have one of these entity tags; null for no condition.</summary>
    public string[]? IfMatch { get; init; }

    /// <summary>A hash of the properties. So all nodes and clients agree on it, also for a bucket that has the defaults.</summary>
    public static string TagOf(BucketProperties bucket)
    {
        var text = FormattableString.Invariant($"{bucket.N} {bucket.R} {bucket.W} {bucket.Conflict:d} {bucket.Type:d} ")
            + FormattableString.Invariant($"{bucket.Consistency:d} {bucket.Ttl?.Ticks / TimeSpan.TicksPerMillisecond} ")
            + FormattableString.Invariant($"{bucket.Changes} {bucket.QuotaBytes}{(bucket.Evicts ? " evict" : "")}")
            + (bucket.PartitionBy is { } separator ? $" by {separator}" : "");
        return Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 12);
    }

    public static BucketFields Difference(BucketProperties left, BucketProperties right) =>
        (BucketFields)Each.Where(field => Copy(right, left, field) != left).Sum(static field => (int)field);

    public static IEnumerable<string> NamesOf(BucketFields fields) =>
        Each.Where(field => fields.HasFlag(field)).Select(static field => JsonNamingPolicy.CamelCase.ConvertName(field.ToString()));

    /// <summary>None for an unknown name.</summary>
    public static BucketFields FieldOf(string name) =>
        Array.Find(Each, field => name.Equals(field.ToString(), StringComparison.OrdinalIgnoreCase));

    public BucketProperties ApplyTo(BucketProperties present, BucketProperties defaults)
    {
        var wanted = Copy(Replaces ? defaults : Copy(defaults, present, Cleared), Values, ~Given);
        // Other quorums and conflict rules do not apply to consensus.
        if (wanted.Consistency == Consistency.Linearizable && (Replaces || present.Consistency != wanted.Consistency || Cleared != 0))
            wanted = Copy(wanted with { R = default, W = default, Conflict = ConflictPolicy.LastWriteWins }, wanted, ~Given);
        if (wanted.QuotaBytes is null && !Given.HasFlag(BucketFields.Evict)) wanted = wanted with { Evicts = false };
        // Where values no longer merge, a type has no meaning.
        return Given.HasFlag(BucketFields.Type) || wanted.Conflict == ConflictPolicy.Merge ? wanted : wanted with { Type = null };
    }

    /// <summary>The properties that have changed without being named. The conflict rule means nothing under consensus.</summary>
    public BucketFields ResetBetween(BucketProperties before, BucketProperties after) => Difference(before, after)
        & ~(Given | Cleared | (after.Consistency == Consistency.Linearizable ? BucketFields.Conflict : BucketFields.None));

    private static BucketProperties Copy(BucketProperties from, BucketProperties to, BucketFields fields)
    {
        return to with
        {
            N = Of(BucketFields.N).N,
            R = Of(BucketFields.R).R,
            W = Of(BucketFields.W).W,
            Conflict = Of(BucketFields.Conflict).Conflict,
            Type = Of(BucketFields.Type).Type,
            Consistency = Of(BucketFields.Consistency).Consistency,
            Ttl = Of(BucketFields.Ttl).Ttl,
            Changes = Of(BucketFields.Changes).Changes,
            QuotaBytes = Of(BucketFields.Quota).QuotaBytes,
            Evicts = Of(BucketFields.Evict).Evicts,
            PartitionBy = Of(BucketFields.PartitionBy).PartitionBy,
        };

        BucketProperties Of(BucketFields field) => fields.HasFlag(field) ? from : to;
    }
}
