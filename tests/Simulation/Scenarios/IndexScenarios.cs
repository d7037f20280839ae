using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.Histories;
using OrleansKv.Storage;
using OrleansKv.Storage.Log;
using static OrleansKv.Simulation.Scenarios.Stage;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>An index that does not belong to its log. In both, B's index has the key, and its log has not.</summary>
internal static class IndexScenarios
{
    /// <summary>Compaction has dropped the key's removal, so no replay takes the key out of the old index.</summary>
    public static async Task StaleAsync(Stage stage)
    {
        await FillAsync(stage);
        await stage.B.StopAsync();
        var old = stage.B.Disk.Index.AfterCrash();
        await CompactAsync(stage, segment: 1);
        await FillAsync(stage);
        await stage.ReapAsync();
        await stage.B.StopAsync();
        await CompactAsync(stage, segment: 2);
        stage.B.Kill();
        stage.B.Disk.Index = old;
        await ExpectNoKeyAsync(stage);
    }

    public static async Task AheadAsync(Stage stage)
    {
        var log = stage.B.Disk.Copy();
        await stage.DoAsync(stage.A, Put("later"));
        await stage.B.StopAsync();
        stage.World.History.Add(new InjectedFault(stage.World.Now, new WipedDisk().Name, stage.B.Name, "gets an old log"));
        stage.B.Disk.Restore(log);
        await ExpectNoKeyAsync(stage);
    }

    /// <summary>Makes most of the newest segment dead.</summary>
    private static async Task FillAsync(Stage stage)
    {
        for (var i = 0; i < 10; i++) await stage.DoAsync(stage.A, Put(i + new string('x', 4_000)));
    }

    private static async Task CompactAsync(Stage stage, int segment)
    {
        await stage.B.EnsureRunningAsync();
        await stage.PassAsync(3);
        await stage.UntilAsync(() => !stage.B.Disk.Names.ContainsKey(Segment.NameOf(segment)));
    }

    /// <summary>B starts alone, because repair would hide a wrong row.</summary>
    private static async Task ExpectNoKeyAsync(Stage stage)
    {
        stage.Isolate(stage.B);
        await stage.B.EnsureRunningAsync();
        var found = await stage.B.Process!.Run(async () => await stage.B.Service<INodeStore>().Index![stage.Range].FindAsync(Key));
        stage.Expect(found is null, "the index has a key that its log has not");
        if (found is not null) return;
        stage.Isolate();
        await stage.PassAsync(20);
        stage.A.Kill();
        await stage.DoAsync(stage.B, Read);
    }
}
