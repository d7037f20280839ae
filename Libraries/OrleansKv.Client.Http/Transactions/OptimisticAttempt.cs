using OrleansKv.Client.Json;
using OrleansKv.Client.Transport;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Transactions;

/// <summary>
/// The reads and the buffered writes of one run of a callback. Each request checks all earlier reads. So all that the callback has seen
/// was true at the moment of the latest request.
/// </summary>
/// <param name="client">Sends the requests.</param>
/// <param name="turn">The call's place among those of its client.</param>
/// <param name="expected">What the previous run read. It is read in one request, or a reader of many busy keys would starve.</param>
/// <param name="cancellationToken">The caller's.</param>
internal sealed class OptimisticAttempt(KvClientBase client, KeyQueues.Turn turn, ObjectKey[] expected, CancellationToken cancellationToken)
{
    private readonly Lock _lock = new();
    private readonly HashSet<ObjectKey> _keys = [], _asked = [], _ahead = [.. expected];
    private readonly Dictionary<ObjectKey, StepResult> _seen = [];
    private readonly Dictionary<ObjectKey, TransactionStep> _writes = [];

    /// <summary>What the latest request read. A key in it is checked only once the callback has seen it.</summary>
    private Dictionary<ObjectKey, StepResult> _latest = [];

    /// <summary>The last read in line. It passes an outage on to those that wait for it, so that their time-outs do not add up.</summary>
    private Task<KvException?>? _reading;
    private volatile bool _hasConflict;
    private bool _hasEnded;

    /// <summary>A key has changed since it was read, and this run has certainly written nothing.</summary>
    public bool HasConflict => _hasConflict;

    /// <summary>The keys that it has both read and written.</summary>
    public ObjectKey[] Updated
    {
        get
        {
            lock (_lock) return [.. _writes.Keys.Where(_seen.ContainsKey)];
        }
    }

    public async Task<KvListedValue?[]> ReadAsync(ObjectKey[] keys)
    {
        var done = new TaskCompletionSource<KvException?>(TaskCreationOptions.RunContinuationsAsynchronously);
        TransactionStep?[] writes;
        ObjectKey[] needed;
        Task<KvException?>? previous;
        lock (_lock)
        {
            Admit(keys);
            writes = Array.ConvertAll(keys, _writes.GetValueOrDefault);
            needed = [.. keys.Where((_, i) => writes[i] is null or { Action: StepAction.Increment })];
            _asked.UnionWith(needed);
            _ahead.UnionWith(needed);
            // Requests side by side could not check each other. The reads that wait share the next one.
            (previous, _reading) = (_reading is { IsCompleted: false } ? _reading : null, done.Task);
        }

        try
        {
            if (previous is not null && await previous is { } outage) throw outage;
            await turn.BeforeReadAsync(needed, cancellationToken);
            await FetchAsync(needed);
            lock (_lock)
            {
                ThrowIfOver();
                foreach (var key in needed)
                    if (!_seen.ContainsKey(key)) _seen[key] = _latest[key];
                return [.. keys.Select((key, i) => BufferedWrites.Apply(writes[i], _seen.GetValueOrDefault(key)?.Value))];
            }
        }
        catch (KvException failure) when (failure.IsTransient || !failure.IsCertainlyUndone)
        {
            done.SetResult(failure.IsTransient ? failure : null);
            throw failure.Restate($"The transaction was not done, because a read failed with {failure.Code}.", isUndone: true);
        }
        finally
        {
            done.TrySetResult(null);
        }
    }

    public void Write(TransactionStep write)
    {
        lock (_lock)
        {
            Admit([write.Key]);
            _writes[write.Key] = BufferedWrites.Combine(_writes.GetValueOrDefault(write.Key), write);
        }
    }

    public async Task CommitAsync()
    {
        TransactionStep[] steps;
        lock (_lock) steps = [.. _writes.Values.Where(static write => write.ReplacesExpiry)];
        var sums = steps is [] ? [] : await ReadAsync(Array.ConvertAll(steps, static step => step.Key));
        foreach (var (step, sum) in steps.Zip(sums))
            Write(new(StepAction.Put, step.Key) { Value = [.. sum!.Bytes.Span], ContentType = sum.ContentType, Ttl = step.Ttl });
        lock (_lock)
        {
            ThrowIfOver();
            _hasEnded = true;
            if (_writes.Count == 0) return;
            steps = [.. _writes.Values.Select(IfUnchanged), .. _seen.Keys.Except(_writes.Keys).Select(CheckOf)];
        }

        if (steps.Sum(static step => (long)step.Value.Length) is > TransactionStep.MaxBytes and var bytes)
            throw new KvException(KvCodes.ValueTooLarge, $"The transaction writes {bytes} bytes; the limit is {TransactionStep.MaxBytes}.");
        try
        {
            await client.SendAsync(steps, null, cancellationToken);
        }
        catch (KvException failure) when (failure.IsFinalRefusal)
        {
            _hasConflict = true;
            throw;
        }
    }

    /// <summary>Refuses all further use. Returns the keys that the callback wanted to read.</summary>
    public ObjectKey[] End()
    {
        lock (_lock)
        {
            _hasEnded = true;
            return [.. _asked];
        }
    }

    private static KvException Conflict() =>
        new(KvCodes.PreconditionFailed, "A key that the transaction read has changed. It will run again.") { IsCertainlyUndone = true };

    private async Task FetchAsync(ObjectKey[] needed)
    {
        ObjectKey[] own, all;
        TransactionStep[] steps;
        lock (_lock)
        {
            ThrowIfOver();
            own = [.. needed.Except(_seen.Keys)];
            if (own.All(_latest.ContainsKey)) return;
            all = [.. own.Concat(_ahead).Except(_seen.Keys).Take(TransactionStep.MaxCount - _seen.Count)];
            steps = [.. all.Select(static key => new TransactionStep(StepAction.Get, key)), .. _seen.Keys.Select(CheckOf)];
            _ahead.Clear();
        }

        try
        {
            _latest = all.Zip(await client.SendAsync(steps, null, cancellationToken)).ToDictionary();
        }
        catch (KvException failure) when (failure.Code == KvCodes.PreconditionFailed)
        {
            // A read that nobody awaited must not repeat a callback whose commit is under way.
            lock (_lock)
                if (!_hasEnded) _hasConflict = true;
            throw Conflict();
        }
        catch (KvException failure) when (!failure.IsTransient && all.Length > own.Length)
        {
            // The keys that were read ahead may be the reason, for example by their size.
            await FetchAsync(needed);
        }
    }

    private TransactionStep CheckOf(ObjectKey key) => IfUnchanged(new(StepAction.Check, key));

    private TransactionStep IfUnchanged(TransactionStep step) => !_seen.TryGetValue(step.Key, out var read) ? step
        : read.Revision is { } revision ? step with { Condition = KvCondition.HasRevision(revision) }
        : step with { Condition = KvCondition.Absent, Action = step.Action == StepAction.Delete ? StepAction.Check : step.Action };

    private void Admit(ObjectKey[] keys)
    {
        ThrowIfOver();
        if (_keys.Count + keys.Distinct().Count(key => !_keys.Contains(key)) > TransactionStep.MaxCount)
            throw KvErrors.Invalid($"A transaction can use at most {TransactionStep.MaxCount} keys.");
        _keys.UnionWith(keys);
    }

    private void ThrowIfOver()
    {
        if (_hasEnded) throw new InvalidOperationException("The transaction has ended. Use it only in its callback, and await its reads.");
        if (_hasConflict) throw Conflict();
    }
}
