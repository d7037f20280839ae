using System.Collections.Immutable;
using OrleansKv.Admission.Queue;
using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.Redis.Listener.Keyspace;
using OrleansKv.Replicas;
using OrleansKv.Transactions;

namespace OrleansKv.Redis.Listener.Pipelines;

/// <summary>A batch's <see cref="TransactionPlan"/>, on the keys of databases.</summary>
internal sealed record KeysPlan((ScriptKey Key, ImmutableArray<RegisterOperation> Steps)[] Keys, KeyBatch Batch)
{
    /// <summary>If the batch only reads, this runs after the transaction, which then needs no locks.</summary>
    public Func<ImmutableArray<RegisterAnswer?>, ValueTask<ImmutableArray<KeySteps>?>>? Then { get; init; }

    /// <summary>Null for the node's default.</summary>
    public TimeSpan? Timeout { get; init; }
}

internal sealed partial class KeyStore
{
    /// <summary>For what a transaction reads and stages. A low limit of output must not refuse the largest write.</summary>
    private readonly long _maxJointBytes = Math.Max(
        Math.Min(Budget.ReplyBytes, options.MaxOutputBytes), 2 * Math.Max(TransactionRequest.MaxBytes, 2L * limits.MaxValueBytes));

    public ObjectKey KeyOf(ScriptKey key) => new(databases.BucketOf(key.Database), KeyNames.ToKey(key.Name));

    public ValueTask<IDisposable> QueueAsync(KeyBatch batch, StoreCaller caller) =>
        transactions.QueueAsync(Array.ConvertAll(batch.KeysAndWatched(), KeyOf), caller.Aborted);

    public async ValueTask<PlanResult> RunAsync(KeysPlan plan, long arrivedAt, StoreCaller caller)
    {
        Ticket? ticket = null;
        try
        {
            ImmutableArray<KeySteps> keys = [.. plan.Keys.Select(each => new KeySteps(KeyOf(each.Key), each.Steps))];
            if (OutageOf(keys, arrivedAt) is { } known)
            {
                if (plan.Batch.IsChain) FindOutage(plan, arrivedAt, caller);
                return known;
            }

            for (var i = 0; i < keys.Length; i++)
            {
                if (await databases.EnsureAsync(plan.Keys[i].Key.Database, _stopped.Token) is { } missing)
                    return new(outages.Note(keys[i].Key, new(missing.NotDone())).Error, []);
                if (hot.IsCounting) hot.Note(keys[i].Key);
            }

            var bytes = plan.Batch.Commands.Sum(static each => ByteStrings.Of(each.Words).Bytes());
            ticket = Arrive(plan.Batch, keys[0].Key, bytes, caller);
            await ticket.WaitAsync(caller.Aborted);
            return await RunInRoomAsync(plan, keys, bytes, arrivedAt, caller);
        }
        catch (Exception exception)
        {
            return new(ResultOf(exception, caller).Error, []);
        }
        finally
        {
            if (ticket is not null) Leave(ticket, plan.Batch, KeyOf(plan.Keys[0].Key));
        }
    }

    private async ValueTask<PlanResult> RunInRoomAsync(
        KeysPlan plan, ImmutableArray<KeySteps> keys, long needed, long arrivedAt, StoreCaller caller)
    {
        var (onlyReads, pause) = (plan.Batch.OnlyReads, TimeSpan.Zero);
        var most = Math.Min(_room.MaxBytes, _maxJointBytes);
        // Not the name of one key, whose own small commands would then queue as large ones.
        var name = new ObjectKey(keys[0].Key.Key, keys[^1].Key.Key);
        for (var reserved = Math.Max(needed, _room.NeedOf(name)); needed <= most;)
        {
            using var bytes = await _room.ReserveIfLargeAsync(reserved, caller);
            using var places = await _room.ReserveKeysAsync(keys.Length, caller);
            if (!places.IsAcquired || !caller.Wants(plan.Batch)) return new(Closed.Error, []);
            if (OutageOf(keys, arrivedAt) is { } shared) return shared;
            var room = Math.Min(_room.AllowanceOf(reserved, keys.Length), most);
            var bounded = new TransactionPlan(keys)
            {
                MaxBytes = room,
                Then = onlyReads ? null : plan.Then,
                Place = caller.Place,
                Timeout = plan.Timeout,
            };
            var result = await transactions.RunAsync(bounded, CancellationToken.None).AsTask().WaitAsync(_stopped.Token);
            if (onlyReads && result.Error is null && plan.Then is { } then) await then(result.Answers);
            if (result.Error is { Code: KvErrorCode.QuorumNotMet, Needed: > 0 }) FindOutage(plan, arrivedAt, caller);
            if (result.NeededBytes is { } need) (needed, reserved) = (need, _room.NoteNeed(name, Math.Min(need, most)));
            else if (IsOverloaded(result.Error) && (pause = Retry.After(pause)) <= limits.RequestTimeout / 2) await Task.Delay(pause, time);
            else return result;
        }

        return new(most == _room.MaxBytes ? NoRoom() : NoRoom() with { Detail = KeyBatch.TooManyBytesOf(most) }, []);
    }

    private PlanResult? OutageOf(ImmutableArray<KeySteps> keys, long arrivedAt)
    {
        foreach (var each in keys)
            if (outages.Since(arrivedAt, each.Key) is { } known) return new(known.Error, []);
        return null;
    }

    /// <summary>
    /// A transaction's error does not tell which ranges have failed. Reads of its keys tell <see cref="Outages"/>. The commands of a chain
    /// run in turn next, and would otherwise wait for a timeout of each range.
    /// </summary>
    private void FindOutage(KeysPlan plan, long arrivedAt, StoreCaller caller)
    {
        foreach (var (key, _) in plan.Keys.Take(plan.Batch.IsChain ? plan.Keys.Length : TransactionRequest.MaxOperations))
            _ = RunAsync(new KeyBatch([], [key], IsResp3: false), arrivedAt, caller).AsTask();
    }
}
