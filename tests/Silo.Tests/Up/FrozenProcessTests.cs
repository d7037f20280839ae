using System.Diagnostics;
using System.Runtime.Versioning;
using OrleansKv.Infra;

namespace OrleansKv.Silo.Up;

[SupportedOSPlatform("linux")]
public sealed class FrozenProcessTests : IDisposable
{
    private readonly List<Process> _processes = [];

    /// <summary>A process takes its signals only when it gets a core. These four wait for the same one.</summary>
    public FrozenProcessTests()
    {
        for (var i = 0; i < 4; i++) _processes.Add(StartBusyOnOneCore());
    }

    public void Dispose()
    {
        foreach (var process in _processes)
        {
            process.Kill();
            process.Dispose();
        }
    }

    [Fact]
    public async Task A_process_that_waits_for_a_core_has_stopped_when_its_freeze_returns()
    {
        for (var i = 0; i < 20; i++)
        {
            var process = _processes[i % _processes.Count];
            using var frozen = await FrozenProcess.FreezeAsync(process);
            Assert.Equal("T", StateOf(process));
            await frozen.ThawAsync();
            Assert.NotEqual("T", StateOf(process));
        }
    }

    [Fact]
    public async Task A_process_that_waits_for_a_core_has_stopped_when_the_cluster_script_reports_its_freeze()
    {
        using var data = new DataDirectory();
        var node = Path.Combine(data.Info.FullName, "node-1");
        await File.WriteAllTextAsync($"{node}.command", "");
        for (var i = 0; i < 20; i++)
        {
            var process = _processes[i % _processes.Count];
            await File.WriteAllTextAsync($"{node}.pid", $"{process.Id}");
            await RunScriptAsync("freeze", data);
            Assert.Equal("T", StateOf(process));
            await RunScriptAsync("thaw", data);
        }
    }

    [Fact]
    public async Task The_wait_for_a_process_that_does_not_stop_has_a_limit() =>
        Assert.False(await FrozenProcess.StopsWithinAsync(_processes[0], TimeSpan.FromMilliseconds(20)));

    [Fact]
    public async Task A_process_that_has_ended_cannot_be_frozen()
    {
        var process = _processes[0];
        process.Kill();
        await process.WaitForExitAsync();
        var refusal = await Assert.ThrowsAsync<IOException>(() => FrozenProcess.FreezeAsync(process));
        Assert.Equal($"Process {process.Id} cannot be frozen.", refusal.Message);
    }

    private static string StateOf(Process process) => File.ReadAllText($"/proc/{process.Id}/stat").Split(' ')[2];

    private static async Task RunScriptAsync(string action, DataDirectory data)
    {
        string[] arguments = [RepositoryFiles.PathOf("infra/cluster/cluster.sh"), action, "node-1", "--data", data.Info.FullName];
        using var script = Process.Start(new ProcessStartInfo("bash", arguments) { RedirectStandardOutput = true })!;
        Assert.Equal($"node-1: {action} done", await script.StandardOutput.ReadLineAsync());
    }

    /// <summary>Starts a shell that loops for as long as the tests' process lives.</summary>
    private static Process StartBusyOnOneCore()
    {
        var process = Process.Start("/bin/sh", ["-c", "while kill -0 $PPID; do :; done"]);
        var cores = process.ProcessorAffinity;
        process.ProcessorAffinity = cores & -cores;
        return process;
    }
}
