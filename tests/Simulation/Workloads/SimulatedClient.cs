using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Workloads;

/// <summary>
/// A client outside of the cluster: it sends requests to any node over the network, waits only so long, tries again, and
/// remembers the contexts and entity tags that it was given.
/// </summary>
internal sealed partial class SimulatedClient
{
    private const int RememberedAnswers = 8;

    private readonly SimulatedWorld _world;
    private readonly ClientGateway _gateway;
    private readonly ContextTokens _tokens;
    private readonly Dictionary<ObjectKey, List<Knowledge>> _known = [];
    private readonly Random _ttls;
    private readonly double _ttlShare;

    public SimulatedClient(SimulatedWorld world, string name)
    {
        _world = world;
        Name = name;
        Random = Randomness.Stream(world.Plan.Seed, $"client {name}");
        _gateway = new ClientGateway(world, name);
        // What a context covers is for the record: the client itself takes it for what it is given as.
        _tokens = new ContextTokens(world.Plan.NodeOptions.Versioning, SimulatedWorld.ClusterName);
        Traits = ClientTraits.Create(Random);
        _ttls = Randomness.Stream(world.Plan.Seed, $"client {name} ttl");
        _ttlShare = _ttls.Pick([0, 0, 0.2, 0.6]);
        // In a third of the runs, all clients but one.
        SendsKeys = Randomness.Stream(world.Plan.Seed, "idempotency keys").Chance(1.0 / 3) && name != NameOf(2);
        Buckets = [.. world.Plan.Buckets.Keys];
    }

    public static string NameOf(int number) => $"c{number}";

    public string Name { get; }

    public Random Random { get; }

    public ClientTraits Traits { get; }

    /// <summary>Whether its writes have idempotency keys.</summary>
    public bool SendsKeys { get; init; }

    /// <summary>Operations started.</summary>
    public int Started { get; private set; }

    public ImmutableArray<string> Buckets { get; }

    /// <summary>A key of any bucket.</summary>
    public ObjectKey AnyKey() => new(Random.Pick(Buckets), $"k{Random.Next(_world.Plan.KeysPerBucket)}");

    /// <summary>What the last operation on the key returned; null when there was none with a context.</summary>
    public Knowledge? LastKnown(ObjectKey key) => _known.TryGetValue(key, out var known) ? known[^1] : null;

    /// <summary>What some operation on the key returned, the older the likelier.</summary>
    public Knowledge? OldKnown(ObjectKey key) => _known.TryGetValue(key, out var known) ? known[Random.Next(known.Count)] : null;

    /// <summary>What was given out for another key; null when there was nothing.</summary>
    public Knowledge? ForeignKnown(ObjectKey key)
    {
        var others = _known.Where(each => each.Key != key).Select(each => each.Value[^1]).ToList();
        return others.Count == 0 ? null : Random.Pick(others);
    }

    /// <param name="key">The object.</param>
    /// <param name="r">Replicas to wait for; null: the bucket's.</param>
    /// <param name="sibling">The one version to read; null: all.</param>
    public Task<Operation> GetAsync(ObjectKey key, int? r = null, Dot? sibling = null) =>
        RunAsync(
            OperationKind.Get,
            key,
            r,
            ContextUse.None,
            null,
            (coordinator, operation, timeout) => AskAsync(coordinator, new GetRequest(key, r is { } count ? new QuorumSize(QuorumKind.Count, count) : null, timeout, operation.IsSloppy, sibling)),
            sibling: sibling);

    /// <param name="key">The object.</param>
    /// <param name="use">What of that it sends along.</param>
    /// <param name="known">What the client knows of the key, or is to believe.</param>
    /// <param name="bytes">The value's size; null: any that the plan allows.</param>
    public Task<Operation> PutAsync(ObjectKey key, ContextUse use = ContextUse.None, Knowledge? known = null, int? bytes = null) =>
        RunAsync(
            OperationKind.Put,
            key,
            null,
            use,
            known,
            (coordinator, operation, timeout) => AskAsync(() => coordinator.PutAsync(
                new PutRequest(
                    key, operation.Value, null, ContextOf(use, known), ConditionOf(use, known), null, timeout, operation.IsSloppy,
                    operation.Ttl)
                {
                    IdempotencyKey = operation.IdempotencyKey,
                    IsKeyNew = SaysFirstAttempt(operation),
                },
                CancellationToken.None)),
            bytes);

    public Task<Operation> DeleteAsync(ObjectKey key, ContextUse use = ContextUse.None, Knowledge? known = null) =>
        RunAsync(
            OperationKind.Delete,
            key,
            null,
            use,
            known,
            (coordinator, operation, timeout) => AskAsync(() => coordinator.DeleteAsync(
                new DeleteRequest(key, ContextOf(use, known), ConditionOf(use, known), null, timeout, operation.IsSloppy)
                {
                    IdempotencyKey = operation.IdempotencyKey,
                    IsKeyNew = SaysFirstAttempt(operation),
                },
                CancellationToken.None)));

    /// <summary>Asks for another n of a bucket, and then for its properties.</summary>
    public async Task AskForNAsync(string bucket, int n)
    {
        Started++;
        var wanted = _world.Plan.Buckets[bucket] with { N = n, R = QuorumSize.Quorum, W = QuorumSize.Quorum };
        await CallAsync(n, coordinator => coordinator.PutBucketAsync(bucket, wanted, CancellationToken.None));
        await CallAsync(null, coordinator => coordinator.GetBucketAsync(bucket, CancellationToken.None));

        Task CallAsync(int? asked, Func<ICoordinatorGrain, ValueTask<BucketResult>> ask) =>
            _gateway.CallAsync(
                Random,
                Traits,
                coordinator => AskAsync(async () =>
                {
                    var result = await ask(coordinator);
                    _world.History.BucketAnswers.Add(new BucketAnswer(_world.Now, Name, bucket, asked, result.Properties?.N, result.Error?.Code));
                    return new Answer(result.Error, [], null, null, null);
                }),
                answer =>
                {
                    if (answer.Unexpected is { } text) _world.History.Unexpected.Add((_world.Now, $"properties of {bucket}: {text}"));
                },
                null);
    }

    /// <summary>Every other write does, as the .NET client with a key of its own making.</summary>
    private static bool SaysFirstAttempt(Operation operation) => operation.Attempts <= 1 && operation.Id % 2 == 0;

    private static string? ContextOf(ContextUse use, Knowledge? known) => use is ContextUse.Tag or ContextUse.Absent ? null : known?.Context;

    private static Precondition? ConditionOf(ContextUse use, Knowledge? known) => use switch
    {
        ContextUse.Tag => new Precondition(MustBeAbsent: false, [known!.ETag!]),
        ContextUse.Absent => new Precondition(MustBeAbsent: true, []),
        _ => null,
    };

    private async Task<Operation> RunAsync(
        OperationKind kind, ObjectKey key, int? needed, ContextUse use, Knowledge? known, Func<ICoordinatorGrain, Operation, TimeSpan?, Task<Answer>> ask, int? bytes = null, Dot? sibling = null)
    {
        var operation = Begin(kind, key, needed, use, known, bytes, sibling);
        await TryAsync(operation, ask);
        return End(operation);
    }

    private Operation Begin(
        OperationKind kind, ObjectKey key, int? needed, ContextUse use, Knowledge? known, int? bytes, Dot? sibling, bool? isSloppy = null)
    {
        Started++;
        var bucket = _world.Plan.Buckets[key.Bucket];
        var operation = _world.History.Add(id => new Operation
        {
            Id = id,
            Client = Name,
            Kind = kind,
            Key = key,
            Bucket = bucket,
            Needed = needed ?? QuorumArithmetic.Resolve(kind == OperationKind.Get ? bucket.R : bucket.W, bucket.N),
            Value = kind == OperationKind.Put ? OperationValue.Create(id, bytes ?? Random.Next(_world.Plan.MaxValueBytes), Random) : [],
            Ttl = kind == OperationKind.Put ? NextTtl() : null,
            ContextUse = use,
            HasKey = SendsKeys && kind != OperationKind.Get,
            IsSloppy = (isSloppy ?? Random.Chance(Traits.SloppyShare)) && bucket.Consistency != Consistency.Strong,
            Sibling = sibling,
            Context = use == ContextUse.Foreign ? CausalContext.Empty : known?.Seen ?? CausalContext.Empty,
            Started = _world.Now,
        });
        _world.Trace.Add(_world.Now, "begin", Name, key.Key, operation.Id);
        return operation;
    }

    private Operation End(Operation operation)
    {
        operation.Ended = _world.Now;
        _world.Trace.Add(_world.Now, "end", Name, operation.Outcome.ToString(), operation.Id);
        return operation;
    }

    /// <summary>As the bucket says, for ever, or from 1 s to 30 s.</summary>
    private TimeSpan? NextTtl()
    {
        if (!_ttls.Chance(_ttlShare)) return null;
        return _ttls.Chance(0.1) ? TimeSpan.Zero : TimeSpan.FromMilliseconds(Math.Round(1_000 * Math.Pow(30, _ttls.NextDouble())));
    }

    private async Task TryAsync(Operation operation, Func<ICoordinatorGrain, Operation, TimeSpan?, Task<Answer>> ask)
    {
        for (var attempt = 0; attempt <= Traits.Retries; attempt++)
        {
            // From 5 ms to 3 s, as many below 120 ms as above.
            var timeout = Random.Chance(Traits.OwnTimeoutShare) ? TimeSpan.FromMilliseconds(Math.Round(5 * Math.Pow(600, Random.NextDouble()))) : (TimeSpan?)null;
            var answer = await _gateway.CallAsync(
                Random, Traits, coordinator => ask(coordinator, operation, timeout), late => Learn(operation, late), operation);
            Judge(operation, answer);
            if (operation.Outcome is OperationOutcome.Ok or OperationOutcome.Refused) return;
            await _world.DelayAsync(Random.Between(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(300)));
        }
    }

    /// <summary>Every answer counts for the record, also one that comes after the client has stopped waiting.</summary>
    private void Learn(Operation operation, Answer answer)
    {
        if (answer.Unexpected is { } text) _world.History.Unexpected.Add((_world.Now, $"{operation}: {text}"));
        else if (answer.Error is null) operation.Acknowledged++;
    }

    private void Judge(Operation operation, Answer? answer)
    {
        if (answer is null)
        {
            operation.Outcome = OperationOutcome.Unknown;
            return;
        }

        operation.Error = answer.Error?.Code;
        operation.Outcome = answer switch
        {
            { Error: null, Unexpected: null } => OperationOutcome.Ok,
            { Error.Code: KvErrorCode.QuorumNotMet or KvErrorCode.DeadlineExceeded } or { Error: null } => OperationOutcome.Failed,
            // Replicas were asked: some may have it.
            { Error: { Code: KvErrorCode.StoreFull or KvErrorCode.Overloaded, Replicas.Length: > 0 } } => OperationOutcome.Failed,
            _ => OperationOutcome.Refused,
        };
        if (operation.Outcome != OperationOutcome.Ok) return;
        operation.Read = [.. answer.Siblings.Select(sibling => new ReadValue(sibling.Dot, sibling.Written, _world.History.WriterOf(sibling.Content)))];
        if (answer.Context is not { } token) return;
        if (!_tokens.TryDecode(operation.Key, token, out var context, out var fault))
            _world.History.Unexpected.Add((_world.Now, $"{operation} was given a context that is no good: {fault}"));
        operation.Returned = context;
        // Who reads one sibling of several has seen that one, whatever the answer's context covers.
        var shown = operation.Sibling is { } sibling && answer.Siblings.Length > 1 ? answer.Siblings.FirstOrDefault(each => each.Dot == sibling) : null;
        Remember(operation.Key, new Knowledge(token, answer.ETag, shown is null ? context : CausalContext.Empty.With(shown.Dot, shown.Written)));
    }

    private void Remember(ObjectKey key, Knowledge answer)
    {
        if (!_known.TryGetValue(key, out var known)) _known.Add(key, known = []);
        if (known.Count == RememberedAnswers) known.RemoveAt(Random.Next(known.Count));
        known.Add(answer);
    }

    private static Task<Answer> AskAsync(ICoordinatorGrain coordinator, GetRequest request) => AskAsync(async () =>
    {
        var result = await coordinator.GetAsync(request, CancellationToken.None);
        return new Answer(result.Error, result.Siblings, result.Context, result.ETag, null);
    });

    private static Task<Answer> AskAsync(Func<ValueTask<PutResult>> ask) => AskAsync(async () =>
    {
        var result = await ask();
        return new Answer(result.Error, [], result.Context, result.ETag, null);
    });

    private static async Task<Answer> AskAsync(Func<Task<Answer>> ask)
    {
        try
        {
            return await ask();
        }
        catch (Exception exception) when (exception is OrleansException or TimeoutException)
        {
            return Answer.OfNode(exception);
        }
        catch (Exception exception)
        {
            return Answer.NotDocumented(exception);
        }
    }
}
