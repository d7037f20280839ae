using OrleansKv.Semantics;
using OrleansKv.Simulation.Engine;

namespace OrleansKv.Simulation.Tests.Engine;

/// <summary>What the engine has beside Orleans' API: a network that loses messages.</summary>
public sealed class FaultTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    [Theory]
    [InlineData(MessageKind.Request, false)]
    [InlineData(MessageKind.Response, true)]
    public async Task A_call_whose_request_or_response_is_lost_times_out_and_ran_or_not(MessageKind lost, bool ran)
    {
        var key = $"lost {lost}@Silo_1";
        var silos = new TestSilos(new SimulatedClusterOptions { Network = new LosingNetwork(lost) });
        await silos.InitializeAsync();
        Probe.Of(key).Gate.SetResult();

        await Assert.ThrowsAsync<TimeoutException>(() => silos.At(0).GetGrain<IPlainGrain>(key).WaitForASecondAsync().WaitAsync(Limit));
        Assert.Equal(ran, Probe.Of(key).Entered.Task.IsCompleted);
        await silos.DisposeAsync();
    }

    private sealed class LosingNetwork(MessageKind lost) : INetwork
    {
        public TimeSpan? Route(string source, string target, MessageKind kind) => kind == lost ? null : TimeSpan.Zero;
    }
}
