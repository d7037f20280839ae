namespace OrleansKv.Storage.Log;

/// <summary>
/// The store's epoch, and the high-water mark of its dot counters. No counter is ever more than one block above the mark in the log. So a
/// store that is opened again continues one block above that mark, and repeats no dot, not even one that was handed out and never written.
/// If the log falls further behind than that, a new epoch begins.
/// </summary>
internal sealed class DotEpochs
{
    /// <summary>How far counters may be ahead of the mark in the log.</summary>
    internal const ulong Block = 1 << 16;

    private readonly Lock _lock = new();
    private readonly TimeProvider _time;
    private readonly Random _random;

    /// <summary>Damage in segments that still exist.</summary>
    private readonly List<DamagedExtent> _damage;

    /// <summary>How many entries at the start of <see cref="_damage"/> are in the log.</summary>
    private int _toldDamage;
    private RemovedSegments _removed;
    private Actor _actor;

    /// <summary>The value from which each counter continues.</summary>
    private ulong _start;

    /// <summary>The mark that the log has, and the one that the next batch brings.</summary>
    private ulong _durable;
    private ulong _mark;

    /// <summary>Counts the changes that must be logged. <see cref="_written"/> is the count that the log has.</summary>
    private long _changes = 1;
    private long _written;

    /// <summary>Continues an epoch above its highest mark in the log. Without a mark, it begins the next epoch.</summary>
    internal DotEpochs(string node, ulong previous, ulong? mark, TimeProvider time, Random random, RecoveredLog? log = null)
    {
        (_actor, _time, _damage, _removed) = (new Actor(node, previous), time, log?.Damage ?? [], log?.Removed ?? RemovedSegments.None);
        // A separate generator: other threads may be using the given one when an epoch is needed.
        _random = new Random(random.Next());
        if (mark is { } last)
        {
            (_start, _durable) = (checked(last + Block), last);
            _mark = _start;
        }
        else
        {
            Begin();
        }
    }

    /// <summary>The actor under which dots are minted now.</summary>
    internal Actor Actor { get { lock (_lock) return _actor; } }

    /// <summary>Damaged records that were found since the store was opened.</summary>
    internal long FoundDamage { get; private set; }

    /// <summary>The known damage, without torn writes, which nobody had acknowledged.</summary>
    internal IReadOnlyCollection<string> Losses
    {
        get
        {
            lock (_lock) return [.. _damage.Where(static extent => !extent.IsTorn).Select(static extent => $"{extent.Segment}:{extent.Start}-{extent.End}").Distinct()];
        }
    }

    /// <summary>A counter's next dot. Its last one may be of an earlier epoch.</summary>
    internal Dot Next(ref Dot last)
    {
        lock (_lock)
        {
            if (last.Actor != _actor) last = new Dot(_actor, _start);
            if (last.Counter >= _durable + Block)
            {
                Begin();
                last = new Dot(_actor, _start);
            }

            last = last with { Counter = last.Counter + 1 };
            if (last.Counter > _mark)
            {
                _mark = last.Counter + Block;
                _changes++;
            }

            Invariants.Assert(last.Counter <= _durable + Block, "No counter is more than one block above the mark in the log.");
            return last;
        }
    }

    /// <summary>See <see cref="IDotCounter.HighWaterMark"/>.</summary>
    internal ulong HighWaterMarkOf(ref Dot last)
    {
        lock (_lock) return last.Actor == _actor ? last.Counter : _start;
    }

    /// <summary>Begins a new epoch, unless that of <paramref name="old"/> is over already.</summary>
    internal void Renew(Actor old)
    {
        lock (_lock)
        {
            if (_actor == old) Begin();
        }
    }

    /// <summary>Begins a new epoch because of damage.</summary>
    internal void RenewBecauseOf(DamagedExtent damage)
    {
        lock (_lock)
        {
            _damage.Add(damage);
            FoundDamage++;
            Begin();
        }
    }

    /// <summary>Counts damage that has cost no record.</summary>
    internal void CountHarmless()
    {
        lock (_lock) FoundDamage++;
    }

    /// <summary>The damage and the torn writes that are known of a segment.</summary>
    internal List<DamagedExtent> DamageIn(int segment)
    {
        lock (_lock) return _damage.FindAll(extent => extent.Segment == segment);
    }

    /// <summary>Notes that a segment is to be removed. Nothing in it may matter once the records that replace it are durable.</summary>
    internal void Remove(int segment, int previousEnd)
    {
        lock (_lock)
        {
            if (_removed.Contains(segment)) return;
            _removed = _removed.With(segment, previousEnd);
            _changes++;
        }
    }

    /// <summary>Forgets the damage in a removed segment.</summary>
    internal void Forget(int segment)
    {
        lock (_lock)
        {
            _toldDamage -= _damage.Take(_toldDamage).Count(extent => extent.Segment == segment);
            _damage.RemoveAll(extent => extent.Segment == segment);
        }
    }

    /// <summary>What must be logged before the next writes; null if nothing. A new segment asks for all of it again.</summary>
    internal PendingControl? TakePending(bool all = false)
    {
        lock (_lock)
        {
            return all || _written < _changes
                ? new PendingControl(_changes, _actor, _mark, [.. _damage.Skip(all ? 0 : _toldDamage)], _removed)
                : null;
        }
    }

    /// <summary>Notes that the result of <see cref="TakePending"/> is durable.</summary>
    internal void Confirm(PendingControl pending)
    {
        lock (_lock)
        {
            if (pending.Actor == _actor) _durable = Math.Max(_durable, pending.Mark);
            _written = pending.Changes;
            if (pending.Damage is [.., var last]) _toldDamage = _damage.LastIndexOf(last) + 1;
        }
    }

    private void Begin()
    {
        _actor = _actor with { Epoch = StoreEpoch.Create(_time, _random, _actor.Epoch) };
        (_start, _durable, _mark) = (0, 0, 0);
        _changes++;
    }
}

/// <summary>The control records that must be logged before the next writes.</summary>
internal sealed record PendingControl(long Changes, Actor Actor, ulong Mark, DamagedExtent[] Damage, RemovedSegments Removed)
{
    internal List<PendingRecord> Encode() =>
    [
        new(RecordCodec.Epoch(Actor.Epoch, Mark)),
        new(RecordCodec.Removed(Removed.Intervals)),
        .. Damage.Select(static extent => new PendingRecord(RecordCodec.Damage(extent))),
    ];
}

/// <summary>The counter of one key range. A dot's epoch and mark are in the log no later than the first write that uses it.</summary>
internal sealed class LogDotCounter(DotEpochs epochs) : IDotCounter
{
    private Dot _last;

    public Actor Actor => epochs.Actor;

    public ulong HighWaterMark => epochs.HighWaterMarkOf(ref _last);

    public Dot Next() => epochs.Next(ref _last);

    public void Renew(Actor actor) => epochs.Renew(actor);
}
