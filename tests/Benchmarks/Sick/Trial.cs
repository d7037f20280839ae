namespace OrleansKv.Benchmarks.Sick;

/// <summary>One ailment under load, from its start to the check of the data.</summary>
/// <param name="Rate">Requests a second of each kind.</param>
/// <param name="Counted">How long latencies are counted.</param>
/// <param name="LoadsSick">Whether the load goes to the sick server, and not to the others.</param>
internal sealed record TrialPlan(Ailment Ailment, int Rate, TimeSpan Counted, bool LoadsSick);

/// <summary>Runs a plan, and holds what was seen. Times count from when the trouble began.</summary>
internal sealed class Trial(Hosts hosts, TrialPlan plan)
{
    /// <summary>The time that a store has to notice the trouble.</summary>
    public static readonly TimeSpan Onset = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(2), HandbackPatience = TimeSpan.FromSeconds(180);

    // A look makes all nodes work, so there are few while latencies count, and as many in each row.
    private static readonly TimeSpan EarlyLook = TimeSpan.FromMilliseconds(250), LateLook = TimeSpan.FromSeconds(2);

    private Sample[] _samples = [];

    public TrialPlan Plan => plan;

    public Host Sick { get; private set; } = null!;

    /// <summary>When a healthy node first showed a cause.</summary>
    public TimeSpan? NamedAfter { get; private set; }

    public TimeSpan? HandedOverAfter { get; private set; }

    /// <summary>From the end of the trouble until the node had its roles back. Infinite if it did not get them.</summary>
    public double? HandbackSeconds { get; private set; }

    public List<string> Causes { get; } = [];

    /// <summary>The nodes that were called sick although they were no worse than the others.</summary>
    public SortedSet<string> FalseAlarms { get; } = [];

    public Damage? Damage { get; private set; }

    public int DelayedCalls { get; private set; }

    public int UncachedReads { get; private set; }

    public IEnumerable<Sample> Before => _samples.Where(static sample => sample.Ended < TimeSpan.Zero);

    /// <summary>With the requests that were under way when the trouble began.</summary>
    public IEnumerable<Sample> Early => _samples.Where(static sample => sample.Ended >= TimeSpan.Zero && sample.Due < Onset);

    public IEnumerable<Sample> Counted => _samples.Where(sample => sample.Due >= Onset && sample.Due < Onset + plan.Counted);

    public IEnumerable<Sample> Recovery => _samples.Where(sample => sample.Due >= Onset + plan.Counted);

    public async Task RunAsync(CancellationToken token)
    {
        Sick = await hosts.ChooseAsync(token);
        Host[] healthy = [.. hosts.All.Except([Sick])];
        var doors = plan.LoadsSick && plan.Ailment != Ailment.Dead ? [Sick] : healthy;
        await using var load = new ScheduledLoad(hosts.Kinds, doors, plan.Rate, token);
        await Task.Delay(Settling / 2, token);

        var before = DiskCalls();
        var began = load.Now;
        var heal = plan.Ailment.Begin(hosts, Sick);
        try
        {
            // The trouble outlasts the counted time, or its end would cut the last latencies short.
            var end = Task.Delay(Onset + plan.Counted + (Settling / 2), token);
            while (!end.IsCompleted)
            {
                Note(await hosts.AskAsync(healthy[0], token), load.Now - began);
                await Task.WhenAny(end, Task.Delay(load.Now - began < Onset ? EarlyLook : LateLook, token));
            }

            await end;
        }
        finally
        {
            await heal(token);
        }

        (DelayedCalls, UncachedReads) = (DiskCalls().Delayed - before.Delayed, DiskCalls().Uncached - before.Uncached);
        if (Causes.Count + FalseAlarms.Count > 0) HandbackSeconds = await AwaitHandbackAsync(load, healthy[0], token);
        await Task.Delay(Settling, token);
        _samples = [.. (await load.EndAsync()).Select(sample => sample with { Due = sample.Due - began, Ended = sample.Ended - began })];
        Damage = await hosts.CheckAsync(token);

        (int Delayed, int Uncached) DiskCalls() => Sick.Disk is { } disk ? (disk.DelayedCalls, disk.UncachedReads) : default;
    }

    private async Task<double> AwaitHandbackAsync(ScheduledLoad load, Host asked, CancellationToken token)
    {
        for (var healed = load.Now; load.Now - healed < HandbackPatience; await Task.Delay(Settling / 2, token))
        {
            var conditions = await hosts.AskAsync(asked, token);
            NoteFalseAlarms(conditions);
            if (conditions.Length == 0) return (load.Now - healed).TotalSeconds;
        }

        return double.PositiveInfinity;
    }

    private void Note(NodeCondition[] conditions, TimeSpan time)
    {
        NoteFalseAlarms(conditions);
        if (Array.Find(conditions, condition => condition.Node == Sick.Name) is not { } sick) return;
        if (sick.HandedOver) HandedOverAfter ??= time;
        if (sick.Cause is null || Causes.Contains(sick.Cause)) return;
        NamedAfter ??= time;
        Causes.Add(sick.Cause);
    }

    private void NoteFalseAlarms(NodeCondition[] conditions) => FalseAlarms.UnionWith(
        conditions.Select(static condition => condition.Node).Where(node => plan.Ailment.IsControl || node != Sick.Name));
}
