using System.Runtime.InteropServices;
using OrleansKv.Commands;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Processes;
using OrleansKv.Commands.Up;
using OrleansKv.Tool.Drill.Consensus;
using static OrleansKv.Commands.Symbols;

namespace OrleansKv.Tool.Drill;

/// <summary><c>kv drill</c>: a cluster under load, whose nodes fail one after the other, or whose ring changes.</summary>
internal static class DrillCommand
{
    /// <summary>A request without an answer after so long is an error: longer than any of the cluster's own time-outs.</summary>
    private static readonly TimeSpan RequestTime = TimeSpan.FromSeconds(15);

    /// <summary>Requests wait a second for what a cut has lost: a fault that came sooner would meet them in the middle of the one before.</summary>
    private const int LeastStepSeconds = 2;

    /// <summary>A command may wait until a node is back.</summary>
    private static readonly TimeSpan ControlTime = TimeSpan.FromSeconds(60);

    public static Command Create(TextWriter output, TextWriter error)
    {
        var defaults = new DrillSettings();
        var story = new Option<DrillTale>("--story")
        {
            Description = "failures: nodes fail one after the other; changes: nodes join, leave, are replaced and weighed anew; "
                + "linearizable: checks a linearizable bucket while links and nodes fail.",
            DefaultValueFactory = _ => defaults.Tale,
        };
        var minutes = Number("--minutes", "How long the linearizable story lasts, 1 to 60.", (int)defaults.Duration.TotalMinutes, 1, 60);
        var history = Value<string>("--history", "FILE", "Writes the calls of the linearizable story as JSON lines; - is standard output.")
            .Refusing(string.IsNullOrWhiteSpace, "the name of a file");
        var nodes = Number("--nodes", $"How many nodes, 3 to {UpSettings.MaxNodes}.", defaults.Nodes, 3, UpSettings.MaxNodes);
        var connections = Number("--connections", $"How many connections make the load, 1 to {DrillSettings.MaxConnections}.", defaults.Connections, 1, DrillSettings.MaxConnections);
        var seconds = Number("--seconds-per-step", "How long each step lasts, after a change the load runs on so long; 2 to 3600 seconds; the pause of a node is 10 s in any case.", (int)defaults.StepTime.TotalSeconds, LeastStepSeconds, 3_600);
        var seed = Number("--seed", "Decides which nodes fail or change, and which keys are written.", defaults.Seed, 0, int.MaxValue);
        var faults = new Option<DrillFault[]>("--faults")
        {
            Description = "The faults, in this order: kill, pause, cut, wipe; all when left out.",
            AllowMultipleArgumentsPerToken = true,
            DefaultValueFactory = _ => [.. defaults.Faults],
        };
        var plain = new Option<bool>("--plain") { Description = "A line a second, as without a terminal." };

        var command = new Command("drill", "Runs a cluster under load, lets its nodes fail one after the other or changes its ring, and checks that no client saw an error and no write is lost.")
        {
            story, nodes, connections, seconds, seed, faults, minutes, history, plain,
        };
        command.Validators.Add(result =>
        {
            // What is no story is refused by the parser already.
            var tale = defaults.Tale;
            if (result.GetResult(story) is { Tokens: [var token] } && !Enum.TryParse(token.Value, ignoreCase: true, out tale)) return;
            OnlyFor(nodes, DrillTale.Failures, DrillTale.Linearizable);
            OnlyFor(faults, DrillTale.Failures);
            OnlyFor(minutes, DrillTale.Linearizable);
            OnlyFor(history, DrillTale.Linearizable);

            void OnlyFor(Option option, params DrillTale[] tales)
            {
                if (result.GetResult(option) is { Implicit: false } && !tales.Contains(tale))
                    result.AddError($"{option.Name} is for --story {string.Join(" or ", tales).ToLowerInvariant()} only.");
            }
        });
        command.SetAction((parsed, cancellationToken) =>
        {
            var tale = parsed.GetValue(story);
            var settings = new DrillSettings
            {
                Tale = tale,
                Nodes = tale == DrillTale.Changes ? ChangeStory.Nodes : parsed.GetValue(nodes),
                RequestsPerKey = tale == DrillTale.Changes ? ChangeStory.RequestsPerKey : defaults.RequestsPerKey,
                Connections = parsed.GetValue(connections),
                StepTime = TimeSpan.FromSeconds(parsed.GetValue(seconds)),
                Seed = parsed.GetValue(seed),
                Faults = parsed.GetValue(faults)!,
                Duration = TimeSpan.FromMinutes(parsed.GetValue(minutes)),
                History = parsed.GetValue(history),
            };
            var screen = settings.History == StandardStreams.Dash ? error : output;
            var isPlain = parsed.GetValue(plain) || screen != Console.Out || Console.IsOutputRedirected;
            IDrillView view = isPlain ? new PlainView(screen) : new LiveView(screen);
            return RunAsync(settings, view, error, cancellationToken);
        });
        return command;
    }

    /// <summary>Runs a drill: 0 when it passed, 1 when it did not, or could not be run.</summary>
    internal static async Task<int> RunAsync(DrillSettings settings, IDrillView view, TextWriter error, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using var interrupt = Programs.CancelOn(PosixSignal.SIGINT, stop);
        using var terminate = Programs.CancelOn(PosixSignal.SIGTERM, stop);
        var directory = Directory.CreateTempSubdirectory("kv-drill-");
        var isWell = false;
        try
        {
            view.Write($"Starting {settings.Nodes} nodes; their data is in {directory.FullName}");
            if (settings.Tale == DrillTale.Linearizable)
            {
                isWell = await RunLinearizableAsync(settings, view, directory, stop.Token);
                return isWell ? 0 : 1;
            }

            var report = await RunAsync(settings, view, directory, stop);
            foreach (var line in report.Lines()) view.Write(line);
            isWell = report.IsWell;
            return report.ExitCode;
        }
        catch (Exception exception) when (exception is CommandException or IOException or UnauthorizedAccessException)
        {
            await error.WriteLineAsync($"The drill could not be run: {exception.Message}");
            return 1;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            await error.WriteLineAsync("The drill was broken off.");
            return 1;
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            await error.WriteLineAsync($"The drill could not go on, because its cluster did not answer: {Failures.ReasonOf(exception)}");
            return 1;
        }
        finally
        {
            if (isWell || !directory.EnumerateFileSystemInfos().Any()) directory.Delete(recursive: true);
            else await error.WriteLineAsync($"The cluster's log and data are in {directory.FullName}");
        }
    }

    private static async Task<DrillReport> RunAsync(DrillSettings settings, IDrillView view, DirectoryInfo directory, CancellationTokenSource stop)
    {
        await using var cluster = await ChildCluster.StartAsync(settings.Nodes, settings.Tale == DrillTale.Failures, directory, stop.Token);
        using var load = Http(cluster.Url, settings.Connections, RequestTime);
        using var control = Http(cluster.Url, 2 * Environment.ProcessorCount + 16, ControlTime);
        using var broken = CancellationTokenSource.CreateLinkedTokenSource(stop.Token);
        var run = new DrillRun(settings, load, control, view).RunAsync(broken.Token);
        var ended = cluster.Ended;
        if (await Task.WhenAny(run, ended) == ended && !stop.IsCancellationRequested)
        {
            await broken.CancelAsync();
            await run.ContinueWith(static _ => { }, CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
            throw new CommandException("The cluster's process ended in the middle of the drill.");
        }
        return await run;
    }

    private static async Task<bool> RunLinearizableAsync(
        DrillSettings settings, IDrillView view, DirectoryInfo directory, CancellationToken cancellationToken)
    {
        await using var history = settings.History is null ? null
            : settings.History == StandardStreams.Dash ? Console.OpenStandardOutput() : File.Create(settings.History);
        await using var nodes = new DrillNodes(settings.Nodes, directory);
        await Parallel.ForAsync(0, settings.Nodes, cancellationToken, async (node, token) => await nodes.StartAsync(node, token));
        var report = await new ConsensusDrill(nodes, settings, view.Write).RunAsync(history, cancellationToken);
        foreach (var line in report.Lines) view.Write(line);
        return report.IsWell;
    }

    private static HttpClient Http(Uri url, int connections, TimeSpan timeout) =>
        new(new SocketsHttpHandler { MaxConnectionsPerServer = connections, UseCookies = false, AllowAutoRedirect = false, UseProxy = false }) { BaseAddress = url, Timeout = timeout };
}
