using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using OrleansKv.Client.Api;
using OrleansKv.Silo;

namespace OrleansKv.Tool;

/// <summary><c>kv cluster</c>: nodes as processes of their own. A script does it, which travels with the tool; here it is described, so that help and completion know it.</summary>
internal static class ClusterCommand
{
    /// <summary>The variables in which the script is told the programs of nodes and of the front door.</summary>
    private const string NodeProgram = "KV_SILO";
    private const string FrontDoorProgram = "KV_CLIENT_API";

    /// <summary>Makes the command; why it cannot run goes to <paramref name="error"/>.</summary>
    public static Command Create(TextWriter error)
    {
        var name = new Argument<string?>("NAME") { Description = "node-1 and so on, front-door, or postgres.", Arity = ArgumentArity.ZeroOrOne };
        var data = Text("--data", "The cluster's directory: data/cluster unless named.");
        var port = Text("--port", "The front door's port: 8080 unless named. Nodes listen at the ports after it.");
        var weight = Text("--weight", "The node's weight, 1 to 128.");
        var zone = Text("--zone", "The node's zone.");
        Option[] start =
        [
            Text("--nodes", "How many nodes, 1 to 50."), port, data,
            Text("--fsync", "When the log stores sync: always, never, or interval:250ms."), Text("--silo-port", "The first port between nodes."),
            Text("--gateway-port", "The first port for Orleans clients."),
            Text("--postgres", "Nodes find each other in the database of this connection string, not through seeds."),
            Text("--postgres-port", "Nodes find each other in a PostgreSQL of the cluster's own, at this port."),
            new Option<bool>("--no-postgres") { Description = "Moves a cluster that has used PostgreSQL to seeds, with its data." },
            new Option<bool>("--detach") { Description = "Returns when the cluster is ready, and leaves it running." },
        ];
        return new Command("cluster", "Runs nodes as processes of their own, on this machine.")
        {
            Step("up", "Starts a cluster.", start),
            Step("stop", "Ends all of it, or one process in order.", [name, data]),
            Step("status", "Shows how its processes are.", [data]),
            Step("add", "Starts one more node, which takes over its share of the data.", [name, weight, zone, port, data]),
            Step("remove", "Lets a node hand over what it holds, and ends it; a dead one is given up.", [name, new Option<bool>("--yes") { Description = "Gives a dead node up without asking." }, port, data]),
            Step("kill", "Ends a process as kill -9 does.", [name, data]),
            Step("restart", "Ends a process if it runs, and starts it.", [name, data]),
            Step("freeze", "Lets a process stand still.", [name, data]),
            Step("thaw", "Lets it go on.", [name, data]),
        };

        Command Step(string action, string description, Symbol[] symbols)
        {
            // The script checks its words itself.
            var step = new Command(action, description) { TreatUnmatchedTokensAsErrors = false };
            foreach (var symbol in symbols)
            {
                if (symbol is Argument argument) step.Add(argument);
                if (symbol is Option option) step.Add(option);
            }

            // Scripts may pass the options of `up` to every action.
            foreach (var other in start.Except(step.Options).ToList())
                step.Add(new Option<string?>(other.Name) { Hidden = true, Arity = ArgumentArity.ZeroOrOne });
            step.SetAction((parsed, cancellationToken) => RunAsync([.. parsed.Tokens.Select(static token => token.Value).SkipWhile(static word => word != "cluster").Skip(1)], error, cancellationToken));
            return step;
        }
    }

    private static Option<string?> Text(string name, string description) => new(name) { Description = description, Arity = ArgumentArity.ZeroOrOne };

    private static async Task<int> RunAsync(string[] words, TextWriter error, CancellationToken cancellationToken)
    {
        if (!OperatingSystem.IsLinux())
        {
            await error.WriteLineAsync("kv: `cluster` runs on Linux only. `up` starts a cluster in one process.");
            return 1;
        }

        var start = new ProcessStartInfo("bash", [Path.Combine(AppContext.BaseDirectory, "infra", "cluster", "cluster.sh"), .. words]);
        if (words[0] == "up")
        {
            start.Environment.TryAdd(NodeProgram, typeof(KvCommandLine).Assembly.Location);
            start.Environment.TryAdd(FrontDoorProgram, typeof(ApiOptions).Assembly.Location);
        }

        using var script = Process.Start(start)!;
        // A terminal sends Ctrl-C to both. Either way the script ends its processes first, and this one waits for it.
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, static signal => signal.Cancel = true);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal =>
        {
            signal.Cancel = true;
            using var kill = Process.Start("kill", ["-TERM", script.Id.ToString(CultureInfo.InvariantCulture)]);
        });
        await script.WaitForExitAsync(cancellationToken);
        return script.ExitCode;
    }
}
