using OrleansKv.Identity;
using OrleansKv.Storage;
using OrleansKv.Storage.States;
using OrleansKv.Topology.Identity;
using OrleansKv.Topology.Ring;
using static System.FormattableString;

namespace OrleansKv.Upgrade;

/// <summary>Releases before 0.3.0 recorded no settings. Their rings and the places of their keys show most of them.</summary>
internal sealed class InferredSettings(
    INodeStore store, NodeStates states, RingJournal journal, CurrentRing ring, NodeCatalog catalog, CoordinationOptions options,
    ILocalSiloDetails silo)
{
    private const int KeysPerRange = 8, SampledKeys = 10_000;

    /// <summary>With fewer ranges, another ring could explain a fallback's copies by chance.</summary>
    private const int LeastRanges = 24, LeastMisplaced = 8;

    /// <summary>The settings that the store's data was written with, by name.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async Task<Dictionary<string, string>> ReadAsync()
    {
        var ranges = (await store.ListRangesAsync()).Where(static range => range < KeySpace.MaxKeyRanges).ToList();
        var found = (await ReadRingAsync()).ToDictionary(static each => each.Name, static each => each.Value);
        var (snapshot, keys) = (ring.Snapshot, await SampleAsync(ranges));
        var keyRanges = KeyRangesOf(keys, snapshot.KeyRanges);
        found.TryAdd(FoundingSettings.KeyRanges, Invariant($"{keyRanges}"));
        if (keyRanges != snapshot.KeyRanges || snapshot.State.IsChanging() || !snapshot.Contains(silo.Name)) return found;
        var parameters = ParametersOf(snapshot.Ring, silo.Name, [.. ranges.Where(range => range < keyRanges).SelectMany(BucketsIn)]);
        found[FoundingSettings.TokensPerWeight] = Invariant($"{parameters.TokensPerWeight}");
        found[FoundingSettings.LoadBound] = Invariant($"{parameters.LoadBound}");
        return found;
    }

    /// <summary>The number of key ranges that puts most keys where they are. A tie goes to the configured one.</summary>
    internal static int KeyRangesOf(List<(int Range, ObjectKey Key)> keys, int configured) =>
        PowersOfTwo(KeySpace.MaxKeyRanges).Where(KeySpace.IsKeyRangeCount).Prepend(configured)
            .MaxBy(count => keys.Count(each => KeySpace.RangeOf(each.Key.Bucket, each.Key.Key, count) == each.Range));

    /// <summary>The configured parameters, unless usual ones explain far better which ranges of its buckets the node holds.</summary>
    internal static RingParameters ParametersOf(HashRing configured, string node, List<(int N, int Range)> held)
    {
        var (own, usual, misplaced) = (configured.Parameters, new RingParameters(), Misplaced(configured));
        if (misplaced < LeastMisplaced || held.DistinctBy(static each => each.Range).Count() < LeastRanges) return own;
        var candidates =
            from tokens in PowersOfTwo(RingParameters.MaxTokensPerWeight).Prepend(usual.TokensPerWeight).Prepend(own.TokensPerWeight)
            from bound in new[] { own.LoadBound, usual.LoadBound }
            select own with { TokensPerWeight = tokens, LoadBound = bound };
        var best = candidates.Distinct().Select(each => new HashRing(configured.Members, each)).MinBy(Misplaced)!;
        return (2 * Misplaced(best)) + LeastMisplaced <= misplaced ? best.Parameters : own;

        int Misplaced(HashRing by) => held.Count(each => !by.HomeReplicas(each.Range, each.N).Contains(node));
    }

    private static IEnumerable<int> PowersOfTwo(int most) => Enumerable.Range(0, int.Log2(most) + 1).Select(static power => 1 << power);

    private static bool IsOfUsers(string bucket) => !CellNames.OwnerOf(bucket).StartsWith('$');

    /// <summary>A ring that has never changed is only in the history.</summary>
    private async Task<IEnumerable<NodeSetting>> ReadRingAsync() => journal.Record.State is { } state ? FoundingSettings.Of(state)
        : (await RingHistory.KeeperOf(states, silo.Name).ReadAsync()).Versions is [.., { Version: 1 } first]
            ? [FoundingSettings.Of(first.Members)]
            : [];

    private async Task<List<(int Range, ObjectKey Key)>> SampleAsync(List<int> ranges)
    {
        List<(int Range, ObjectKey Key)> sample = [];
        // From the last range on: a key of range 0 fits many numbers of ranges.
        foreach (var range in ranges.OrderDescending().TakeWhile(_ => sample.Count < SampledKeys))
            sample.AddRange((await KeysOfAsync(range)).Take(SampledKeys).Select(key => (range, key)));
        return sample;
    }

    private async Task<IEnumerable<ObjectKey>> KeysOfAsync(int range)
    {
        if (store.Index is { } index)
        {
            return await index[range].ScanAsync(static scan =>
                scan.ByHash().Select(static each => each.Key).Where(static key => IsOfUsers(key.Bucket)).Take(KeysPerRange).ToList());
        }

        var listed = await (await store.OpenRangeAsync(range, CancellationToken.None)).ListAsync();
        return listed.Select(static each => each.Key).Where(static key => IsOfUsers(key.Bucket));
    }

    /// <summary>A store without an index would have to list all keys to tell its buckets apart.</summary>
    private IEnumerable<(int N, int Range)> BucketsIn(int range) => store.Index is not { } index
        ? [(options.DefaultBucket.N, range)]
        : from bucket in index[range].Buckets
          where IsOfUsers(bucket.Name) && bucket.Totals.Keys > 0
          select ((catalog.Find(CellNames.OwnerOf(bucket.Name))?.Properties ?? options.DefaultBucket).N, range);
}
