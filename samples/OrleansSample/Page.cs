using Orleans.Streams;

namespace OrleansKv.Samples.Silos;

internal interface IPage : IGrainWithStringKey
{
    Task<PageState> VisitAsync();

    Task<PageState> ReadAsync();
}

[GenerateSerializer]
internal sealed class PageState
{
    [Id(0)] public int Visits { get; set; }

    [Id(1)] public int Ticks { get; set; }

    /// <summary>The silo that wrote last.</summary>
    [Id(2)] public string? Silo { get; set; }
}

/// <summary>Counts its visits, and sends each to a stream. From the first one on, it also counts the ticks of a reminder.</summary>
internal sealed class Page([PersistentState("page")] IPersistentState<PageState> page, ILocalSiloDetails silo) : Grain, IPage, IRemindable
{
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(2);

    public async Task<PageState> VisitAsync()
    {
        if (page.State.Visits == 0) await this.RegisterOrUpdateReminder("tick", Period, Period);
        page.State.Visits++;
        await SaveAsync();
        var visits = this.GetStreamProvider(History.Provider).GetStream<Visit>(History.Streams, this.GetPrimaryKeyString());
        await visits.OnNextAsync(new Visit(page.State.Visits, DateTimeOffset.UtcNow));
        return page.State;
    }

    public Task<PageState> ReadAsync() => Task.FromResult(page.State);

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        page.State.Ticks++;
        return SaveAsync();
    }

    private Task SaveAsync()
    {
        page.State.Silo = $"{silo.SiloAddress.Endpoint}";
        return page.WriteStateAsync();
    }
}
