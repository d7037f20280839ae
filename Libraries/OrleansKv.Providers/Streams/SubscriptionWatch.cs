using System.Diagnostics;
using Orleans.Streaming.Diagnostics;

namespace OrleansKv.Providers.Streams;

/// <summary>
/// Tells of each subscription that this silo has stored. A queue's agent learns of a stream only from the queue, so a consumer that
/// rewinds a quiet stream would otherwise wait for its next event.
/// </summary>
internal sealed class SubscriptionWatch : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>, IDisposable
{
    private readonly string _provider;
    private readonly SiloAddress _silo;
    private readonly Action<StreamId> _onSubscribed;
    private readonly IDisposable _listeners;
    private IDisposable? _events;

    public SubscriptionWatch(string provider, SiloAddress silo, Action<StreamId> onSubscribed)
    {
        (_provider, _silo, _onSubscribed) = (provider, silo, onSubscribed);
        _listeners = DiagnosticListener.AllListeners.Subscribe(this);
    }

    /// <summary>Only one kind of event is turned on. With all of them, Orleans would make one for each delivery.</summary>
    public void OnNext(DiagnosticListener value)
    {
        if (value.Name == StreamingEvents.ListenerName)
            _events = value.Subscribe(this, static name => name == nameof(StreamingEvents.SubscriptionRegistered));
    }

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value.Value is StreamingEvents.SubscriptionRegistered each
            && each.StreamProvider == _provider && _silo.Equals(each.SiloAddress))
            _onSubscribed(each.StreamId);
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
