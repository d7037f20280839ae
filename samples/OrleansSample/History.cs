using Orleans.EventSourcing;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace OrleansKv.Samples.Silos;

internal interface IHistory : IGrainWithStringKey
{
    Task<Visit[]> LastTenAsync();
}

[GenerateSerializer]
internal sealed record Visit(int Number, DateTimeOffset At);

[GenerateSerializer]
internal sealed class HistoryState
{
    [Id(0)] public int LastNumber { get; set; }
}

/// <summary>Gets a page's visits from its stream, and keeps them as the events of a journal.</summary>
[ImplicitStreamSubscription(Streams)]
internal sealed class History : JournaledGrain<HistoryState, Visit>, IHistory, IStreamSubscriptionObserver
{
    public const string Provider = "events", Streams = "visits";

    public async Task<Visit[]> LastTenAsync() => [.. await RetrieveConfirmedEvents(Math.Max(0, Version - 10), Version)];

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<Visit>().ResumeAsync(OnVisitAsync);

    protected override void TransitionState(HistoryState state, Visit @event) => state.LastNumber = @event.Number;

    private Task OnVisitAsync(Visit visit, StreamSequenceToken? token)
    {
        // After a crash an event may come again.
        if (visit.Number > State.LastNumber) RaiseEvent(visit);
        return ConfirmEvents();
    }
}
