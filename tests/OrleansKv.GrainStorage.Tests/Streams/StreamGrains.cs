using Orleans.Streams;
using Orleans.Streams.Core;
using OrleansKv.GrainStorage.Applications;

namespace OrleansKv.GrainStorage.Streams;

public interface IListener : IGrainWithStringKey
{
    /// <summary>Subscribes to the stream of its key among those without implicit subscribers.</summary>
    Task SubscribeAsync(StreamSequenceToken? from = null);

    Task RewindAsync(StreamSequenceToken from);

    Task SendAsync(int number);
}

[ImplicitStreamSubscription(Implicit)]
public sealed class Listener(Observations seen) : Grain, IListener, IStreamSubscriptionObserver
{
    public const string Provider = "events", Implicit = "implicit", Explicit = "explicit";

    private StreamSubscriptionHandle<int>? _handle;

    private Recorder Recorder => new(seen, this.GetPrimaryKeyString());

    private IAsyncStream<int> Stream => this.GetStreamProvider(Provider).GetStream<int>(Explicit, this.GetPrimaryKeyString());

    public async Task SubscribeAsync(StreamSequenceToken? from) => _handle = await Stream.SubscribeAsync(Recorder, from);

    public async Task RewindAsync(StreamSequenceToken from) => _handle = await _handle!.ResumeAsync(Recorder, from);

    public Task SendAsync(int number) => Stream.OnNextAsync(number);

    public async Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        _handle = await handleFactory.Create<int>().ResumeAsync(Recorder);
}

/// <summary>Notes the events, tokens and errors that it gets, under a name.</summary>
public sealed class Recorder(Observations seen, string name) : IAsyncObserver<int>
{
    public async Task OnNextAsync(int item, StreamSequenceToken? token = null)
    {
        await seen.BeforeEvent(item);
        if (RequestContext.Get("tenant") is { } tenant) seen.Add(name, tenant);
        seen.Add(name, token!);
        seen.Add(name, item);
    }

    public Task OnErrorAsync(Exception ex)
    {
        seen.Add(name, ex);
        return Task.CompletedTask;
    }
}
