using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using OrleansKv.Commands.Processes;
using OrleansKv.Tool;

namespace OrleansKv.Silo.Up;

[SupportedOSPlatform("linux")]
public sealed class FrozenProcessTests : IDisposable
{
    /// <summary>Longer than all limits of a freeze. Without it a test would hang where such a limit is broken.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly List<Process> _processes = [];

    public void Dispose()
    {
        foreach (var process in _processes)
        {
            process.Kill(entireProcessTree: true);
            process.Dispose();
        }
    }

    [Fact]
    public async Task A_process_that_waits_for_a_core_has_stopped_when_its_freeze_returns()
    {
        StartFourOnOneCore();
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
    public async Task A_process_that_waits_for_a_core_has_stopped_when_the_cluster_command_reports_its_freeze()
    {
        StartFourOnOneCore();
        for (var i = 0; i < 20; i++)
        {
            var process = _processes[i % _processes.Count];
            Assert.Equal((0, "node-1: freeze done"), await RunCommandAsync("freeze", process));
            Assert.Equal("T", StateOf(process));
            Assert.Equal((0, "node-1: thaw done"), await RunCommandAsync("thaw", process));
        }
    }

    [Fact]
    public async Task A_freeze_fails_if_the_process_does_not_stop_in_time_and_the_process_goes_on()
    {
        var process = await StartUnstoppableAsync();
        var refusal = await Assert.ThrowsAsync<IOException>(() => FrozenProcess.FreezeAsync(process).WaitAsync(Timeout));
        Assert.Equal($"Process {process.Id} did not stand still within 5 s. It goes on.", refusal.Message);
        await AssertGoesOnAsync(process);
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task The_cluster_command_fails_if_the_process_does_not_stop_in_time_and_the_process_goes_on()
    {
        var process = await StartUnstoppableAsync();
        Assert.Equal((1, "kv: node-1 did not stand still within 30 s. It goes on."), await RunCommandAsync("freeze", process));
        await AssertGoesOnAsync(process);
    }

    [Fact]
    public async Task A_process_that_has_ended_cannot_be_frozen()
    {
        using var process = new ChildProgram("/bin/true").Start();
        await process.WaitForExitAsync();
        var refusal = await Assert.ThrowsAsync<IOException>(() => FrozenProcess.FreezeAsync(process));
        Assert.Equal($"Process {process.Id} cannot be frozen.", refusal.Message);
    }

    private static string StateOf(Process process) => File.ReadAllText($"/proc/{process.Id}/stat").Split(' ')[2];

    /// <summary>Runs the cluster command with the process as node-1. Returns its exit code and all that it printed.</summary>
    private static async Task<(int Code, string Text)> RunCommandAsync(string action, Process process)
    {
        using var data = new DataDirectory();
        var node = Path.Combine(data.Info.FullName, "node-1");
        await File.WriteAllTextAsync($"{node}.command", "");
        await File.WriteAllTextAsync($"{node}.pid", $"{process.Id}");
        using var text = new StringWriter();
        var code = await ToolCommandLine.RunAsync(["cluster", action, "node-1", "--data", data.Info.FullName], text, text)
            .WaitAsync(Timeout);
        return (code, text.ToString().TrimEnd());
    }

    /// <summary>Lets an unstoppable process leave the kernel, and checks that it runs on. A pending SIGSTOP would stop it now.</summary>
    private static async Task AssertGoesOnAsync(Process process)
    {
        process.StandardInput.Close();
        Assert.Equal("goes on", await process.StandardOutput.ReadLineAsync().WaitAsync(Timeout));
    }

    /// <summary>
    /// Starts a process that waits in the kernel, as for a disk that hangs, and so cannot stop. With CLONE_VFORK it waits there until its
    /// child has ended. The child ends when the input is closed.
    /// </summary>
    private async Task<Process> StartUnstoppableAsync()
    {
        // The number of the system call on x64, and on Arm64.
        var clone = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 56 : 220;
        const int VforkAndSigchld = 0x4000 | 17;
        var script = $$"""
            $| = 1;
            if (syscall({{clone}}, {{VforkAndSigchld}}, 0)) { print "goes on\n" } else { print "waits\n"; <STDIN> }
            """;
        var process = new ChildProgram("perl", "-e", script).Start();
        _processes.Add(process);
        Assert.Equal("waits", await process.StandardOutput.ReadLineAsync());
        return process;
    }

    /// <summary>
    /// A process takes its signals only when it gets a core. These four shells wait for the same one, and loop for as long as the tests'
    /// process lives.
    /// </summary>
    private void StartFourOnOneCore()
    {
        for (var i = 0; i < 4; i++)
        {
            var process = new ChildProgram("/bin/sh", "-c", "while kill -0 $PPID; do :; done").Start();
            _processes.Add(process);
            var cores = process.ProcessorAffinity;
            process.ProcessorAffinity = cores & -cores;
        }
    }
}
