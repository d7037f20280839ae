using System.Globalization;

namespace OrleansKv.Primitives.Versioning;

/// <summary>
/// Stores an accepted proposal as a version set with one actor, whose counter is made from the ballot. So the usual join keeps the higher
/// ballot, and stores, repair, listing and backup need no second format. The notes are a tombstone beside the value, which readers skip.
/// </summary>
internal static class RegisterRecords
{
    /// <summary>The linearizable bucket that decides which other buckets are. Clients cannot name it.</summary>
    public const string Decisions = "$decisions";

    /// <summary>The linearizable bucket with the Lua scripts of Redis clients. Clients cannot name it.</summary>
    public const string Scripts = "$scripts";

    /// <summary>The replicas of those two.</summary>
    public const int InternalN = 3;

    /// <summary>The value and the notes.</summary>
    public const int Siblings = 2;

    /// <summary>The first byte of notes that have an intent.</summary>
    public const int FormatWithIntent = 2;

    /// <summary>Transaction tables and answers with N replicas are in this prefix + N.</summary>
    private const string TransactionsPrefix = "$transactions:";

    /// <summary>Promises, floors and answer pages of the bucket B are in this prefix + B, which has the same replicas.</summary>
    private const string SidePrefix = "$paxos:";

    private static readonly Actor Paxos = new("$", 0);

    public static ValueContent Nothing { get; } = ValueChecksum.CreateTombstone();

    public static bool IsRegister(this VersionSet set) => set.Siblings is [var value, _] && value.Dot.Actor == Paxos;

    public static long BallotOf(VersionSet set) => set.IsRegister() ? (long)(set.Siblings[0].Dot.Counter / 2) : 0;

    /// <summary>Null for a set that is not a register.</summary>
    public static Proposal? ProposalOf(VersionSet? set) => set is { Siblings: [var value, var notes] } && set.IsRegister()
        ? new Proposal(BallotOf(set), value.Written, value.Content, notes.Content)
        : null;

    public static VersionSet SetOf(Proposal proposal)
    {
        var counter = 2 * (ulong)proposal.Ballot;
        return new VersionSet(
            new CausalContext([new VectorEntry(Paxos, counter + 1, 0)], [], default),
            [new(new Dot(Paxos, counter), proposal.Written, proposal.Content), new(new Dot(Paxos, counter + 1), default, proposal.Notes)]);
    }

    /// <summary>The version that a client sees.</summary>
    public static VersionedValue VersionOf(RegisterAnswer read) => new(new Dot(Paxos, (ulong)read.Revision), read.Written, read.Content!);

    /// <summary>A record that is only a ballot. It has an empty value, so that it is never reaped.</summary>
    public static VersionSet MarkOf(long ballot) => SetOf(new Proposal(ballot, default, ValueChecksum.Create([], null), Nothing));

    /// <summary>Whether a tombstone stands for an expiry. A register's time has no logical part, so its lowest bit says that.</summary>
    public static bool IsExpiry(HybridTimestamp written) => (written.Value & 1) != 0;

    public static HybridTimestamp AsExpiry(HybridTimestamp written) => new(written.Value | 1);

    public static bool IsSide(string bucket) => bucket.StartsWith(SidePrefix, StringComparison.Ordinal);

    /// <summary>True for the cluster's own linearizable buckets.</summary>
    public static bool IsInternal(string bucket) => IsSide(bucket) || bucket is Decisions or Scripts || IsTransactions(bucket);

    public static bool IsTransactions(string bucket) => bucket.StartsWith(TransactionsPrefix, StringComparison.Ordinal);

    public static string TransactionsOf(int n) => TransactionsPrefix + n.ToString(CultureInfo.InvariantCulture);

    /// <summary>The N of such a bucket.</summary>
    public static int ReplicasOf(string bucket) => int.Parse(bucket.AsSpan(TransactionsPrefix.Length), CultureInfo.InvariantCulture);

    /// <summary>Whether a transaction holds the key. Its value is still the one from before.</summary>
    public static bool HasIntent(this VersionSet set) => set.IsRegister() && set.Siblings[1].Content.Value is [FormatWithIntent, ..];

    public static string OwnerOf(string bucket) => IsSide(bucket) ? bucket[SidePrefix.Length..] : bucket;

    public static ObjectKey PromiseOf(string bucket, int range) => new(SidePrefix + bucket, $"promise/{range}");

    public static ObjectKey FloorOf(string bucket, int range) => new(SidePrefix + bucket, $"floor/{range}");

    public static ObjectKey PageOf(ObjectKey key, long slot) => new(SidePrefix + key.Bucket, $"{slot}/{key.Key}");
}
