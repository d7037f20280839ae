using OrleansKv.Simulation.Scenarios;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Sickness;

/// <summary>A trouble of the patient or of the whole cluster. It lasts until the task that it is given has ended.</summary>
internal delegate Task Trouble(Ward ward, Task until);

/// <summary>The steps of scenarios about health: steady clients, one patient, and the expectations that go with a trouble.</summary>
internal sealed class Ward
{
    /// <summary>From so many seconds into a trouble on, it may cost clients no more than a death.</summary>
    private const double Onset = 5;

    /// <summary>Nodes are judged leniently for 20 seconds after their start.</summary>
    private const double WarmUp = 21;

    /// <summary>Seconds in which each kind gets about 200 requests at the healthy nodes, so that its p99 is not its slowest.</summary>
    private const double Sample = 40;

    /// <summary>A recovered node must have been well for 20 seconds, and take no more than 10 longer to notice and to return.</summary>
    private const double ReturnAfter = 20, ReturnSlack = 10;

    private readonly Conditions _conditions;

    public Ward(Stage stage)
    {
        Stage = stage;
        Patient = stage.A;
        Clients = new(stage, Patient);
        _conditions = new(World);
    }

    public Stage Stage { get; }

    public SimulatedWorld World => Stage.World;

    /// <summary>The first home replica of at least one range.</summary>
    public SimulatedNode Patient { get; }

    public SteadyClients Clients { get; }

    public IEnumerable<SimulatedNode> Others => World.Nodes.Where(node => node != Patient);

    /// <summary>The patient falls ill, recovers, relapses and recovers. Then it is killed, for the latencies to compare with.</summary>
    /// <param name="trouble">Its ailment.</param>
    /// <param name="causes">What it may be named for. <see cref="Ailment.None"/> is a drain, which ends at once and has no relapse.</param>
    /// <param name="servesWell">Whether the requests at the patient must be fast too.</param>
    /// <param name="seconds">How long it is ill at first.</param>
    public async Task TreatAsync(Trouble trouble, Ailment[] causes, bool servesWell, double seconds = Onset + Sample)
    {
        (TimeSpan, TimeSpan) ill = default;
        // A fallback stands in for a dead node only. With unequal disks that would hide the slowest one from the baseline alone.
        foreach (var node in World.Nodes) node.Disk.SyncTime = TimeSpan.FromMilliseconds(1);
        await RunAsync(async () =>
        {
            ill = (World.Now + TimeSpan.FromSeconds(Onset), World.Now + TimeSpan.FromSeconds(seconds));
            await trouble(this, ExpectNamedAsync(causes, seconds));
            var isDrain = causes is [Ailment.None];
            await ExpectReturnAsync(isDrain ? 0 : ReturnAfter);
            if (isDrain) return;
            await trouble(this, ExpectNamedAsync(causes, 2 * Onset));
            await ExpectReturnAsync(2 * ReturnAfter);
        });
        ExpectNoHandover(Others);

        Patient.Kill();
        Clients.IsStrict = false;
        var dead = (World.Now + TimeSpan.FromSeconds(Onset), World.Now + TimeSpan.FromSeconds(Onset + Sample));
        await Clients.RunDuringAsync(Stage.PassAsync(Onset + Sample));
        var usual = Clients.Latencies.Tails(node => node != Patient.Name, dead);
        ExpectFast("the healthy nodes", Clients.Latencies.Tails(node => node != Patient.Name, ill), usual);
        if (servesWell) ExpectFast(Patient.Name, Clients.Latencies.Tails(node => node == Patient.Name, ill), usual);
    }

    /// <summary>A trouble for which nobody may be called sick, neither while it lasts nor as it ends.</summary>
    public async Task EndureAsync(Trouble trouble, double seconds)
    {
        await RunAsync(async () =>
        {
            await trouble(this, Stage.PassAsync(seconds));
            await Stage.PassAsync(2 * Onset);
            await ExpectRolesAsync(hasThem: true);
        });
        ExpectNoHandover(World.Nodes);
    }

    private async Task RunAsync(Func<Task> steps)
    {
        World.Network.Jitter = TimeSpan.FromMilliseconds(0.2);
        await Clients.CreateAsync();
        var run = AfterWarmUpAsync();
        await Task.WhenAll(_conditions.WatchAsync(() => run.IsCompleted), Clients.RunDuringAsync(run));
        await Clients.VerifyAsync();

        async Task AfterWarmUpAsync()
        {
            await PassCalmlyAsync(WarmUp);
            World.Trace.Add(World.Now, "trouble", Patient.Name);
            await steps();
        }
    }

    private async Task PassCalmlyAsync(double seconds)
    {
        Clients.IsCalm = true;
        await Stage.PassAsync(seconds);
        Clients.IsCalm = false;
    }

    /// <summary>From the onset on, all other nodes know the cause without a break.</summary>
    private async Task ExpectNamedAsync(Ailment[] causes, double seconds)
    {
        var (began, end) = (World.Now, Stage.PassAsync(seconds));
        await Stage.PassAsync(Onset);
        await ExpectRolesAsync(hasThem: false);
        while (!end.IsCompleted)
        {
            if (Others.FirstOrDefault(node => Conditions.Of(Patient, node) is not { } seen || !causes.Contains(seen.Cause)) is { } unaware)
            {
                Stage.Expect(false, $"after {(World.Now - began).TotalSeconds:0.0} s, {unaware.Name} has {Patient.Name} as "
                    + $"{Conditions.Of(Patient, unaware)?.ToString() ?? "well"}, not as {string.Join(" or ", causes)}");
                await end;
            }

            await Task.WhenAny(end, Stage.PassAsync(0.1));
        }
    }

    private async Task ExpectReturnAsync(double seconds)
    {
        var began = World.Now;
        if (seconds > 0)
        {
            await Stage.PassAsync(2);
            await PassCalmlyAsync(seconds - 4);
        }

        await Stage.UntilAsync(() => Waited() > seconds + ReturnSlack || World.Nodes.All(node => Conditions.Of(Patient, node) is null));
        Stage.Expect(
            Waited() >= seconds - 1 && Waited() <= seconds + ReturnSlack,
            $"{Patient.Name} should return {seconds} to {seconds + ReturnSlack} s after its recovery; the wait ended at {Waited():0.0} s");
        await Stage.PassAsync(2);
        await ExpectRolesAsync(hasThem: true);

        double Waited() => (World.Now - began).TotalSeconds;
    }

    /// <summary>Goes by the dot of a new version, not by what the nodes say.</summary>
    private async Task ExpectRolesAsync(bool hasThem)
    {
        var minter = await Clients.FindMinterAsync(Clients.KeyAt(Patient));
        Stage.Expect((minter == Patient.Name) == hasThem, $"{minter} has minted a key whose first home replica is {Patient.Name}");
    }

    private void ExpectNoHandover(IEnumerable<SimulatedNode> nodes)
    {
        foreach (var (at, node, condition) in _conditions.Handovers.Where(each => nodes.Contains(World.Node(each.Node))))
            Stage.Expect(false, $"{node} was called sick at {Instants.Format(at)}: {condition}");
    }

    private void ExpectFast(string where, SortedDictionary<string, double> tails, SortedDictionary<string, double> usual)
    {
        List<string> slow = [];
        foreach (var (kind, limit) in usual)
        {
            var figures = $"{kind} {tails[kind]:0.0} ms against {limit:0.0}";
            World.Trace.Add(World.Now, "p99", where, figures);
            if (tails[kind] > 2 * limit) slow.Add(figures);
        }

        Stage.Expect(slow.Count == 0, $"p99 at {where} is over twice that with {Patient.Name} dead: {string.Join("; ", slow)}");
    }
}
