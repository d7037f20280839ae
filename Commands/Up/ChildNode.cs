using System.Runtime.InteropServices;
using OrleansKv.Commands.Processes;
using OrleansKv.Hosting;
using OrleansKv.Node.Seeds;
using OrleansKv.Node.Serve;
using OrleansKv.Node.Stores;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Commands.Up;

/// <summary>A node as a process of its own: this program's <c>serve</c>. It ends when this process ends, however that comes about.</summary>
internal sealed class ChildNode : IRunningNode
{
    private static readonly TimeSpan StartTime = TimeSpan.FromMinutes(3);

    private readonly TaskCompletionSource<NodeEnding> _ending = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Process _process;
    private readonly Task _log;
    private string _lastLine = "";
    private FrozenProcess? _frozen;

    private ChildNode(ProcessStartInfo start, TextWriter log)
    {
        _process = Process.Start(start)!;
        _log = CopyLogAsync(log);
    }

    public Task<NodeEnding> Ending => _ending.Task;

    public CurrentRing? Ring => null;

    /// <summary>Starts it, and waits until it has joined the others.</summary>
    /// <exception cref="IOException">It did not start; the message says why.</exception>
    /// <exception cref="NodeRemovedException">It was removed from the cluster.</exception>
    public static async Task<IRunningNode> StartAsync(
        UpNode node, KvNodeOptions options, StoreSettings store, RunSeeds seeds, CancellationToken cancellationToken) =>
        await StartAsync(node.Name, StartInfo(node, options, store, seeds), Console.Error, cancellationToken);

    /// <summary>The same, from an adjusted <see cref="StartInfo"/> and with a log of its own.</summary>
    public static async Task<ChildNode> StartAsync(string name, ProcessStartInfo start, TextWriter log, CancellationToken cancellationToken)
    {
        var started = new ChildNode(start, log);
        try
        {
            var said = await started._process.StandardOutput.ReadLineAsync(cancellationToken).AsTask().WaitAsync(StartTime, cancellationToken);
            if (ParentLink.RemovalIn(said) is { } version) throw new NodeRemovedException(new RemovedNode(name, version));
            if (said != ParentLink.Done)
            {
                await started._process.WaitForExitAsync(cancellationToken);
                await started._log;
                throw new IOException($"{name} has ended with {started._process.ExitCode}: {started._lastLine}");
            }
        }
        catch (Exception exception)
        {
            await started.KillAsync();
            if (exception is TimeoutException)
                throw new IOException($"{name} did not start within {StartTime.TotalSeconds:0} s.", exception);
            throw;
        }
        _ = started.FollowAsync();
        return started;
    }

    public Task AwaitReadyAsync() => TellAsync(ParentLink.Ready);

    public Task CutAsync() => TellAsync(ParentLink.Cut);

    public Task CutLinksAsync(IEnumerable<int> to, IEnumerable<int> from) =>
        TellAsync($"{ParentLink.CutLinks} {string.Join(',', to)} {string.Join(',', from)}");

    public Task HealAsync() => TellAsync(ParentLink.Heal);

    public async Task PauseAsync() => _frozen = await FrozenProcess.FreezeAsync(_process);

    public async Task ResumeAsync()
    {
        if (Interlocked.Exchange(ref _frozen, null) is not { } frozen) return;
        await frozen.ThawAsync();
        frozen.Dispose();
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await Programs.StopAsync(_process, cancellationToken);
        await KillAsync();
    }

    public async Task KillAsync()
    {
        _frozen?.Dispose();
        if (!_process.HasExited) _process.Kill();
        await _process.WaitForExitAsync();
        await _log;
    }

    /// <summary>Says a word to it, and waits for the answer, or its end.</summary>
    private async Task TellAsync(string word)
    {
        try
        {
            await _process.StandardInput.WriteLineAsync(word);
            await _process.StandardOutput.ReadLineAsync();
        }
        catch (IOException)
        {
            // It has ended, and whoever follows it knows.
        }
    }

    private async Task FollowAsync()
    {
        await _process.WaitForExitAsync();
        await _log;
        _ending.TrySetResult(_process.ExitCode switch
        {
            NodeProcess.DeclaredDead => new NodeEnding(_lastLine, ComesBack: true),
            NodeProcess.Ended => new NodeEnding(_lastLine, ComesBack: false),
            var code => new NodeEnding($"Its process ended with {code}.", ComesBack: true),
        });
    }

    private async Task CopyLogAsync(TextWriter log)
    {
        while (await _process.StandardError.ReadLineAsync() is { } line)
        {
            if (line.Length > 0) _lastLine = line;
            await log.WriteLineAsync(line);
        }
    }

    public static ProcessStartInfo StartInfo(UpNode node, KvNodeOptions options, StoreSettings store, RunSeeds seeds)
    {
        var start = Programs.PipedNode("serve", ServeCommand.WithParent, ServeCommand.Run, seeds.Scope);
        // A directory without an appsettings.json, which would not be meant for this node.
        start.WorkingDirectory = RuntimeEnvironment.GetRuntimeDirectory();
        Programs.ShareMachine(start);
        // Most of what this process was told is meant for its own front door, and paths in it for its own directory.
        foreach (var inherited in start.Environment.Keys.Where(IsOwn).ToArray()) start.Environment.Remove(inherited);
        // In the environment, not on the command line, which is everybody's to read.
        foreach (var (name, value) in Settings(node, options, store, seeds)) start.Environment[name] = value;
        return start;
    }

    private static bool IsOwn(string variable) =>
        (variable.StartsWith("Kv__", StringComparison.OrdinalIgnoreCase) && !UpVariables.IsForNodes(variable))
        || variable.StartsWith("Kestrel__", StringComparison.OrdinalIgnoreCase);

    private static IEnumerable<(string Name, string? Value)> Settings(
        UpNode node, KvNodeOptions options, StoreSettings store, RunSeeds seeds)
    {
        yield return ("Kv__ClusterId", UpCluster.ClusterName);
        yield return ("Kv__ServiceId", UpCluster.ClusterName);
        yield return ("Kv__Members", MembersText.Write(options.Members));
        yield return ("Kv__Node__Name", node.Name);
        if (node.Joining is { } joining)
        {
            yield return ("Kv__Node__Zone", joining.Zone);
            yield return ("Kv__Node__Weight", $"{joining.Weight}");
        }
        yield return ("Kv__Node__SiloPort", $"{node.Ports.Silo}");
        yield return ("Kv__Node__GatewayPort", $"{node.Ports.Gateway}");
        yield return ("Kv__Clustering__Seeds", string.Join(',', seeds.Seeds));
        yield return ("Kv__Store__Kind", store.Kind.ToString());
        yield return ("Kv__Store__Directory", store.DirectoryOf(node.Name));
        yield return ("Kv__Store__Fsync", FsyncText.Write(store.Fsync));
        yield return ("Kv__Store__ConnectionString", store.ConnectionString);
        yield return ("Kv__Access__AdminKey", options.Access.AdminKey);
        yield return ("Kv__Access__PeerKey", options.Access.PeerKey);
        foreach (var variable in node.Redis?.Variables() ?? []) yield return variable;
        yield return ("ASPNETCORE_URLS", "http://127.0.0.1:0");
        // Clients must use the front door of the parent. It routes by key itself, and has the settings of Kv:Api.
        yield return ("Kv__Node__AdvertisedUrl", NodeUrl.None);
    }
}
