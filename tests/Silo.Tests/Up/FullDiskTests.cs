using System.Net;
using OrleansKv.Silo.Data;

namespace OrleansKv.Silo.Up;

/// <summary>A real process on a small file system, which only it and the test can see.</summary>
[Trait("Part", "slow")]
public sealed class FullDiskTests
{
    private const int ValueBytes = 200_000;

    [MountFact]
    [Trait("Part", "real")]
    public async Task A_full_disk_refuses_writes_loses_nothing_and_takes_writes_again_after_deletes()
    {
        using var data = new DataDirectory();
        // The mount ends with this process, which ends when its input is closed.
        const string Script = """mount -t tmpfs -o size=320m tmpfs "$0"; echo made; read -r _""";
        using var disk = new ChildProgram("unshare", "--mount", "sh", "-ec", Script, data.Info.FullName).Start();
        await using var input = disk.StandardInput;
        Assert.Equal("made", await disk.StandardOutput.ReadLineAsync());
        string[] enter = ["nsenter", "--mount", "--target", $"{disk.Id}", $"--wd={Environment.CurrentDirectory}"];
        var (store, filler) = (Path.Combine(data.Info.FullName, "node-1"), Path.Combine(data.Info.FullName, "filler"));
        await using var node = new LoneNode(store, enter);
        var keys = new KnownKeys(node);
        await node.CreateAsync();

        // Another program takes the last byte, the node's reserve included.
        await keys.ChangeAsync(3_000, FillAsync);
        await PutUntilFullAsync();
        await StatusSaysAsync(isFull: true);
        await RestartAsync();
        await node.KillAsync();
        await new ChildProgram([.. enter, "rm", "-rf", Path.Combine(store, "index")]).SucceedAsync();
        await FillAsync();
        await RestartAsync();
        await new ChildProgram([.. enter, "rm", filler]).SucceedAsync();
        await keys.ChangeAsync(1_000);
        await RestartAsync();
        await StatusSaysAsync(isFull: false);

        // The node's own data fills the disk. Deletes and compaction must still find room.
        var written = await PutUntilFullAsync();
        await keys.EachAsync(Enumerable.Range(0, written).Where(static key => key % 4 != 0), keys.DeleteAsync);
        await keys.EachAsync(Enumerable.Range(0, written / 4), key => keys.PutAsync(key, ValueBytes));
        await RestartAsync();

        Task StatusSaysAsync(bool isFull) => node.UntilAsync($"the status says that the disk is full: {isFull}", async () =>
            await CommandRun.RunAsync($"{node.Http.BaseAddress}", [], isTerminal: false, "status") is { Code: 0 } status
            && status.Text.Contains("trouble: node-1: its disk is full", StringComparison.Ordinal) == isFull);

        async Task FillAsync()
        {
            var (_, _, error) = await new ChildProgram([.. enter, "sh", "-c", """LC_ALL=C cat /dev/zero >>"$0" """, filler]).RunAsync();
            Assert.Contains("No space left", error);
        }

        async Task<int> PutUntilFullAsync()
        {
            var (key, status) = (0, (HttpStatusCode?)HttpStatusCode.NoContent);
            while (status == HttpStatusCode.NoContent && key < KnownKeys.Count) status = await keys.PutAsync(key++, ValueBytes);
            Assert.True(status == HttpStatusCode.InsufficientStorage, $"Put {key} got {status}.\n{node.Log}");
            await keys.AssertIntactAsync();
            return key;
        }

        async Task RestartAsync()
        {
            await node.KillAsync();
            node.Launch();
            await keys.AssertIntactAsync();
        }
    }
}

/// <summary>A fact that is skipped without the privilege to mount a file system in a namespace of its own.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class MountFactAttribute : FactAttribute
{
    public MountFactAttribute()
    {
        using var probe = OperatingSystem.IsLinux()
            ? new ChildProgram("sh", "-c", """unshare --mount mount -t tmpfs tmpfs "$0" """, AppContext.BaseDirectory).Start() : null;
        probe?.WaitForExit();
        if (probe?.ExitCode != 0) Skip = "This user cannot mount a file system.";
    }
}
