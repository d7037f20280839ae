using System.Runtime.CompilerServices;
using OrleansKv.Admission.Load;
using OrleansKv.Admission.Queue;
using OrleansKv.Coordination;
using OrleansKv.Redis.Listener.Keyspace;
using OrleansKv.Replicas;
using OrleansKv.Transactions;

namespace OrleansKv.Redis.Listener.Pipelines;

/// <summary>Runs commands on keys. Every failure is a result.</summary>
internal interface IKeyStore
{
    int MaxValueBytes { get; }

    /// <summary>Takes the timestamp of the last command's arrival.</summary>
    ValueTask<CommandResult> RunAsync(KeyBatch batch, long arrivedAt, StoreCaller caller);
}

/// <summary>The connection that a batch comes from.</summary>
internal sealed record StoreCaller(ReplyQueue Replies, CancellationToken Aborted)
{
    public SemaphoreSlim Turn { get; } = new(1);

    public SemaphoreSlim ScriptTurn { get; } = new(1);

    /// <summary>Whether its latest batch met a long queue for admission.</summary>
    public StrongBox<bool> IsHeldBack { get; } = new();

    /// <summary>Whether a failed write has stopped its pipeline.</summary>
    public Func<bool> IsStopped { get; init; } = static () => false;

    /// <summary>Its client at present.</summary>
    public Func<Requester> Who { get; init; } = static () => default;

    /// <summary>The batch's place in the coordinators' lock queue. Give it up before waiting for the client.</summary>
    public IDisposable? Place { get; init; }

    /// <summary>Charges the client's rate limit, if the count is positive.</summary>
    public Action<int>? SpendRequests { get; init; }

    /// <summary>A client may leave without waiting for its writes. An EXEC that only watches may have something to publish.</summary>
    public bool Wants(KeyBatch batch) =>
        !Aborted.IsCancellationRequested && !(Replies.IsBroken && batch.Commands is not [] && batch.OnlyReads);
}

/// <summary>The node's limits of client requests, and whether its store has a disk.</summary>
internal sealed record NodeLimits(
    int MaxKeyBytes, int MaxValueBytes, int MaxRequests, long MaxBytesInFlight, TimeSpan RequestTimeout, bool IsDurable);

/// <summary>The way of all connections to the node's coordinator. Redis clients expect to wait under load, not to be refused.</summary>
internal sealed partial class KeyStore(
    ICommandRunner commands, ITransactionRunner transactions, Databases databases, HotKeys hot, Outages outages, NodeLimits limits,
    AdmissionControl admission, RedisOptions options, TimeProvider time, ILogger<KeyStore> logger) : IDisposable
{
    /// <summary>More than one pipeline can have waiting. The limit rises for a lone one only if that keeps its depth.</summary>
    private const int LongQueue = 256;

    private static readonly CommandResult Closed = new(new RequestError(KvErrorCode.Overloaded, "The connection is closed.").NotDone());

    private static readonly CommandResult Failed = new(
        new(KvErrorCode.QuorumNotMet, "The call to the store failed; the node's log says why.") { Outcome = FailureOutcome.Unknown });

    private static readonly Backoff Retry = Backoff.FromMilliseconds(5);

    private readonly StoreRoom _room = new(limits, time);
    private readonly CancellationTokenSource _stopped = new();

    public int MaxValueBytes => limits.MaxValueBytes;

    /// <summary>Runs a batch at the proposer of its first key.</summary>
    public async ValueTask<CommandResult> RunAsync(KeyBatch batch, long arrivedAt, StoreCaller caller)
    {
        var key = batch.KeysAndWatched()[0];
        var stored = KeyOf(key);
        Ticket? ticket = null;
        try
        {
            if (outages.Since(arrivedAt, stored) is { } known) return known;
            if (await databases.EnsureAsync(key.Database, _stopped.Token) is { } missing)
                return outages.Note(stored, new(missing.NotDone()));
            for (var i = 0; hot.IsCounting && i < batch.Commands.Length; i++) hot.Note(stored);
            var sent = CommandBatch.Of(Array.ConvertAll(batch.Commands, static each => each.Words), batch.IsResp3, batch.StampOf(key));
            var (needed, pause) = (sent.Bytes(), TimeSpan.Zero);
            ticket = Arrive(batch, stored, needed, caller);
            if (!ticket.IsAdmitted) await ticket.WaitAsync(caller.Aborted);
            for (var reserved = Math.Max(needed, _room.NeedOf(stored)); needed <= _room.MaxBytes;)
            {
                using var lease = await _room.ReserveAsync(reserved, caller);
                if (!lease.IsAcquired || !caller.Wants(batch)) return Closed;
                if (outages.Since(arrivedAt, stored) is { } shared) return shared;
                var bounded = sent with { MaxBytes = _room.AllowanceOf(reserved), IsTransaction = batch.IsTransaction };
                var result = await commands.RunAsync(stored, bounded, CancellationToken.None).AsTask().WaitAsync(_stopped.Token);
                if (result is { Error: null, Replies.Items: not null }) ticket.Charge(result.Replies.Bytes());
                var isRefused = IsOverloaded(result.Error);
                if (result.NeededBytes is { } need) (needed, reserved) = (need, _room.NoteNeed(stored, need));
                else if (isRefused && (pause = Retry.After(pause)) <= limits.RequestTimeout / 2) await Task.Delay(pause, time);
                else return outages.Note(stored, result);
            }

            return new(NoRoom());
        }
        catch (Exception exception)
        {
            return ResultOf(exception, caller);
        }
        finally
        {
            Leave(ticket, batch, stored);
        }
    }

    /// <summary>Ends all waiting.</summary>
    public void Dispose()
    {
        _stopped.Cancel();
        _room.Dispose();
    }

    private static bool IsOverloaded(RequestError? error) => error is { Code: KvErrorCode.Overloaded, Outcome: FailureOutcome.NotDone };

    private static void Leave(Ticket? ticket, KeyBatch batch, ObjectKey key)
    {
        if (ticket?.End() == true) ticket.RecordSlow(batch.Commands is [var first, ..] ? first.Spec.Name.ToUpperInvariant() : "WATCH", key);
    }

    /// <summary>A script that has needed more steps counts as more keys. Commands for one key share most of their work.</summary>
    private Ticket Arrive(KeyBatch batch, ObjectKey key, long bytes, StoreCaller caller)
    {
        var effort = batch.FirstScript?.Effort switch { ScriptEffort.Medium => 16, ScriptEffort.Large => 128, _ => 0 };
        var ticket = admission.Arrive(caller.Who(), key.Bucket, bytes, batch.Keys.Length + effort + (batch.Commands.Length / 8));
        ticket.Requests = Math.Max(1, batch.Commands.Length);
        caller.IsHeldBack.Value = !ticket.IsAdmitted && admission.Waiting >= LongQueue;
        return ticket;
    }

    private RequestError NoRoom() => new RequestError(
        KvErrorCode.InvalidArgument,
        $"the command or its reply exceeds {_room.MaxBytes} bytes (4 times Kv:Coordination:MaxRequestBytesInFlight)").NotDone();

    private CommandResult ResultOf(Exception exception, StoreCaller caller)
    {
        if (exception is OperationCanceledException cancelled && caller.Aborted == cancelled.CancellationToken) return Closed;
        if (!_stopped.IsCancellationRequested) logger.CommandFailed(exception);
        return Failed;
    }
}
