using OrleansKv.Redis.Commands.Scripts;

namespace OrleansKv.Simulation.World;

/// <summary>A longer script takes virtual time, in which its proposer may lose its term.</summary>
internal sealed class SimulatedScriptThreads : ScriptThreads
{
    private readonly TimeProvider _time;

    public SimulatedScriptThreads(TimeProvider time) : base(time) => _time = time;

    protected override async Task<T> StartAsync<T>(ScriptEffort effort, Func<T> work)
    {
        var result = work();
        await Task.Delay(TimeSpan.FromMilliseconds(20), _time);
        return result;
    }
}
