namespace OrleansKv.Benchmarks.Sick;

/// <summary>A trouble of one server.</summary>
/// <param name="Begin">Brings it on the server, and returns what ends it.</param>
internal sealed record Ailment(string Name, string Meaning, Func<Hosts, Host, Func<CancellationToken, Task>> Begin)
{
    private static readonly TimeSpan WriteDelay = TimeSpan.FromMilliseconds(300), ReadDelay = TimeSpan.FromMilliseconds(100);

    public static readonly Ailment Healthy = new("healthy", "nothing", static (_, _) => Ending(static () => { })) { IsControl = true };

    public static readonly Ailment Dead = new("dead", "it is killed", static (hosts, host) =>
    {
        host.Server.Kill();
        return token => hosts.RestartAsync(host, token);
    });

    public static readonly Ailment SlowReads = new("slow-reads", "each disk read takes 100 ms", static (_, host) =>
        OnDisks([host], static disk => disk.DelayReads(ReadDelay)))
    { IsOfDisk = true };

    public static readonly Ailment[] All =
    [
        Healthy,
        new("all-slow", "each disk write of every node takes 300 ms", static (hosts, _) =>
            OnDisks(hosts.All, static disk => disk.DelayWrites(WriteDelay))) { IsOfDisk = true, IsControl = true },
        new("slow-writes", "each disk write takes 300 ms", static (_, host) =>
            OnDisks([host], static disk => disk.DelayWrites(WriteDelay))) { IsOfDisk = true },
        new("disk-hangs", "no write, sync or read of its disk returns", static (_, host) =>
            OnDisks([host], static disk => disk.Hang())) { IsOfDisk = true },
        SlowReads,
        new("stalls", "it stands still for 400 of each 500 ms", static (_, host) => Ending(new Stutter(host.Server.Id).Dispose)),
        new("loss", "10% of its packets are lost, each way", static (hosts, host) =>
        {
            hosts.Router.Lose(host.Machine, percent: 10);
            return Ending(hosts.Router.Heal);
        }),
        new("delay", "its round trips take 40 ms more", static (hosts, host) =>
        {
            hosts.Router.Delay([host], [.. hosts.All.Except([host])], TimeSpan.FromMilliseconds(40));
            return Ending(hosts.Router.EndDelay);
        }),
        // Last, because nodes get faster for minutes. A slow row to compare with would flatter all others.
        Dead,
    ];

    /// <summary>Such a fault cannot be applied to etcd: Go does not call the C library.</summary>
    public bool IsOfDisk { get; private init; }

    /// <summary>No node is worse than the others, so none may be called sick.</summary>
    public bool IsControl { get; private init; }

    private static Func<CancellationToken, Task> OnDisks(Host[] hosts, Action<SlowDisk> slow)
    {
        foreach (var host in hosts) slow(host.Disk!);
        return Ending(() => Array.ForEach(hosts, static host => host.Disk!.Heal()));
    }

    private static Func<CancellationToken, Task> Ending(Action end) => _ =>
    {
        end();
        return Task.CompletedTask;
    };
}
