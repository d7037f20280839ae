namespace OrleansKv.Primitives.Versioning;

/// <summary>A counter that lasts as long as the object, for stores that keep nothing. Safe for concurrent use.</summary>
/// <param name="actor">The actor; its epoch must be new whenever the counter is.</param>
/// <param name="highWaterMark">The last counter handed out before.</param>
internal sealed class InMemoryDotCounter(Actor actor, ulong highWaterMark = 0) : IDotCounter
{
    /// <summary>Far from the epoch of another counter, which is made from the time.</summary>
    private const ulong EpochStep = 1UL << 40;

    private readonly Lock _lock = new();
    private Dot _last = new(actor, highWaterMark);

    /// <inheritdoc/>
    public Actor Actor => Last.Actor;

    /// <inheritdoc/>
    public ulong HighWaterMark => Last.Counter;

    private Dot Last
    {
        get
        {
            lock (_lock) return _last;
        }
    }

    /// <inheritdoc/>
    public Dot Next()
    {
        lock (_lock) return _last = _last with { Counter = _last.Counter + 1 };
    }

    /// <inheritdoc/>
    public void Renew(Actor actor)
    {
        lock (_lock)
        {
            if (actor == _last.Actor) _last = new Dot(actor with { Epoch = actor.Epoch + EpochStep }, 0);
        }
    }
}
