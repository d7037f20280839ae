using System.Text;
using OrleansKv.Listing;
using OrleansKv.Services.Listing;
using OrleansKv.Simulation.Linearizable;
using OrleansKv.Simulation.World;
using OrleansKv.Transactions;

namespace OrleansKv.Simulation.Partitions;

/// <summary>Appends, writes, deletes, trims and lists in one bucket, through any node. It writes no key twice.</summary>
internal sealed class PartitionClient(SimulatedWorld world, string bucket, string name)
{
    public static readonly string[] Partitions = ["hot", "hot", "hot", "hot\U0001F600", "ho"];

    /// <summary>The first sorts before all entries. The last two sort differently in UTF-16.</summary>
    private static readonly string[] Initials = ["#", "a", "m", "\uFF5A", "\U0001F600"];

    private readonly Random _random = Randomness.Stream(world.Plan.Seed, $"partition client {name}");
    private readonly PartitionHistory _history = world.History.Partitions;
    private readonly RegisterSender _nodes = new(world);
    private readonly Dictionary<string, long> _lastNumbers = [];
    private int _values;

    private bool IsLinearizable => bucket == PartitionHistory.Linearizable;

    public async Task RunAsync()
    {
        for (var i = 0; i < world.Plan.Operations && !world.IsSafetyOver; i++)
        {
            var partition = _random.Pick(Partitions);
            var prefix = partition + PartitionHistory.Separator;
            await (_random.Next(100) switch
            {
                < 25 when IsLinearizable => AppendAsync(partition),
                < 35 when IsLinearizable => TransactAsync(prefix),
                < 45 => PutAsync(prefix),
                < 55 => DeleteAsync(prefix),
                < 59 when IsLinearizable => TrimAsync(partition),
                < 68 => GetAsync(prefix),
                _ => ListAsync(new(bucket, prefix, Limit: _random.Pick([1, 2, 3, 10, 100]))
                {
                    From = _random.Chance(0.4) ? AnyKey(prefix) : null,
                    To = _random.Chance(0.3) ? AnyKey(prefix) : null,
                    Reverse = _random.Chance(0.5),
                }, withValues: _random.Chance(0.7), pages: 3),
            });
            await world.DelayAsync(_random.Exponential(world.Plan.ThinkTime));
        }
    }

    public async Task<bool> AppendAsync(string partition)
    {
        var append = new PartitionWrite(bucket, world.Now, partition + PartitionHistory.Separator, NewValues(_random.Pick([1, 1, 2, 5])))
        {
            Expect = _random.Chance(0.2) ? _lastNumbers.GetValueOrDefault(partition) : null,
        };
        var request = new AppendRequest(bucket, partition, [.. append.Values.Select(static value => new AppendValue(BytesOf(value)))])
        {
            Expect = append.Expect,
            IdempotencyKey = _random.Chance(0.5) ? append.Values[0] : null,
        };
        _history.Writes.Add(append);
        return await ChangeAsync(append, $"append {partition} {append.Values[0]}", request.IdempotencyKey is null ? 1 : 2, async node =>
        {
            var (error, keys, last) = await PartitionsAt(node).AppendAsync(request, default);
            if (error is null) append.Numbers.Add(PartitionNames.NumberOf(keys[0], append.Prefix));
            if (last > 0) _lastNumbers[partition] = last;
            return error;
        });
    }

    /// <summary>False if a page has failed, or the listing has more of them.</summary>
    public async Task<bool> ListAsync(KeyListRequest request, bool withValues, int pages)
    {
        var keys = KeyInterval.Of(request.Prefix!).Within(request.From, request.To) with { IsReverse = request.Reverse };
        for (; pages > 0; pages--)
        {
            var (start, node) = (world.Now, AnyNode());
            var page = await _nodes.AskAsync(node, () => withValues ? node.Lists.ListValuesAsync(request, default).AsTask() : NamesAsync());
            NoteRefusal(page?.Error);
            if (page is not { Error: null }) return false;
            var upTo = ListToken.Read(page.Next, bucket, PartitionListing.ScopeOf(request), ranges: 1)!.Value.After;
            Add(node, new(bucket, start, world.Now, keys.UpTo(upTo), [.. page.Keys.Select(static key => RowOf(key.Key, key.Versions))]));
            if (page.Next is null) return true;
            (request, keys) = (request with { After = page.Next }, keys.After(upTo));

            async Task<ValuePage> NamesAsync()
            {
                var names = await node.Lists.ListKeysAsync(request, default);
                return new(names.Error, [.. names.Names.Select(static key => new ListedKey(key, []))], names.Next);
            }
        }

        return false;
    }

    private static ImmutableArray<byte> BytesOf(string value) => [.. Encoding.ASCII.GetBytes(value)];

    private static IPartitionGrain PartitionsAt(SimulatedNode node) => node.Service<IGrainFactory>().GetGrain<IPartitionGrain>(0);

    /// <summary>A put that was minted twice leaves equal siblings.</summary>
    private static (string, string?) RowOf(string key, IEnumerable<ValueContent> versions) =>
        (key, versions.Select(static each => Encoding.ASCII.GetString(each.Value.AsSpan())).Distinct().ToList() is [_, ..] values
            ? string.Join('|', values)
            : null);

    private SimulatedNode AnyNode() => _random.Pick(world.Nodes.Where(static node => node.IsUp).DefaultIfEmpty(world.Nodes[0]).ToList());

    private string[] NewValues(int count) => [.. Enumerable.Range(0, count).Select(_ => $"{name}-{++_values}")];

    /// <summary>A key that somebody has tried to write; often one of the latest, which may be under way.</summary>
    private string AnyKey(string prefix)
    {
        var writes = _history.Writes.FindAll(write => write.Bucket == bucket && write.Prefix == prefix);
        if (writes.Count == 0) return prefix;
        var write = _random.Chance(0.4) ? writes[^1] : _random.Pick(writes);
        var highest = writes.SelectMany(static each => each.Numbers).DefaultIfEmpty().Max();
        return write.Keys is { } keys ? _random.Pick(keys)
            : PartitionNames.EntryOf(prefix, write.Numbers.FirstOrDefault(highest + _random.Next(1, 4)));
    }

    private PartitionWrite NewWrite(string prefix, int count)
    {
        var values = NewValues(count);
        _history.Writes.Add(new(bucket, world.Now, prefix, values) { Keys = [.. values.Select(v => prefix + _random.Pick(Initials) + v)] });
        return _history.Writes[^1];
    }

    private Task<bool> PutAsync(string prefix)
    {
        var write = NewWrite(prefix, 1);
        var put = new PutRequest(new(bucket, write.Keys![0]), BytesOf(write.Values[0]), null, null, null, null, null);
        return ChangeAsync(write, $"put {put.Key.Key}", 1, async node => (await node.AnyCoordinator().PutAsync(put, default)).Error);
    }

    private Task<bool> TransactAsync(string prefix)
    {
        var write = NewWrite(prefix, _random.Next(2, 4));
        var puts = write.Keys!.Zip(write.Values, (key, value) =>
            new TransactionOperation(TransactionAction.Put, new(bucket, key)) { Value = BytesOf(value) });
        // A key in another partition makes the transaction wait for another proposer.
        var other = new TransactionOperation(TransactionAction.Put, new(bucket, $"other{_random.Next(4)}")) { Value = [1] };
        var request = new TransactionRequest([.. _random.Chance(0.5) ? puts.Append(other) : puts]);
        return ChangeAsync(write, $"transact {string.Join(' ', write.Keys!)}", 1, async node =>
            (await node.Service<IGrainFactory>().GetGrain<ITransactionGrain>(0).TransactAsync(request, default)).Error);
    }

    private Task<bool> DeleteAsync(string prefix)
    {
        var delete = new DeleteRequest(new(bucket, AnyKey(prefix)), null, null, null, null);
        _history.Removals.Add(new(bucket, world.Now, new(delete.Key.Key, delete.Key.Key + '\0')));
        return ChangeAsync(
            _history.Removals[^1], $"delete {delete.Key.Key}", 1,
            async node => (await node.AnyCoordinator().DeleteAsync(delete, default)).Error);
    }

    private Task<bool> TrimAsync(string partition)
    {
        var prefix = partition + PartitionHistory.Separator;
        var trim = new TrimRequest(bucket, partition, _random.Chance(0.8) ? AnyKey(prefix) : null);
        _history.Removals.Add(new(bucket, world.Now, KeyInterval.Of(prefix).Within(null, trim.To)));
        return ChangeAsync(
            _history.Removals[^1], $"trim {partition} {trim.To}", 1,
            async node => (await PartitionsAt(node).TrimAsync(trim, default)).Error);
    }

    private async Task GetAsync(string prefix)
    {
        var (start, node, key) = (world.Now, AnyNode(), AnyKey(prefix));
        var read = await _nodes.AskAsync(node, () => node.AnyCoordinator().GetAsync(new(new(bucket, key), null, null), default).AsTask());
        NoteRefusal(read?.Error);
        if (read is not { Error: null }) return;
        var row = RowOf(key, read.Siblings.Select(static version => version.Content));
        Add(node, new(bucket, start, world.Now, new(key, key + '\0'), read.Siblings.IsEmpty ? [] : [row]));
    }

    private void Add(SimulatedNode node, SeenPage page)
    {
        _history.Pages.Add(page);
        world.Trace.Add(world.Now, "page", node.Name, $"{bucket} {page.Keys} {string.Join(' ', page.Rows)}".Replace('\0', '+'));
    }

    private async Task<bool> ChangeAsync(PartitionChange change, string what, int attempts, Func<SimulatedNode, Task<RequestError?>> send)
    {
        var isNotDone = true;
        for (; attempts > 0; attempts--)
        {
            var node = AnyNode();
            world.Trace.Add(world.Now, "request", node.Name, $"{bucket} {what}");
            var reply = await _nodes.AskAsync(node, async () => new Reply(await send(node)));
            world.Trace.Add(world.Now, "answer", node.Name, $"{bucket} {what}: {(reply is null ? "none" : reply.Error?.Detail)}");
            NoteRefusal(reply?.Error);
            if (reply is { Error: null } && change.End > world.Now) change.End = world.Now;
            isNotDone &= reply?.Error is { Outcome: FailureOutcome.NotDone } or { Code: KvErrorCode.PreconditionFailed };
        }

        change.IsNotDone = isNotDone;
        return change.End <= world.Now;
    }

    private void NoteRefusal(RequestError? error)
    {
        if (error is { Code: KvErrorCode.InvalidArgument }) world.History.Unexpected.Add((world.Now, $"{bucket} refused: {error.Detail}"));
    }

    private sealed record Reply(RequestError? Error);
}
