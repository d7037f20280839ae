namespace OrleansKv.Primitives.Rules;

/// <summary>What bucket properties must satisfy.</summary>
internal static class BucketRules
{
    /// <summary>The most home replicas that a bucket may ask for.</summary>
    public const int MaxN = 7;

    /// <summary>The shortest time that a value may live: by less than this the clocks of nodes may differ.</summary>
    public static readonly TimeSpan MinTtl = TimeSpan.FromSeconds(1);

    /// <summary>Why the properties cannot be used in a cluster of that many nodes where values live so long at most; null when they can.</summary>
    public static string? Check(BucketProperties properties, int nodes, TimeSpan maxTtl)
    {
        var n = properties.N;
        if (n is < 1 or > MaxN) return $"n must be 1 to {MaxN}; it is {n}.";
        if (n > nodes) return $"n must not exceed the cluster's {nodes} nodes; it is {n}.";
        if (CheckQuorums(properties) is { } badQuorum) return badQuorum;
        if (!Enum.IsDefined(properties.Conflict)) return "conflict must be 'siblings', 'lww' or 'merge'.";
        if (properties.Type is { } type && CheckType(type, properties) is { } badType) return badType;
        if (!Enum.IsDefined(properties.Consistency)) return "consistency must be 'eventual', 'strong' or 'linearizable'.";
        if (properties is { Consistency: Consistency.Linearizable, Conflict: ConflictPolicy.Merge })
            return "a linearizable bucket has no concurrent versions, so it cannot have conflict 'merge' or a type.";
        if (properties.PartitionBy is { } separator && CheckSeparator(separator, properties) is { } badSeparator) return badSeparator;
        if (properties.QuotaBytes < 1) return $"quota must be at least 1 byte; it is {properties.QuotaBytes}.";
        if (properties is { Evicts: true, QuotaBytes: null }) return "evict needs a quota.";
        if (properties is { Evicts: true, Conflict: ConflictPolicy.Merge }) return "a bucket with conflict 'merge' or a type cannot evict.";
        return properties.Ttl is { } ttl ? CheckTtl(ttl, maxTtl) : null;
    }

    /// <summary>Why the quorums of a bucket, or those that a request asks for, cannot be used; null when they can.</summary>
    public static string? CheckQuorums(BucketProperties properties)
    {
        var n = properties.N;
        var r = QuorumArithmetic.Resolve(properties.R, n);
        if (r < 1 || r > n) return $"r must be 1 to n={n}, 'one', 'quorum', 'local-quorum' or 'all'; it is {properties.R}.";
        var w = QuorumArithmetic.Resolve(properties.W, n);
        if (w < 1 || w > n) return $"w must be 1 to n={n}, 'one', 'quorum', 'local-quorum' or 'all'; it is {properties.W}.";
        if (properties.Consistency == Consistency.Linearizable && (r != w || r != QuorumArithmetic.Majority(n)))
            return $"a linearizable bucket reads and writes by majority, so r and w must be 'quorum'; r={properties.R}, w={properties.W}.";
        if (properties.Consistency != Consistency.Strong) return null;
        if (properties.R.Kind == QuorumKind.LocalQuorum || properties.W.Kind == QuorumKind.LocalQuorum)
            return "a strong bucket cannot have r or w 'local-quorum': the quorums of two zones need not have a replica in common.";
        return QuorumArithmetic.Intersect(r, w, n) ? null : $"a strong bucket needs r + w > n; r={r}, w={w}, n={n}.";
    }

    /// <summary>A quorum shrinks with a small cluster. A number of replicas is a promise, which it cannot keep.</summary>
    internal static string? CheckCounts(QuorumSize r, QuorumSize w, int nodes) =>
        r.Kind == QuorumKind.Count && r.Count > nodes ? $"r must not exceed the cluster's {nodes} nodes; it is {r}."
        : w.Kind == QuorumKind.Count && w.Count > nodes ? $"w must not exceed the cluster's {nodes} nodes; it is {w}."
        : null;

    private static string? CheckSeparator(string separator, BucketProperties properties)
    {
        if (separator.Length is 0 or > PartitionNames.MaxSeparatorLength || separator.AsSpan().ContainsAnyExceptInRange(' ', '~'))
            return $"partitionBy must be 1 to {PartitionNames.MaxSeparatorLength} printable ASCII characters, such as \"/\".";
        return properties.Type is null ? null : "a bucket with a type cannot have partitions.";
    }

    private static string? CheckType(DataType type, BucketProperties properties)
    {
        if (!Enum.IsDefined(type)) return "type must be 'counter', 'register', 'set' or 'map'.";
        return properties.Conflict == ConflictPolicy.Merge ? null : "a bucket with a type must have conflict 'merge'.";
    }

    /// <summary>Why a value cannot live so long; null when it can.</summary>
    public static string? CheckTtl(TimeSpan ttl, TimeSpan maxTtl) =>
        ttl < MinTtl || ttl > maxTtl ? $"ttl must be {TtlText.Of(MinTtl)} to {TtlText.Of(maxTtl)}; it is {TtlText.Of(ttl)}." : null;
}

/// <summary>What quorum sizes come to (DeCandia et al., "Dynamo", section 4.5).</summary>
internal static class QuorumArithmetic
{
    /// <summary>
    /// How many of n replicas a size asks for; more than n, or less than 1, when it is out of bounds. A local quorum is one replica at
    /// least: how many, the key's zones say.
    /// </summary>
    public static int Resolve(QuorumSize size, int n) => size.Kind switch
    {
        QuorumKind.One or QuorumKind.LocalQuorum => 1,
        QuorumKind.All => n,
        QuorumKind.Count => size.Count,
        _ => Majority(n),
    };

    /// <summary>The fewest of n replicas of which any two sets meet.</summary>
    public static int Majority(int n) => (n / 2) + 1;

    /// <summary>True when every read quorum of r meets every write quorum of w among n replicas.</summary>
    public static bool Intersect(int r, int w, int n) => r + w > n;
}
