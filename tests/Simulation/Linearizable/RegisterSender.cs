using System.Text;
using OrleansKv.Redis;
using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Simulation.Partitions;
using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.World;
using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Simulation.Linearizable;

/// <summary>Gives requests for linearizable buckets to nodes, and records them in the history.</summary>
internal sealed class RegisterSender(SimulatedWorld world)
{
    private static readonly TimeSpan RecoveryLimit = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(200);

    private static readonly byte[] Increment =
        "local n = (redis.call('GET', KEYS[1]) or 0) + ARGV[1] redis.call('SET', KEYS[1], n, 'KEEPTTL') return n"u8.ToArray();

    private RequestError? _lastError;

    public static BucketProperties Properties(int n) =>
        new(n, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.LastWriteWins, Consistency.Linearizable);

    /// <summary>Makes one attempt.</summary>
    public async Task<KeyCall> SendAsync(SimulatedNode node, RegisterCall call)
    {
        var (index, name) = (call.Attempts.Count, $"{call.Key.Bucket}/{call.Key.Key}");
        var attempt = call.Request with { Start = world.Now.Ticks, Outcome = CallOutcome.Unknown, Expires = call.Ttl is not null };
        if (index == 0) world.History.Registers.Add(call);
        call.Attempts.Add(attempt);
        var reply = await AskAsync(node, () => call.IsCommand ? RunCommandAsync(node, call) : RunAsync(node, call));
        call.Attempts[index] = attempt = attempt with
        {
            End = world.Now.Ticks,
            Outcome = reply is null ? CallOutcome.Unknown : OutcomeOf(reply, attempt.Kind),
            Value = reply?.Value ?? attempt.Value,
            Revision = reply?.Revision,
        };
        _lastError = reply?.Error ?? _lastError;
        world.Trace.Add(world.Now, "answer", node.Name, $"{name} {attempt}");
        if (reply?.Error is { Code: KvErrorCode.InvalidArgument } refusal)
            world.History.Unexpected.Add((world.Now, $"{call} was refused: {refusal.Detail}"));
        return attempt;
    }

    /// <summary>Sends new calls until one has a definite answer.</summary>
    /// <exception cref="SimulationStalledException">None had one in time.</exception>
    public async Task<KeyCall> InsistAsync(SimulatedNode node, ObjectKey key, KeyCall request)
    {
        for (var end = world.Now + RecoveryLimit; world.Now < end; await world.DelayAsync(Retry))
        {
            var answer = await SendAsync(node, new RegisterCall(key, request));
            if (answer.Outcome is not (CallOutcome.Unknown or CallOutcome.NotDone)) return answer;
        }
        throw new SimulationStalledException(
            $"{node.Name} did not serve {request.Kind} {key.Bucket}/{key.Key} within {RecoveryLimit}: {_lastError?.Detail} "
            + string.Join(' ', (_lastError?.Replicas ?? []).Select(static each => $"{each.Node}: {each.Status} {each.Detail}")));
    }

    /// <summary>Tries to make a bucket linearizable.</summary>
    public async Task<bool> CreateAsync(SimulatedNode node, string bucket, int n)
    {
        var properties = Properties(n) with { PartitionBy = PartitionWorkload.SeparatorOf(world.Plan, bucket) };
        var result = await AskAsync(node, () => node.Coordinator.PutBucketAsync(bucket, properties, default).AsTask());
        world.Trace.Add(world.Now, "create", node.Name, $"{bucket} {(result is null ? "no answer" : result.Error?.Detail)}");
        if (result is not { Error: null }) return false;
        world.History.LinearizableBuckets.Add(bucket);
        return true;
    }

    /// <summary>Null if the node is down, or fails meanwhile.</summary>
    public async Task<T?> AskAsync<T>(SimulatedNode node, Func<Task<T>> ask) where T : class
    {
        if (!node.IsUp) return null;
        var asked = node.Process!.Run(ask);
        await Task.WhenAny(asked, node.Process.Death);
        if (asked.Exception?.InnerException is { } exception and not (OrleansException or TimeoutException))
            world.History.Unexpected.Add((world.Now, exception.ToString()));
        return asked.IsCompletedSuccessfully ? await asked : null;
    }

    private static CallOutcome OutcomeOf(Reply reply, CallKind kind) => reply.Error switch
    {
        null => reply.Revision is null && reply.Value is null && kind != CallKind.Put ? CallOutcome.Missing : CallOutcome.Ok,
        { Code: KvErrorCode.PreconditionFailed } => CallOutcome.ConditionFailed,
        { Outcome: FailureOutcome.NotDone } => CallOutcome.NotDone,
        _ => CallOutcome.Unknown,
    };

    private static async Task<Reply> RunAsync(SimulatedNode node, RegisterCall call)
    {
        var (key, request, id, timeout) = (call.Key, call.Request, call.IdempotencyKey, call.Timeout);
        if (request.Kind == CallKind.Read)
        {
            var read = await node.AnyCoordinator().GetAsync(new GetRequest(key, null, timeout), default);
            var values = read.Siblings.Select(static version => Encoding.UTF8.GetString(version.Content.Value.AsSpan()));
            return new Reply(read.Error, read.Revision, read.Siblings.IsEmpty ? null : string.Join('|', values));
        }
        if (request.Kind == CallKind.Increment)
        {
            var sum = await node.Data.UpdateAsync(new DataUpdate(key, DataOperation.Increment(request.By), id, null, timeout), default);
            return new Reply(sum.Error, sum.Revision, sum.Value is null ? null : $"{sum.Value.Number}");
        }
        var condition = request.IfAbsent ? new Precondition(MustBeAbsent: true, [])
            : request.IfRevision is { } revision ? new Precondition(MustBeAbsent: false, [$"{revision}"])
            : null;
        ImmutableArray<byte> value = [.. Encoding.UTF8.GetBytes(request.Value ?? "")];
        var written = await (request.Kind switch
        {
            CallKind.Delete => node.AnyCoordinator().DeleteAsync(new(key, null, condition, null, timeout) { IdempotencyKey = id }, default),
            CallKind.Touch => node.Coordinator.TouchAsync(new(key, call.Ttl!.Value, null, timeout) { IdempotencyKey = id }, default),
            _ => node.AnyCoordinator().PutAsync(
                new(key, value, null, null, condition, null, timeout, Ttl: call.Ttl) { IdempotencyKey = id }, default),
        });
        return new Reply(written.Error, written.Revision, null);
    }

    /// <summary>The stamp of a key with a value is its revision, so WATCH is a compare-and-set.</summary>
    private static async Task<Reply> RunCommandAsync(SimulatedNode node, RegisterCall call)
    {
        var (request, ttl) = (call.Request, call.Ttl?.TotalMilliseconds);
        var line = request.Kind switch
        {
            CallKind.Read => "GET k",
            CallKind.Increment => $"INCRBY k {request.By}",
            CallKind.Delete => "DEL k",
            CallKind.Touch => $"PEXPIRE k {ttl}",
            _ => $"SET k {request.Value}{(request.IfAbsent ? " NX" : "")}{(ttl is null ? "" : $" PX {ttl}")}",
        };
        byte[][] command = [.. line.Split(' ').Select(Encoding.UTF8.GetBytes)];
        if (request.Kind == CallKind.Increment && call.Script is { } effort)
            command = new ScriptCall(Increment, 1, command[1..], [byte.MaxValue]) { Key = new(0, command[1]), Effort = effort }.ToCommand();
        var batch = CommandBatch.Of([command], watched: request.IfRevision);
        var (error, replies, stamp) = await node.Service<IGrainFactory>().GetGrain<IRedisGrain>(0).RunAsync(call.Key, batch, default);
        if (error is not null) return new Reply(error, null, null);
        return (request.Kind, Encoding.UTF8.GetString(replies.Items[0]).Split("\r\n")) switch
        {
            (CallKind.Put, ["$-1", _]) => new Reply(new(KvErrorCode.PreconditionFailed, "The key exists."), null, null),
            (CallKind.Increment, [[':', .. var sum], _]) => new Reply(null, stamp, sum),
            (CallKind.Read, [_, var value, _]) => new Reply(null, stamp, value),
            (_, ["$-1" or ":0", _]) => new Reply(null, null, null),
            (_, ["+OK" or ":1", _]) => new Reply(null, Math.Abs(stamp), null),
            var (_, other) => throw new InvalidOperationException($"{line} got {other[0]}."),
        };
    }

    private sealed record Reply(RequestError? Error, long? Revision, string? Value);
}
