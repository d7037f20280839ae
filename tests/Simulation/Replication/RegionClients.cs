using System.Text;
using OrleansKv.Deletions;
using OrleansKv.Simulation.Checks;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Replication;

/// <summary>Clients of both regions. They know what must be there in the end from their own answers alone.</summary>
internal sealed class RegionClients(SimulatedWorld east, SimulatedWorld west)
{
    public const string Plain = "plain", Last = "last", Swept = "swept", Counts = "counts", Sets = "sets", Locks = "locks";

    /// <summary>Range deletions go by clocks, which differ by less.</summary>
    private static readonly TimeSpan Skew = TimeSpan.FromSeconds(10);

    private readonly Random _random = Randomness.Stream(east.Plan.Seed, "region clients");
    private readonly List<Write> _writes = [];
    private readonly List<Write> _deletions = [];
    private readonly HashSet<string> _mayBeReplaced = [];
    private readonly HashSet<(ObjectKey Key, Dot Dot)> _replaced = [];
    private readonly HashSet<string> _removed = [];
    private readonly Dictionary<ObjectKey, long> _copyRevisions = [];
    private int _increments;

    public static ImmutableArray<(string Name, BucketProperties Properties)> Buckets { get; } =
    [
        (Plain, Of(ConflictPolicy.Siblings)), (Last, Of(ConflictPolicy.LastWriteWins)), (Swept, Of(ConflictPolicy.Siblings)),
        (Counts, Of(ConflictPolicy.Merge) with { Type = DataType.Counter }), (Sets, Of(ConflictPolicy.Merge) with { Type = DataType.Set }),
        (Locks, Of(ConflictPolicy.LastWriteWins) with { Consistency = Consistency.Linearizable }),
    ];

    public static QuorumSize All { get; } = new(QuorumKind.All, 0);

    public List<Violation> Violations { get; } = [];

    public int Operations => _writes.Count;

    public int Acknowledged => _writes.Count(static write => write.IsDone);

    public IEnumerable<ObjectKey> Keys => _writes.Select(static write => write.Key).Distinct();

    public static string TextOf(VersionedValue version) => Encoding.UTF8.GetString(version.Content.Value.AsSpan());

    public async Task WorkAsync(SimulatedWorld region)
    {
        for (var left = east.Plan.Operations; left > 0 && !east.IsSafetyOver; left--)
        {
            await (_random.Next(12) switch
            {
                < 3 => ReplaceAsync(region, (Plain, $"k{_random.Next(12)}")),
                < 5 => ReplaceAsync(region, (Last, $"k{_random.Next(8)}")),
                5 => _random.Chance(0.1) ? DeleteManyAsync(region) : PutAsync(region, (Swept, $"{_random.Next(2)}/{_writes.Count}")),
                < 8 => IncrementAsync(region),
                8 => ChangeSetAsync(region),
                _ => region == east ? WriteLockAsync() : ReadCopyAsync(),
            });
            await east.DelayAsync(_random.Exponential(east.Plan.ThinkTime));
        }
    }

    public async Task<PutResult?> PutAsync(SimulatedWorld region, ObjectKey key, string? context = null)
    {
        var write = Begin(region, key, $"v{_writes.Count}");
        var request = new PutRequest(key, [.. Encoding.UTF8.GetBytes(write.Text)], null, context, null, null, null);
        var result = await AskAsync(region, (ICoordinatorGrain node) => node.PutAsync(request, default));
        End(write, result is { Error: null });
        return result;
    }

    public Task<GetResult?> GetAsync(SimulatedWorld region, ObjectKey key, QuorumSize? r = null) =>
        AskAsync(region, (ICoordinatorGrain node) => node.GetAsync(new GetRequest(key, r, null), default));

    /// <summary>The acknowledged writes of a region that a read lacks, although nothing may have replaced them.</summary>
    public IEnumerable<string> Missing(SimulatedWorld writer, ObjectKey key, GetResult read)
    {
        var shown = read.Siblings.Select(TextOf).ToList();
        var kept =
            _writes.Where(write => write.Key == key && write.Region == writer && write.IsDone && !_mayBeReplaced.Contains(write.Text));
        return kept.Where(write => key.Bucket switch
        {
            Plain => !shown.Contains(write.Text),
            Swept => shown.Count == 0 && DeletionsOf(key).All(deletion => deletion.Ended + Skew < write.Began),
            Sets => !shown.Exists(set => set.Contains($"\"{write.Text}\"", StringComparison.Ordinal)),
            _ => false,
        }).Select(static write => write.Text);
    }

    public void Judge(ObjectKey key, GetResult read)
    {
        var (writes, shown) = (_writes.FindAll(write => write.Key == key), string.Concat(read.Siblings.Select(TextOf)));
        foreach (var lost in Missing(east, key, read).Concat(Missing(west, key, read)))
            Fail("no-acknowledged-write-lost", $"{key} lacks {lost}");
        if (read.Siblings.Any(version => _replaced.Contains((key, version.Dot)))
            || (key.Bucket == Sets && _removed.Any(element => shown.Contains($"\"{element}\"", StringComparison.Ordinal)))
            || (key.Bucket == Swept && shown != "" && writes[0].IsDone
                && DeletionsOf(key).Any(each => each.IsDone && writes[0].Ended + Skew < each.Began)))
            Fail("no-resurrection", $"{key} has {shown}");
        if (key.Bucket != Counts) return;
        var total = shown == "" ? 0 : long.Parse(shown, provider: null);
        foreach (var (i, write) in writes.Index())
        {
            var times = (total >> (2 * i)) & 3;
            if (times > 1 || (times == 0 && write.IsDone)) Fail("increments-count-once", $"{key}: {write.Text} counts {times} times");
        }
    }

    public void Fail(string check, string detail) => Violations.Add(new Violation(check, east.Now, detail));

    private static BucketProperties Of(ConflictPolicy conflict) =>
        new(3, QuorumSize.Quorum, QuorumSize.Quorum, conflict, Consistency.Eventual);

    private IEnumerable<Write> DeletionsOf(ObjectKey key) =>
        _deletions.Where(each => key.Key.StartsWith(each.Text, StringComparison.Ordinal));

    private async Task ReplaceAsync(SimulatedWorld region, ObjectKey key)
    {
        if (await GetAsync(region, key) is not { Error: null } read) return;
        _mayBeReplaced.UnionWith(read.Siblings.Select(TextOf));
        var result = await (read.Siblings.IsEmpty || _random.Chance(0.5)
            ? PutAsync(region, key, read.Context)
            : DeleteAsync(region, key, read.Context));
        if (result is { Error: null }) _replaced.UnionWith(read.Siblings.Select(version => (key, version.Dot)));
    }

    private Task<PutResult?> DeleteAsync(SimulatedWorld region, ObjectKey key, string? context) =>
        AskAsync(region, (ICoordinatorGrain node) => node.DeleteAsync(new DeleteRequest(key, context, null, null, null), default));

    private async Task DeleteManyAsync(SimulatedWorld region)
    {
        var scope = _random.Pick([DeletionScope.Prefix, DeletionScope.Prefix, DeletionScope.Keys, DeletionScope.Bucket]);
        var prefix = scope == DeletionScope.Prefix ? $"{_random.Next(2)}/" : null;
        var deletion = new Write(region, (Swept, $"{scope}"), prefix ?? "", east.Now);
        _deletions.Add(deletion);
        End(deletion, await AskAsync(region, (IDeletionGrain node) => node.StartAsync(Swept, scope, prefix)) is { Error: null });
    }

    /// <summary>Each increment has two bits of its counter, which show how often it counts. A retry may go to the other region.</summary>
    private async Task IncrementAsync(SimulatedWorld region)
    {
        var (counter, place) = Math.DivRem(_increments++, 24);
        var write = Begin(region, (Counts, $"c{counter}"), $"i{_writes.Count}");
        var operation = DataOperation.Increment(1L << (2 * place));
        var isDone = await UpdateAsync(region, write.Key, operation, write.Text);
        if (!east.Plan.ForgetsSoon && (!isDone || _random.Chance(0.2)))
            isDone |= await UpdateAsync(_random.Pick([east, west]), write.Key, operation, write.Text);
        End(write, isDone);
    }

    /// <summary>An element is added once. Its removal counts if the element was seen before it, and is not seen after it.</summary>
    private async Task ChangeSetAsync(SimulatedWorld region)
    {
        ObjectKey key = (Sets, "s");
        if (_random.Chance(0.6))
        {
            var write = Begin(region, key, $"e{_writes.Count}");
            End(write, await UpdateAsync(region, key, DataOperation.ChangeSet([write.Text], []), write.Text));
        }
        else if (await ReadAsync() is { Value.Elements: [_, ..] elements })
        {
            var element = _random.Pick(elements);
            if (_mayBeReplaced.Add(element) && await UpdateAsync(region, key, DataOperation.ChangeSet([], [element]), $"-{element}")
                && await ReadAsync() is { Error: null } after && after.Value?.Elements.Contains(element) != true)
                _removed.Add(element);
        }

        Task<DataResult?> ReadAsync() =>
            AskAsync(region, (IDataGrain node) => node.ReadAsync(new(key, All, Sloppy: false), default));
    }

    private async Task<bool> UpdateAsync(SimulatedWorld region, ObjectKey key, DataOperation operation, string id) =>
        await AskAsync(region, (IDataGrain node) => node.UpdateAsync(new DataUpdate(key, operation, id), default)) is { Error: null };

    private Task<PutResult?> WriteLockAsync() =>
        _random.Chance(0.7) ? PutAsync(east, (Locks, $"k{_random.Next(3)}")) : DeleteAsync(east, (Locks, $"k{_random.Next(3)}"), null);

    private async Task ReadCopyAsync()
    {
        ObjectKey key = (Locks, $"k{_random.Next(3)}");
        if (_random.Chance(0.2) && await PutAsync(west, key) is { Error: null }) Fail("copies-follow", $"a client wrote the copy of {key}");
        var before = _copyRevisions.GetValueOrDefault(key);
        if (await GetAsync(west, key) is not { Revision: { } revision }) return;
        if (revision < before) Fail("copies-follow", $"{key} went back from revision {before} to {revision}");
        _copyRevisions[key] = Math.Max(revision, _copyRevisions.GetValueOrDefault(key));
    }

    private Write Begin(SimulatedWorld region, ObjectKey key, string text)
    {
        _writes.Add(new Write(region, key, text, east.Now));
        return _writes[^1];
    }

    private void End(Write write, bool isDone)
    {
        (write.Ended, write.IsDone) = (east.Now, isDone);
        east.Trace.Add(east.Now, isDone ? "done" : "not known", write.Region == east ? "east" : "west", $"{write.Key} {write.Text}");
    }

    private Task<T?> AskAsync<TGrain, T>(SimulatedWorld region, Func<TGrain, ValueTask<T>> ask)
        where TGrain : IGrainWithIntegerKey
        where T : class =>
        region.AskAsync(_random.Pick([.. region.Nodes.Where(static node => node.IsUp).DefaultIfEmpty(region.Nodes[0])]), ask);

    private sealed record Write(SimulatedWorld Region, ObjectKey Key, string Text, TimeSpan Began)
    {
        public TimeSpan Ended { get; set; }

        public bool IsDone { get; set; }
    }
}
