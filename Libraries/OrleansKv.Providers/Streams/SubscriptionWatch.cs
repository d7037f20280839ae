using System.Diagnostics;
using static Orleans.Streaming.Diagnostics.StreamingEvents;

namespace OrleansKv.Providers.Streams;

/// <summary>
/// Tells what Orleans' interfaces do not. A queue's agent learns of a stream only from the queue, so a consumer that rewinds a quiet stream
/// would wait for its next event. And a subscriber has no cursor during its handshake, so the checkpoint would pass its events.
/// </summary>
internal sealed class SubscriptionWatch : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>, IDisposable
{
    private readonly string _provider;
    private readonly SiloAddress _silo;
    private readonly Action<StreamId> _onSubscribed;
    private readonly Func<StreamId, QueueCache?> _findCache;
    private readonly IDisposable _listeners;
    private IDisposable? _events;

    public SubscriptionWatch(string provider, SiloAddress silo, Action<StreamId> onSubscribed, Func<StreamId, QueueCache?> findCache)
    {
        (_provider, _silo, _onSubscribed, _findCache) = (provider, silo, onSubscribed, findCache);
        _listeners = DiagnosticListener.AllListeners.Subscribe(this);
    }

    /// <summary>Only these events are turned on. With all of them, Orleans would make one for each delivery.</summary>
    public void OnNext(DiagnosticListener value)
    {
        if (value.Name != ListenerName) return;
        _events = value.Subscribe(this, static name =>
            name is nameof(SubscriptionRegistered) or nameof(SubscriptionAdded) or nameof(SubscriptionAttached)
                or nameof(SubscriptionRemoved));
    }

    /// <summary>All but a registration come in a turn of the queue's agent.</summary>
    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value.Value is not StreamingEvent any || any.StreamProvider != _provider || !_silo.Equals(any.SiloAddress)) return;
        switch (any)
        {
            case SubscriptionRegistered each: _onSubscribed(each.StreamId); break;
            case SubscriptionAdded each: _findCache(each.StreamId)?.BeginHandshake(each.StreamId, each.SubscriptionId); break;
            case SubscriptionAttached each: _findCache(each.StreamId)?.EndHandshake(each.StreamId, each.SubscriptionId); break;
            case SubscriptionRemoved each: _findCache(each.StreamId)?.EndHandshake(each.StreamId, each.SubscriptionId); break;
        }
    }

    public void OnCompleted()
    {
    }

    public void OnError(Exception error)
    {
    }

    public void Dispose()
    {
        _listeners.Dispose();
        _events?.Dispose();
    }
}
