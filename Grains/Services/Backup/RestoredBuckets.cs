using System.Text;
using System.Text.Json;
using OrleansKv.Backup;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Deletions;
using OrleansKv.Services.Replication;

namespace OrleansKv.Services.Backup;

/// <summary>A bucket's properties in a restore. They travel as an object, as stores from before the catalog have them.</summary>
/// <remarks><paramref name="Written"/> is 0 for a bucket under another name. Such properties never replace a bucket's own.</remarks>
internal sealed record BucketRecord(string Name, BucketProperties Properties, long Written)
{
    private static readonly Dot Author = new(new Actor(CatalogJournal.Name, 1), 1);

    public static IEnumerable<BucketRecord> AllOf(CatalogState catalog) =>
        from entry in catalog.Buckets.Values
        where entry.Properties is not null
        select new BucketRecord(entry.Name, entry.Properties!, Math.Max(1, entry.Written));

    /// <summary>Null if the object has no readable properties.</summary>
    public static BucketRecord? Read(KeyVersions held)
    {
        try
        {
            return held.Set.Siblings.MaxBy(static each => each.Written.Value) is { } version
                ? new(held.Key.Key, BucketDocument.Read(version.Content.Value.AsSpan()), version.Written.Value)
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public KeyVersions ToObject()
    {
        var version = new VersionedValue(Author, new(Written), ValueChecksum.Create(BucketDocument.Write(Properties), "application/json"));
        return new((BucketLookup.ReservedBucket, Name), new VersionSet(CausalContext.Empty.With(Author, version.Written), [version]));
    }
}

/// <summary>Decides whether this cluster can take a backup's buckets, and sets their properties. For the turns of a grain.</summary>
internal sealed class RestoredBuckets(Peers peers, ClusterCatalog catalog, BucketLookup lookup, BucketChanges changes, LinkedBuckets linked)
{
    private const int AtOnce = 32, MostMarks = 64, MarkLength = 32;

    private DateTimeOffset Deadline => peers.Time.GetUtcNow() + RestoreGrain.CallTimeout;

    /// <inheritdoc cref="RestoreStep.Check"/>
    public async Task<RestoreReceipt> CheckAsync(List<KeyVersions> objects)
    {
        // A deletion that this node has missed would take the restored keys on arrival.
        if ((await catalog.SyncAsync(Deadline)).Error is { } error) return new() { Error = error };
        if (objects.Count == 0) return new() { HasKeys = await HasAnyKeysAsync(), Marks = MarksOf(peers.Catalog.State) };
        var all = new List<RestoreReceipt>();
        foreach (var some in objects.Chunk(AtOnce))
            all.AddRange(await Task.WhenAll(some.Select(each => CheckAsync(BucketRecord.Read(each)!))));
        return all.Find(static each => each.Error is not null) ?? new()
        {
            HasKeys = all.Exists(static each => each.HasKeys),
            Kept = [.. all.SelectMany(static each => each.Kept)],
            Notes = [.. all.SelectMany(static each => each.Notes)],
        };
    }

    public async Task<RequestError?> SetAsync(List<KeyVersions> objects)
    {
        var buckets = objects.ConvertAll(static each => BucketRecord.Read(each)!);
        if (buckets.Select(CheckRules).FirstOrDefault(static each => each is not null) is { } refusal) return refusal;
        foreach (var some in buckets.Chunk(AtOnce))
        {
            var results = await Task.WhenAll(some.Select(each => changes.SetAsync(
                each.Name, each.Properties, entry => Stays(entry, each), Deadline, each.Written == 0 ? null : each.Written)));
            foreach (var (bucket, result) in some.Zip(results))
                if (result.Error is { } error) return error with { Detail = $"The bucket '{bucket.Name}': {error.Detail}" };
        }

        return null;
    }

    /// <inheritdoc cref="RestoreStep.Mark"/>
    public async Task<RestoreReceipt> MarkAsync(ImmutableArray<byte> body)
    {
        var marks = Encoding.ASCII.GetString(body.AsSpan()).Split('\n', MostMarks);
        if (!marks.All(static mark => mark.Length == MarkLength && mark.All(char.IsAsciiHexDigitLower)))
            return new() { Error = RequestRules.Invalid($"The body must be 1 to {MostMarks} lines of {MarkLength} hex digits.") };
        // The first change of a cluster that has just started decides its level.
        var error = peers.Catalog.State.Version > 0 ? null
            : await catalog.ChangeAsync(static state => new(state.Version == 0 ? new() : null), Deadline);
        return new() { Error = error ?? await catalog.ChangeAsync(Add, Deadline) };

        Ruling Add(CatalogState state) => new(MarksOf(state) is { } known && !marks.All(known.Contains)
            ? new() { Restores = [.. known.Except(marks).Union(marks).TakeLast(MostMarks)] }
            : null);
    }

    private static ImmutableArray<string>? MarksOf(CatalogState state) =>
        state.Version == 0 || state.Level >= FeatureLevel.PeerProof ? [.. state.Restores ?? []] : null;

    private static RequestError Refusal(BucketRecord bucket, string reason) =>
        RequestRules.Invalid($"The bucket '{bucket.Name}' cannot be restored to this cluster: {reason}");

    private static string KindOf(BucketProperties bucket) => bucket.Kind().IsLinearizable ? "is linearizable"
        : bucket.Type is { } type ? $"has the type '{EnumText.Of(type)}'" : "has plain values";

    private static string? FindMismatch(BucketProperties present, BucketRecord bucket) =>
        KindOf(present) != KindOf(bucket.Properties) ? $"it {KindOf(present)} here, and {KindOf(bucket.Properties)} in the backup."
        : bucket.Properties.PartitionBy is { } separator && separator != present.PartitionBy
            ? $"it has partitionBy '{separator}' in the backup, and not here."
        : present.Conflict == ConflictPolicy.LastWriteWins && present.Conflict != bucket.Properties.Conflict
            ? "it has conflict 'lww' here, which would drop the backup's siblings."
            : null;

    private async Task<RestoreReceipt> CheckAsync(BucketRecord bucket)
    {
        var (name, wanted, _) = bucket;
        if (peers.Replication.CopyOf(name) is { LinkId: not null }) return new() { Kept = [name] };
        var entry = peers.Catalog.State.EntryOf(name);
        var present = entry.Properties ?? lookup.Defaults;
        var changesKind = present.Kind() != wanted.Kind();
        // Before the keys are looked for: a sweep may end in between.
        if ((changesKind || bucket.Written == 0) && await IsBeingSweptAsync(name))
            return new() { Error = new(KvErrorCode.QuorumNotMet, $"The nodes are still removing the deleted keys of '{name}'.") };
        var hasKeys = (changesKind || bucket.Written == 0) && await linked.HasKeysAsync(name) == true;
        // Links and readers rely on a feed.
        var losesFeed = present is { Changes: true, IsDropped: false } && !wanted.Changes;
        var stays = hasKeys || (changesKind && present.Kind().IsLinearizable)
            || (entry.Properties is not null && (losesFeed || Stays(entry, bucket)));
        if (!stays) return new() { Error = CheckRules(bucket) };
        if (!wanted.IsDropped && FindMismatch(present, bucket) is { } mismatch)
            return new() { Error = Refusal(bucket, $"{mismatch} Restore it under an unused name, with --bucket and --as.") };
        return new()
        {
            HasKeys = hasKeys,
            Kept = [name],
            Notes = present == wanted ? [] : [$"The bucket '{name}' keeps its present properties, which differ from the backup's."],
        };
    }

    /// <summary>Later properties stay, unless a drop has left them or a Redis listener has created them.</summary>
    private bool Stays(BucketEntry entry, BucketRecord bucket)
    {
        var (present, isLater) = (entry.Properties!, entry.Written > bucket.Written);
        if (!bucket.Properties.Kind().IsLinearizable) return isLater || present.Kind().IsLinearizable;
        return present.Kind().IsLinearizable
            ? isLater && present.N == bucket.Properties.N && !present.IsDropped && present != changes.OfDatabase
            : bucket.Written == 0;
    }

    private RequestError? CheckRules(BucketRecord bucket) => changes.Check(bucket.Properties) is { } reason
        ? Refusal(bucket, $"{reason} Create it here first, with properties that fit.")
        : null;

    private async Task<bool> IsBeingSweptAsync(string bucket) => peers.Deletions.Unfinished.Any(each => each.Bucket == bucket)
        && await peers.Grains.GetGrain<IDeletionGrain>(0).ListAsync(bucket) is var found
        && (found.Error is not null || found.Deletions.Any(static each => each.State == DeletionState.Running));

    private async Task<bool> HasAnyKeysAsync()
    {
        var sizes = await peers.AskAllAsync(
            peers.Ring.Snapshot.Nodes.Where(peers.IsReachable), static (IRingGrain node) => node.GetSizesAsync(),
            peers.Options.RequestTimeout);
        return sizes.Count == 0 || sizes.Values.Any(static ranges => ranges.Any(static range => range.Keys > 0));
    }
}
