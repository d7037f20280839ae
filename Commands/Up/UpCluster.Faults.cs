namespace OrleansKv.Commands.Up;

/// <summary>
/// Faults beside kills. Client requests enter through all nodes in turn, as a load balancer would spread them: it sends none to a node that is paused or cut off,
/// and sends to one that is back when that node itself sees a majority of the members again. That takes the place of its health check, and is as good as one that
/// notices at once.
/// </summary>
internal sealed partial class UpCluster
{
    /// <summary>Whether nodes can be paused, cut off and wiped.</summary>
    public bool HasFaults { get; }

    /// <summary>Freezes a node; false when it is not running, frozen already or unknown.</summary>
    public Task<bool> PauseAsync(string name) => ChangeAsync(name, static node => node is { IsRunning: true, IsPaused: false }, static async node =>
    {
        await ((ChildNode)node.Running!).PauseAsync();
        (node.IsPaused, node.IsEntry) = (true, false);
    });

    /// <summary>Lets a frozen node go on, and returns when client requests enter through it again; false when it is not frozen.</summary>
    public Task<bool> ResumeAsync(string name) => ChangeAsync(name, static node => node.IsPaused, async node =>
    {
        var faults = (ChildNode)node.Running!;
        await faults.ResumeAsync();
        node.IsPaused = false;
        // What has changed around it meanwhile it has not been told.
        await (node.IsCut ? faults.CutAsync() : faults.HealAsync());
        await OpenEntryAsync(node);
    });

    /// <summary>Lets nothing through between a node and the others, whether or not it runs; false when that is so already, or it is unknown.</summary>
    public Task<bool> CutAsync(string name) => ChangeAsync(name, static node => !node.IsCut, static async node =>
    {
        (node.IsCut, node.IsEntry) = (true, false);
        if (node is { IsPaused: false, Running: ChildNode faults }) await faults.CutAsync();
    });

    /// <summary>Mends the network around a node, and returns when client requests enter through it again; false when it is not cut off.</summary>
    public Task<bool> HealAsync(string name) => ChangeAsync(name, static node => node.IsCut, async node =>
    {
        node.IsCut = false;
        if (node is { IsPaused: false, Running: ChildNode faults }) await faults.HealAsync();
        await OpenEntryAsync(node);
    });

    /// <summary>Takes away what a node has on its disk; false when it is running or unknown, or when its store is not in a directory.</summary>
    public async Task<bool> WipeAsync(string name)
    {
        var isWiped = false;
        return await ChangeAsync(name, static node => !node.IsRunning, _ =>
        {
            isWiped = _store.TryWipe(name);
            return Task.CompletedTask;
        }) && isWiped;
    }

    private static async Task OpenEntryAsync(UpNode node)
    {
        if (node.IsPaused || node.IsCut || node.Running is not { } running) return;
        await Task.WhenAny(running.AwaitReadyAsync(), running.Ending);
        node.IsEntry = !running.Ending.IsCompleted;
    }

    /// <summary>A stop in order needs every node to take part.</summary>
    private async Task EndFaultsAsync()
    {
        foreach (var node in _nodes)
        {
            if (node is { IsPaused: true, Running: ChildNode paused }) await paused.ResumeAsync();
            if (node is { IsCut: true, Running: ChildNode cut }) await cut.HealAsync();
            (node.IsPaused, node.IsCut) = (false, false);
        }
    }
}
