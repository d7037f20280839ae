using System.Text;
using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.World.Disk;
using static OrleansKv.Simulation.Scenarios.Stage;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>Disks that forget votes.</summary>
internal static class DiskScenarios
{
    private const string Chosen = "the chosen value";

    public static Task LostAsync(Stage stage) => ForgetAsync(stage, () =>
    {
        stage.B.Kill();
        stage.B.Wipe();
    });

    public static Task DamagedAsync(Stage stage) => ForgetAsync(stage, () =>
    {
        foreach (var file in stage.B.Disk.Names.Values)
        {
            var bytes = new byte[file.Durable.Written];
            file.Durable.Read(0, bytes);
            if (bytes.AsSpan().LastIndexOf(Encoding.UTF8.GetBytes(Chosen)) is >= 0 and var offset) file.Durable.Flip(offset, 0);
        }
    });

    /// <summary>C hears nothing after the copy, so only the store itself can tell.</summary>
    public static async Task RestoredAsync(Stage stage)
    {
        stage.Isolate(stage.C);
        await stage.B.StopAsync();
        var copy = stage.B.Disk.Copy();
        await stage.B.EnsureRunningAsync();
        await stage.PassAsync(3);
        await ForgetAsync(stage, () =>
        {
            stage.B.Kill();
            stage.B.Disk.Restore(copy);
        });
    }

    /// <summary>The copy has a key that was reaped, and must go. Its other keys must stay.</summary>
    public static async Task RestoredAfterReapingAsync(Stage stage)
    {
        var others = Enumerable.Range(0, 16).Select(static i => Key with { Key = $"k{i}" }).ToList();
        foreach (var key in others) await stage.Sender.InsistAsync(stage.A, key, Put("stays"));
        await stage.DoAsync(stage.A, Put("deleted"));
        var copy = stage.B.Disk.Copy();
        await stage.ReapAsync();
        stage.B.Kill();
        stage.B.Disk.Restore(copy);
        stage.Isolate(stage.C);
        await stage.B.EnsureRunningAsync();
        await stage.PassAsync(5);
        stage.Isolate();
        await stage.PassAsync(15);
        stage.A.Kill();
        foreach (var key in others.Append(Key)) await stage.Sender.InsistAsync(stage.B, key, Read);
    }

    public static async Task PowerLossAsync(Stage stage)
    {
        for (var i = 0; i < 3; i++)
        {
            await stage.DoAsync(stage.A, Increment);
            foreach (var node in stage.World.Nodes)
            {
                node.Kill(isHostGone: true);
                node.Disk.LosePower(PowerLossMode.Suffix);
            }
            await Task.WhenAll(stage.World.Nodes.Select(static node => node.EnsureRunningAsync()));
            await stage.DoAsync(stage.A, Read);
        }
    }

    /// <summary>A and B choose a value, and B forgets it. B and C must not answer without A.</summary>
    private static async Task ForgetAsync(Stage stage, Action forget)
    {
        await stage.DoAsync(stage.A, Put("old"));
        stage.Isolate(stage.C);
        await stage.DoAsync(stage.A, Put(Chosen));
        stage.Isolate(stage.A);
        stage.World.History.Add(new InjectedFault(stage.World.Now, new WipedDisk().Name, stage.B.Name, "forgets a vote"));
        forget();
        await stage.B.EnsureRunningAsync();
        await stage.PassAsync(3);
        for (var i = 0; i < 2; i++) await stage.TryAsync(stage.C, Read);

        // Once it is rebuilt, B must vote again.
        stage.Isolate();
        await stage.PassAsync(20);
        stage.Isolate(stage.A);
        await stage.DoAsync(stage.C, Read);
    }
}
