using System.Text;
using OrleansKv.Changes;
using OrleansKv.Listing;
using OrleansKv.Simulation.Changes;
using OrleansKv.Simulation.Scenarios;
using OrleansKv.Simulation.Transactions;
using OrleansKv.Simulation.Workloads;
using OrleansKv.Simulation.World;
using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Simulation.Sickness;

/// <summary>
/// Sends requests of every kind on a fixed schedule, so that a slow answer delays no later request and hides nothing. No two writes of a
/// key overlap, except the rivals of one condition. So every error, sibling and wrong value is the cluster's fault.
/// </summary>
internal sealed class SteadyClients(Stage stage, SimulatedNode patient)
{
    /// <summary>Each kind takes so many keys in turn. A key's next turn comes after the time-out of its last.</summary>
    private const int Keys = 48;
    private const int BulkKeys = 4;
    private const string Inserts = "inserts", Last = "last", Siblings = "siblings", Swaps = "swaps", Merges = "merges";
    private const string Counters = "counters", Sets = "sets", Bulk = "bulk", Fed = "fed";

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(140);
    private static readonly TimeSpan FeedPatience = TimeSpan.FromSeconds(10);
    private static readonly BucketProperties Plain =
        new(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Eventual);

    private static readonly BucketProperties Lww = Plain with { Conflict = ConflictPolicy.LastWriteWins };

    private readonly SimulatedWorld _world = stage.World;
    private readonly Random _random = Randomness.Stream(stage.World.Plan.Seed, "steady clients");
    private readonly ListSender _lists = new(stage.World, stage.World.History.Transactions);
    private readonly SimulatedNode[] _healthy = [.. stage.World.Nodes.Where(node => node != patient)];
    private readonly Dictionary<ObjectKey, string> _values = [];
    private readonly Dictionary<ObjectKey, List<int>> _additions = [];
    private readonly Dictionary<ObjectKey, string?> _contexts = [];
    private readonly List<Task> _running = [];
    private string? _cursor, _listedUpTo;
    private int _round;

    public Latencies Latencies { get; } = new();

    /// <summary>Requests cost much real time. So they come at a fifth of the rate while nothing is timed and no role moves.</summary>
    public bool IsCalm { get; set; }

    /// <summary>False after a death, a long pause or time-outs on all disks, which may cause errors and siblings.</summary>
    public bool IsStrict { get; set; } = true;

    public async Task CreateAsync()
    {
        var merged = Plain with { Conflict = ConflictPolicy.Merge };
        (string, BucketProperties)[] buckets =
        [
            (Inserts, Plain), (Siblings, Plain), (Swaps, Plain), (Last, Lww), (Bulk, Lww), (Fed, Lww with { Changes = true }),
            (Merges, merged), (Counters, merged with { Type = DataType.Counter }), (Sets, merged with { Type = DataType.Set }),
        ];
        foreach (var (name, properties) in buckets)
            await CallAsync(null, patient, () => patient.Coordinator.PutBucketAsync(name, properties, default), static made => made.Error);
        _cursor = (await ReadFeedAsync(patient, new(ChangesRequest.Now))).Next;
    }

    /// <summary>Sends requests until a task has ended, and waits for their answers. A living patient gets one in three.</summary>
    public async Task RunDuringAsync(Task steps)
    {
        Func<SimulatedNode, int, Task>[] kinds =
        [
            InsertAsync, OverwriteAsync, ReplaceAsync, RaceAsync, MergeAsync, IncrementAsync, AddAsync, ReadAsync, WriteRegisterAsync,
            ReadRegisterAsync, TransactAsync, ListAsync, PutManyAsync, FollowAsync,
        ];
        for (; !steps.IsCompleted; _round++)
        {
            foreach (var send in kinds)
            {
                _running.Add(send(patient.IsUp && _random.Next(3) == 0 ? patient : _random.Pick(_healthy), _round));
                await _world.DelayAsync(Interval * (IsCalm ? 5 : 1) / kinds.Length);
            }

            _running.RemoveAll(static request => request.IsCompletedSuccessfully);
        }

        await Task.WhenAll([steps, .. _running]);
    }

    /// <summary>Writes one key as a crowd would.</summary>
    public Task WriteHotAsync(ObjectKey key) => PutAsync(null, _random.Pick(_world.Nodes), Put(key, "hot"));

    /// <summary>A key for <see cref="FindMinterAsync"/> whose first home replica is a node.</summary>
    public ObjectKey KeyAt(SimulatedNode node) => Enumerable.Range(0, 1_000)
        .Select(static i => new ObjectKey(Last, $"role-{i}")).First(key => _world.HomesOf(key, 1).Single() == node);

    /// <summary>Overwrites a key, and tells which node has made the version.</summary>
    public async Task<string?> FindMinterAsync(ObjectKey key)
    {
        var node = _random.Pick(_healthy);
        await PutAsync(null, node, Put(key, "probe"));
        return (await GetAsync(null, node, key)).Siblings is [var only] ? only.Dot.Actor.Node : null;
    }

    /// <summary>Compares what all replicas hold with what was acknowledged. No request may be under way.</summary>
    public async Task VerifyAsync()
    {
        foreach (var (key, value) in _values) Compare(key, await TextAsync(key), value);
        foreach (var (key, added) in _additions)
        {
            var node = _healthy[0];
            var data = key.Bucket == Merges ? null
                : (await CallAsync(null, node, () => node.Data.ReadAsync(new(key, 3), default), static read => read.Error)).Value;
            if (key.Bucket == Counters) Compare(key, $"{data?.Number}", $"{added.Count}");
            else Compare(key, Sorted(data?.Elements ?? [.. (await TextAsync(key)).Split(' ')]), Sorted(added.Select(static n => $"{n}")));
        }

        async Task<string> TextAsync(ObjectKey key) => TextOf(await GetAsync(null, _healthy[0], key, 3));

        void Compare(ObjectKey key, string found, string expected) =>
            Expect(found == expected, $"{key.Bucket}/{key.Key} holds '{found}' in the end, not '{expected}'");

        static string Sorted(IEnumerable<string> texts) => string.Join(' ', texts.Order(StringComparer.Ordinal));
    }

    private static ObjectKey Key(string bucket, int number) => new(bucket, $"k{number % Keys}");

    private static PutRequest Put(ObjectKey key, string value) =>
        new(key, [.. Encoding.UTF8.GetBytes(value)], null, null, null, null, null);

    private static string TextOf(GetResult read) =>
        string.Join(" & ", read.Siblings.Select(static version => Encoding.UTF8.GetString(version.Content.Value.AsSpan())));

    private Task InsertAsync(SimulatedNode node, int number) => SetAsync("insert", node, Put((Inserts, $"k{number}"), $"{number}"));

    private Task OverwriteAsync(SimulatedNode node, int number) => SetAsync("overwrite-lww", node, Put(Key(Last, number), $"{number}"));

    private async Task ReplaceAsync(SimulatedNode node, int number)
    {
        var key = Key(Siblings, number);
        var put = Put(key, $"{number}") with { Context = _contexts.GetValueOrDefault(key) };
        if (await SetAsync("overwrite-siblings", node, put) is { Error: null } written) _contexts[key] = written.Context;
    }

    /// <summary>Two nodes get writes with the same condition at once. The rival's is not timed.</summary>
    private async Task RaceAsync(SimulatedNode node, int number)
    {
        var (key, rival) = (Key(Swaps, number), _random.Pick([.. _healthy.Where(other => other != node)]));
        var tag = (await GetAsync(null, node, key)).ETag;
        var unchanged = new Precondition(MustBeAbsent: tag is null, tag is null ? [] : [tag]);
        var answers = await Task.WhenAll(
            SetAsync("conditional-write", node, Put(key, $"{number}") with { Precondition = unchanged }),
            SetAsync(null, rival, Put(key, $"{number} of the rival") with { Precondition = unchanged }));
        var winners = answers.Count(static answer => answer.Error is null);
        Expect(winners == 1, $"the condition on {key.Bucket}/{key.Key} had {winners} winners at {node.Name} and {rival.Name}");
    }

    private async Task MergeAsync(SimulatedNode node, int number)
    {
        var put = Put(Key(Merges, number), $"{number}") with { ContentType = TokenMerge.Type };
        if (await PutAsync("custom-merge", node, put) is { Error: null }) NoteAdded(put.Key, number);
    }

    private Task IncrementAsync(SimulatedNode node, int number) =>
        UpdateAsync("counter", node, new(Key(Counters, number), DataOperation.Increment(1)), number);

    private Task AddAsync(SimulatedNode node, int number) =>
        UpdateAsync("set", node, new(Key(Sets, number), DataOperation.ChangeSet([$"{number}"], [])), number);

    private Task ReadAsync(SimulatedNode node, int number) => GetAsync("read", node, Key(Siblings, _random.Next(Keys)));

    private Task WriteRegisterAsync(SimulatedNode node, int number) =>
        SendAsync("linearizable-write", node, Key(Stage.Key.Bucket, number), Stage.Put($"{number}"));

    /// <summary>Of a key written a second ago. A key's first read under a new proposer costs a write, after a death too.</summary>
    private Task ReadRegisterAsync(SimulatedNode node, int number) =>
        SendAsync("linearizable-read", node, Key(Stage.Key.Bucket, number + Keys - 7), Stage.Read);

    /// <summary>It also reads a list, so that the checker sees the earlier appends.</summary>
    private async Task TransactAsync(SimulatedNode node, int number)
    {
        var (began, one, other) = (_world.Now, Stage.Key with { Key = $"x{number % Keys}" }, Stage.Key with { Key = $"y{number % Keys}" });
        var transaction = _lists.New(TransactionPath.OneStage, new ListStep(one), _lists.Append(one), _lists.Append(other));
        await _lists.SendAsync(node, transaction);
        Latencies.Add("transaction", node.Name, began, _world.Now - began);
        Expect(transaction.IsAcknowledged, $"{node.Name} failed {transaction}");
    }

    private async Task ListAsync(SimulatedNode node, int number)
    {
        var request = new KeyListRequest(Last, After: _listedUpTo, Limit: Keys / 4);
        var page = await CallAsync("listing", node, () => node.Lists.ListValuesAsync(request, default), static page => page.Error);
        _listedUpTo = page.Next;
    }

    private async Task PutManyAsync(SimulatedNode node, int number)
    {
        var puts = Enumerable.Range(0, BulkKeys).Select(i => Put((Bulk, $"k{number % Keys}-{i}"), $"{number}")).ToList();
        var request = new BulkRequest(Bulk, [.. puts.Select(static put => new BulkPut(put.Key.Key, put.Value))]);
        await CallAsync(
            "bulk-write", node, () => node.Coordinator.AsReference<IBulkGrain>().PutManyAsync(request, default),
            static all => all.Error ?? all.Results.Select(static put => put.Error).FirstOrDefault(static error => error is not null));
        foreach (var put in puts) _values[put.Key] = $"{number}";
    }

    /// <summary>Times the way from a write's acknowledgement to its delivery, since an empty page may be fast and useless.</summary>
    private async Task FollowAsync(SimulatedNode node, int number)
    {
        var (key, cursor) = (Key(Fed, number), _cursor);
        if (await SetAsync(null, node, Put(key, $"{number}")) is not { Error: null }) return;
        var (began, isDelivered) = (_world.Now, false);
        while (!isDelivered && _world.Now - began < FeedPatience)
        {
            var page = await ReadFeedAsync(node, new(cursor, Wait: TimeSpan.FromSeconds(1)));
            if (page.Error is not null) await _world.DelayAsync(Interval);
            (cursor, isDelivered) = (page.Next ?? cursor, page.Changes.Any(change => change.Key == key.Key));
        }

        _cursor = cursor;
        Latencies.Add("change-feed", node.Name, began, _world.Now - began);
        Expect(isDelivered, $"the feed at {node.Name} has not delivered {key.Key} within {FeedPatience}");
    }

    private Task<ChangePage> ReadFeedAsync(SimulatedNode node, ChangesRequest request) =>
        CallAsync(null, node, () => MirrorWorkload.GrainOf(node).ReadAsync(Fed, request, default), static page => page.Error);

    private async Task SendAsync(string kind, SimulatedNode node, ObjectKey key, KeyCall request)
    {
        var began = _world.Now;
        var answer = await stage.Sender.SendAsync(node, new(key, request));
        Latencies.Add(kind, node.Name, began, _world.Now - began);
        Expect(answer.Outcome is CallOutcome.Ok or CallOutcome.Missing, $"{node.Name} failed a {kind} of {key.Key}: {answer}");
    }

    private async Task UpdateAsync(string kind, SimulatedNode node, DataUpdate update, int number)
    {
        if (await CallAsync(kind, node, () => node.Data.UpdateAsync(update, default), static result => result.Error) is { Error: null })
            NoteAdded(update.Key, number);
    }

    private void NoteAdded(ObjectKey key, int number) => _additions[key] = [.. _additions.GetValueOrDefault(key, []), number];

    private async Task<PutResult> SetAsync(string? kind, SimulatedNode node, PutRequest put)
    {
        var result = await PutAsync(kind, node, put);
        if (result.Error is null) _values[put.Key] = Encoding.UTF8.GetString(put.Value.AsSpan());
        return result;
    }

    private Task<PutResult> PutAsync(string? kind, SimulatedNode node, PutRequest put) =>
        CallAsync(kind, node, () => node.AnyCoordinator().PutAsync(put, default), static result => result.Error);

    private async Task<GetResult> GetAsync(string? kind, SimulatedNode node, ObjectKey key, QuorumSize? r = null)
    {
        var read = await CallAsync(kind, node, () => node.AnyCoordinator().GetAsync(new(key, r, null), default), static read => read.Error);
        Expect(read.Siblings.Length <= 1, $"{key.Bucket}/{key.Key} has siblings at {node.Name}: {TextOf(read)}");
        return read;
    }

    /// <summary>A call without a kind is not timed.</summary>
    private async Task<T> CallAsync<T>(string? kind, SimulatedNode node, Func<ValueTask<T>> call, Func<T, RequestError?> errorOf)
    {
        var began = _world.Now;
        var result = await node.Process!.Run(() => call().AsTask());
        if (kind is not null) Latencies.Add(kind, node.Name, began, _world.Now - began);
        _world.Trace.Add(_world.Now, "answer", node.Name, kind ?? "untimed", (_world.Now - began).Ticks);
        if (errorOf(result) is { Code: not KvErrorCode.PreconditionFailed } error)
            Expect(false, $"{node.Name} failed a request ({kind ?? typeof(T).Name}): {error.Detail} {string.Join(' ', error.Replicas)}");
        return result;
    }

    private void Expect(bool holds, string otherwise) => stage.Expect(holds || !IsStrict, otherwise);
}
