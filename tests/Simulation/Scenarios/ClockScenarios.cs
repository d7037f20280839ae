using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.Linearizable;
using OrleansKv.Simulation.World;
using OrleansKv.Topology.Membership;
using static OrleansKv.Simulation.Scenarios.Stage;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>The clock of the key's proposer is wrong. No write may fail, and a lease must last.</summary>
internal static class ClockScenarios
{
    private static readonly TimeSpan Lease = TimeSpan.FromMinutes(20);

    public static async Task JumpsAsync(Stage stage)
    {
        await BeginAsync(stage);
        foreach (var error in WrongClock.Errors.Add(TimeSpan.Zero))
        {
            stage.A.Clock.Error = error;
            await ExpectNoHarmAsync(stage);
            await stage.PassAsync(2);
            await ExpectNoHarmAsync(stage);
        }
    }

    /// <summary>After a reboot only the other nodes know the time. In the second half one of them is dead.</summary>
    public static async Task RebootsAsync(Stage stage)
    {
        await BeginAsync(stage);
        foreach (var (index, error) in WrongClock.Errors.AddRange(WrongClock.Errors).Index())
        {
            if (index == WrongClock.Errors.Length) stage.C.Kill();
            await RebootAsync(stage.A, error);
            await stage.PassAsync(1);
            await ExpectNoHarmAsync(stage);
        }
    }

    /// <summary>The node starts while it is cut off. Requests reach it sooner than gossip does.</summary>
    public static async Task LonelyStartAsync(Stage stage)
    {
        await BeginAsync(stage);
        stage.World.History.TimeMayBeUnknown = true;
        for (var i = 0; i < 16; i++)
        {
            stage.Isolate(stage.A);
            await RebootAsync(stage.A, TimeSpan.FromDays(365));
            await stage.PassAsync(1.5 + (0.13 * i));
            if (i >= 8) await LetOnlyHandshakeThroughAsync(stage);
            stage.Isolate();
            stage.Expect((await stage.DoAsync(stage.A, Read)).Value == "lease", "a value expired early");
            await stage.PassAsync(3);
            await ExpectNoHarmAsync(stage);
        }
    }

    /// <summary>A vote on the time waits for the handshake, and would come before any request. So the link fails again at once.</summary>
    private static async Task LetOnlyHandshakeThroughAsync(Stage stage)
    {
        stage.Isolate();
        stage.Cut(stage.A, stage.C);
        var address = stage.B.Service<ILocalSiloDetails>().SiloAddress;
        await stage.A.Process!.Run(() => stage.A.Service<Handshakes>().WithAsync(stage.B.Name, address));
        stage.Isolate(stage.A);
        await stage.PassAsync(0.05);
    }

    private static Task RebootAsync(SimulatedNode node, TimeSpan error)
    {
        node.Kill();
        node.Clock.Reboot();
        node.Clock.Error = error;
        return node.StartAsync();
    }

    private static async Task BeginAsync(Stage stage)
    {
        var lww = RegisterSender.Properties(stage.World.Nodes.Length) with { Consistency = Consistency.Eventual };
        await stage.Sender.AskAsync(stage.A, () => stage.A.Coordinator.PutBucketAsync("lww", lww, default).AsTask());
        await stage.Sender.SendAsync(stage.B, new RegisterCall(Key, Put("lease")) { Ttl = Lease });
    }

    private static async Task ExpectNoHarmAsync(Stage stage)
    {
        foreach (var node in stage.World.Nodes.Where(static node => node.IsUp))
        {
            var where = $"at {node.Name}, with the clock of {stage.A.Name} off by {stage.A.Clock.Error}";
            stage.Expect((await stage.DoAsync(node, Read)).Value == "lease", $"a value expired early {where}");
            for (var i = 0; i < 6; i++)
            {
                var put = new PutRequest(("lww", $"k{i}"), [1], null, null, null, null, null);
                var result = await stage.Sender.AskAsync(node, () => node.Coordinator.PutAsync(put, default).AsTask());
                stage.Expect(result is { Error: null }, $"a write failed {where}: {result?.Error?.Detail}");
            }

            var stamp = MachineClock.ToWorld(node.Service<HybridLogicalClock>().Next().Time);
            stage.Expect(IsNear(stamp, stage.World.Now), $"a timestamp is wrong {where}");
            stage.Expect(IsNear(node.Service<ClockSync>().Read().Offset, node.Clock.Error), $"the offset is wrong {where}");
        }

        static bool IsNear(TimeSpan one, TimeSpan other) => (one - other).Duration() < TimeSpan.FromMilliseconds(100);
    }
}
