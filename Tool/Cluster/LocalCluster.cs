using OrleansKv.Commands;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Processes;
using OrleansKv.Commands.Up;
using OrleansKv.Node;

namespace OrleansKv.Tool.Cluster;

/// <summary>Starts, supervises and stops the processes of <c>kv cluster</c>.</summary>
internal sealed class LocalCluster(string data, TextWriter output, TextWriter error)
{
    private const int MostFailedStarts = 3;
    private readonly OwnPostgres _postgres = new(data);

    public ClusterDirectory Files { get; } = new(data);

    /// <summary>The port that was asked for a PostgreSQL of the cluster's own.</summary>
    public int? PostgresPort { get; init; }

    /// <summary>How long a start waits for each process.</summary>
    public required int ReadySeconds { get; init; }

    private ClusterProcess SupervisorProcess => Files["supervisor"];

    public async Task UpAsync(ClusterSettings settings, string frontDoor, bool noPostgres, bool detach, CancellationToken stopping)
    {
        if (SupervisorProcess.IsRunning)
            throw new CommandException($"a cluster runs in {data} already: {TypedCommand.Name} cluster stop ends it.");
        var kept = await Files.LoadAsync();
        var began = kept?.Nodes ?? Files.EarlierNodes;
        if (began is not null && began != settings.Nodes)
            throw new CommandException(
                $"the cluster in {data} began with {began} nodes, which never change: start it with --nodes {began}.");
        var knowSeeds = KnowsSeeds(settings.Silo) && KnowsSeeds(frontDoor);
        if (noPostgres && !knowSeeds)
            throw new CommandException(
                "cluster: --no-postgres needs programs that know seeds; KV_SILO or KV_CLIENT_API names one of an earlier release.");
        // The ids of an earlier run may belong to other processes by now.
        foreach (var file in Directory.GetFiles(data))
            if (Path.GetExtension(file) is ".command" or ".env" or ".down" or ".pid" or ".exit") File.Delete(file);
        var isDetached = false;
        try
        {
            // A directory keeps its PostgreSQL: with it, nodes can go back to an earlier release one at a time.
            var needsPostgres = PostgresPort is not null || !knowSeeds || (_postgres.Exists && kept?.Postgres != "");
            if (needsPostgres && !noPostgres && settings.Postgres == "")
                settings = settings with { Postgres = await _postgres.PrepareAsync(PostgresPort) };
            if (kept is null) Files.Nodes = [.. Enumerable.Range(1, settings.Nodes).Select(i => ($"node-{i}", i, Array.Empty<string>()))];
            Files.WriteAll(settings, frontDoor);
            // A first start that fails does not decide how many nodes there are.
            if (began is not null) Files.Save(settings);
            await StartAsync(Files.Processes, stopping, node => Files.ForgetAsync(node, settings));
            Files.Save(settings);
            string[] supervise = [.. Programs.CommandOf(typeof(LocalCluster).Assembly.Location), "cluster", "supervise", "--data", data];
            if (detach) await SupervisorProcess.StartAsync(SupervisorProcess.InOwnSession(supervise));
            else ShellFiles.Write(SupervisorProcess.FileOf("pid"), $"{Environment.ProcessId}");
            output.WriteLine($"""
                {Files.Nodes.Count} nodes and a front door, a process each. Data and logs are in {data}.
                  http://127.0.0.1:{settings.Port}           the front door
                  http://127.0.0.1:{settings.Port + 1} and so on   the nodes
                {TypedCommand.Name} cluster status tells how they are, add|remove|kill|restart|freeze|thaw NAME changes that;
                """ + " what ends by itself is started again.");
            if (settings.RedisPort > 0) output.WriteLine($"The nodes serve Redis clients at port {settings.RedisPort} and so on.");
            if (settings.Postgres != "")
                output.WriteLine("They find each other in PostgreSQL. After a stop, up --no-postgres moves them to seeds, with their data.");
            isDetached = detach;
            if (detach) return;
            output.WriteLine("Ctrl-C stops it.");
            await SuperviseAsync(stopping);
        }
        finally
        {
            if (!isDetached) await StopProcessesAsync();
        }
    }

    /// <summary>Hands each process that ends by itself to the supervisor. Other commands start processes too, so this polls.</summary>
    public async Task SuperviseAsync(CancellationToken stopping)
    {
        var supervisor = new Supervisor(TimeSpan.FromSeconds(0.5), (name, reason, delay) =>
        {
            var log = SupervisorProcess.FileOf("log");
            OwnFile.Open(log, FileMode.OpenOrCreate, FileShare.ReadWrite).Dispose();
            File.AppendAllText(
                log, delay is null ? $"kv: {name} cannot start, and is left alone\n" : $"kv: {name} {reason} and is started again\n");
        });
        var restarts = new Dictionary<string, Task>();
        var failedStarts = new Dictionary<string, int>();
        while (!stopping.IsCancellationRequested)
        {
            foreach (var process in Files.Processes.Where(static process => process.HasEndedByItself))
            {
                if (restarts.GetValueOrDefault(process.Name) is { IsCompleted: false }) continue;
                await restarts.GetValueOrDefault(process.Name, Task.CompletedTask);
                // What a start needs may come back, as a database does. But a node that was removed would fail for ever.
                var (name, code) = (process.Name, process.ExitCode ?? "unknown");
                var failed = code is "1" or "2" ? failedStarts.GetValueOrDefault(name) + 1 : 0;
                failedStarts[name] = failed % MostFailedStarts;
                var ending = new NodeEnding($"ended with {code}", ComesBack: failed < MostFailedStarts);
                if (!ending.ComesBack) process.KeepDown();
                restarts[name] = supervisor.HandleAsync(
                    name, ending, () => process.HasEndedByItself ? process.StartAsync() : Task.CompletedTask, stopping);
            }
            await Task.Delay(TimeSpan.FromSeconds(0.5), stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        await Task.WhenAll(restarts.Values);
    }

    public async Task StopAsync()
    {
        if (Directory.GetFiles(data, "*.pid") is []) error.WriteLine($"kv: no cluster runs in {data}; --data names another directory.");
        // In the foreground it stops the other processes first.
        await SupervisorProcess.StopAsync(2 * ClusterProcess.StopSeconds);
        await StopProcessesAsync();
    }

    public async Task StatusAsync()
    {
        foreach (var process in Files.Processes)
        {
            var state = process.IsRunning ? $"pid {process.Id}, {process.Url}, {await process.HealthAsync() ?? "no answer"}"
                : process.ExitCode is "1" or "2" ? ShellFiles.Tail(process.FileOf("log"), 1) : "not running";
            output.WriteLine($"{process.Name}: {state}");
        }
    }

    /// <summary>Kills, stops, freezes, thaws or restarts a process. A restart switches to <paramref name="program"/>, if given.</summary>
    public async Task ControlAsync(string action, string name, string? program)
    {
        var process = Files[name];
        if (!process.Exists) throw new CommandException($"there is no {name} in {data}.");
        if (action != "restart" && !process.IsRunning) throw new CommandException($"{name} is not running.");
        if (action == "kill") await process.KillAsync();
        if (action == "stop") await process.StopAsync();
        if (action == "freeze") await process.FreezeAsync();
        if (action == "thaw") process.Thaw();
        if (action == "restart")
        {
            await CheckProgramAsync(program);
            await process.StopAsync();
            process.Use(program);
            await StartAsync([process], CancellationToken.None);
            // Nodes that are added later run the new program too.
            if (name != ClusterProcess.FrontDoor && program is not null && await Files.LoadAsync() is { } settings)
                Files.Save(settings with { Silo = program });
        }
        output.WriteLine($"{name}: {action} done");
    }

    public async Task ControlPostgresAsync(string action)
    {
        if (action is not ("kill" or "restart")) throw new CommandException("cluster: postgres can be killed and restarted only.");
        if (await Files.LoadAsync() is { Postgres: "" })
        {
            output.WriteLine($"postgres: nothing to {action}: this cluster uses seeds, and runs no PostgreSQL");
            return;
        }
        if (!_postgres.Exists) throw new CommandException("this cluster has no PostgreSQL of its own.");
        await _postgres.StopAsync(action == "kill" ? "immediate" : "fast");
        if (action == "restart") await _postgres.StartAsync();
        output.WriteLine($"postgres: {action} done");
    }

    /// <summary>The settings of the cluster, which must be running.</summary>
    public async Task<ClusterSettings> RunningAsync() => SupervisorProcess.IsRunning
        ? await Files.LoadAsync()
            ?? throw new CommandException($"the cluster in {data} was started by an earlier release: stop it and start it again.")
        : throw new CommandException(
            $"no cluster runs in {data}: {TypedCommand.Name} cluster up starts one, and --data names another directory.");

    /// <summary>Processes with seeds and those with a database do not see each other.</summary>
    public async Task CheckProgramAsync(string? program)
    {
        if (program is not null && !KnowsSeeds(program) && await Files.LoadAsync() is { Postgres: "" })
            throw new CommandException($"{program} knows no seeds. Its release is too old to run in this cluster.");
    }

    /// <summary>Starts processes and waits until they are ready. With <paramref name="forget"/>, a removed node is no failure.</summary>
    public async Task StartAsync(List<ClusterProcess> processes, CancellationToken stopping, Func<ClusterProcess, Task>? forget = null)
    {
        foreach (var process in processes) await process.StartAsync();
        // Nodes first: without them the front door never gets ready, and its log does not say why.
        foreach (var process in processes.OrderBy(static process => process.Name == ClusterProcess.FrontDoor))
        {
            var hasEnded = false;
            var inTime = await Programs.UntilAsync(
                async () => Regex.IsMatch(await process.HealthAsync() ?? "", "\"status\":\"(ok|degraded)\"")
                    || (hasEnded = !process.IsRunning),
                ReadySeconds, stopping);
            if (inTime && !hasEnded) continue;
            var log = ShellFiles.Tail(process.FileOf("log"), 20);
            if (!hasEnded || forget is null || !Regex.IsMatch(log, $"Node '?{process.Name}'? was removed from the cluster in version"))
            {
                error.WriteLine(log);
                var failure = hasEnded ? "ended before it was ready" : $"was not ready after {ReadySeconds} s";
                throw new CommandException($"{process.Name} {failure}; its log is {process.FileOf("log")}.");
            }
            await forget(process);
            output.WriteLine($"{process.Name} was removed from the cluster and is not started any more. Its data is left as it is.");
        }
    }

    private async Task StopProcessesAsync()
    {
        await Task.WhenAll(Files.Processes.Select(static process => process.StopAsync()));
        await _postgres.StopAsync();
        File.Delete(SupervisorProcess.FileOf("pid"));
    }

    /// <summary>Asking a program could start a server. So this looks for the setting in a library of nodes and front doors.</summary>
    private static bool KnowsSeeds(string program)
    {
        var target = File.ResolveLinkTarget(program, returnFinalTarget: true)?.FullName ?? program;
        var library = Path.Combine(Path.GetDirectoryName(target)!, "OrleansKv.Client.Api.dll");
        return File.Exists(library) && File.ReadAllBytes(library).AsSpan().IndexOf("get_Seeds"u8) >= 0;
    }
}
