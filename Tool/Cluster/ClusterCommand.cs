using System.CommandLine.Parsing;
using System.ComponentModel;
using System.Runtime.InteropServices;
using OrleansKv.Client.Api;
using OrleansKv.Commands;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Processes;
using OrleansKv.Commands.Up;
using OrleansKv.Storage.Files;

namespace OrleansKv.Tool.Cluster;

/// <summary><c>kv cluster</c>: nodes and a front door as processes of their own.</summary>
internal static class ClusterCommand
{
    private const int LastPort = 65_000;
    private const string NodeName = @"^(?!(postgres|front-door|supervisor|initdb)\z)[A-Za-z0-9][A-Za-z0-9-]{0,63}\z";
    private const string OwnSettings =
        "(?i)^Kv__(Members|Redis__Port|Node__(Name|.*Port)|Store__(Directory|Fsync)|Clustering__.*|Api__Meters__[012])$";

    public static Command Create(TextWriter output, TextWriter error)
    {
        var name = Symbols.Optional("NAME", "node-1 and so on, front-door, or postgres.");
        var data = Text("--data", "The cluster's directory: data/cluster unless named.");
        var port = Text("--port", "The front door's port: 8080 unless named. Nodes listen at the ports after it.");
        var weight = Text("--weight", "The node's weight, 1 to 128.");
        var zone = Text("--zone", "The node's zone.");
        Option[] start =
        [
            Text("--nodes", "How many nodes, 1 to 50; default 5."), port, data,
            Text("--fsync", "When the log stores sync: always (default), never, or interval:250ms."),
            Text("--silo-port", "The first port between nodes; default 11111."),
            Text("--gateway-port", "The first port for Orleans clients; default 30000."),
            Text("--redis", "The first port for Redis clients; without it, they are not served."),
            Text("--postgres", "Nodes find each other in the database of this connection string, not through seeds."),
            Text("--postgres-port", "Nodes find each other in a PostgreSQL of the cluster's own, at this port."),
            new Option<bool>("--no-postgres") { Description = "Moves a cluster that has used PostgreSQL to seeds, with its data." },
            new Option<bool>("--detach") { Description = "Returns when the cluster is ready, and leaves it running." },
        ];
        return new Command("cluster", "Runs a local cluster as separate processes. Linux only.")
        {
            Step("up", "Starts a cluster. Also called `start`.", start, "start"),
            Step("stop", "Stops the cluster or one process gracefully. The data stays. Also called `down`.", [name, data], "down"),
            Step("status", "Shows each process's state.", [data]),
            Step("add", "Starts one more node, which takes over its share of the data.", [name, weight, zone, port, data]),
            Step("remove", "Decommissions a node, or removes a dead one.", [name, new Option<bool>("--yes") { Description = "Removes a dead node without asking." }, port, data]),
            Step("kill", "Ends a process as kill -9 does.", [name, data]),
            Step("restart", "Ends a process if it runs, and starts it.", [name, data]),
            Step("freeze", "Pauses a process.", [name, data]),
            Step("thaw", "Ends a pause.", [name, data]),
            Step("supervise", "Restarts processes that end. `up --detach` runs it.", [data]),
        };

        Command Step(string action, string description, Symbol[] symbols, string? alias = null)
        {
            var step = Symbols.Command(action, description, symbols);
            if (alias is not null) step.Aliases.Add(alias);
            // Wrong values end with 1 here, where the parser would end with 2.
            (step.TreatUnmatchedTokensAsErrors, step.Hidden) = (false, action == "supervise");
            // Scripts may pass the options of `up` to every action.
            foreach (var other in start.Except(step.Options).ToList())
                step.Add(new Option<string?>(other.Name) { Hidden = true, Arity = ArgumentArity.ZeroOrOne });
            step.SetAction(async parsed =>
            {
                try
                {
                    await RunAsync(action, parsed, symbols.Contains(name) ? parsed.GetValue(name) : null, output, error);
                }
                catch (Win32Exception exception)
                {
                    throw new CommandException(exception.Message);
                }
                catch (OperationCanceledException)
                {
                    throw Wrong($"{action} was interrupted.");
                }
            });
            return step;
        }
    }

    private static Option<string?> Text(string name, string description) => new(name) { Description = description, Arity = ArgumentArity.ZeroOrOne };

    private static async Task RunAsync(string action, ParseResult parsed, string? name, TextWriter output, TextWriter error)
    {
        if (!OperatingSystem.IsLinux()) throw new CommandException("`cluster` runs on Linux only. `up` starts a cluster in one process.");
        if (action is "add" or "remove" && !Regex.IsMatch(name ?? "", NodeName))
            throw Wrong("the name of a node is expected: up to 64 letters, digits and hyphens.");
        if (name is null ? action is "kill" or "restart" or "freeze" or "thaw" : !Regex.IsMatch(name, @"^[A-Za-z0-9-]+\z"))
            throw Wrong("the name of a process is expected: node-1 and so on, front-door, or postgres.");
        if (parsed.UnmatchedTokens is [var stray, ..]) throw Wrong($"unknown option '{stray}'.");
        var starts = action is "up" or "add" or "restart";
        var (silo, frontDoor) = starts ? (ProgramIn("KV_SILO"), ProgramIn("KV_CLIENT_API")) : (null, null);
        var settings = new ClusterSettings(
            Number("--nodes", UpSettings.MaxNodes) ?? 5, Number("--port") ?? Door.UsualPort, Number("--silo-port") ?? 11_111,
            Number("--gateway-port") ?? 30_000, Value("--postgres") ?? "", Value("--fsync") ?? "always", silo ?? Programs.Node,
            Number("--redis") ?? 0);
        var (postgresPort, noPostgres, detach) = (Number("--postgres-port"), Flag("--no-postgres"), Flag("--detach"));
        if (noPostgres && action != "up") throw Wrong("unknown option '--no-postgres'.");
        if (noPostgres && (settings.Postgres != "" || postgresPort is not null))
            throw Wrong("--no-postgres excludes --postgres and --postgres-port.");
        if (!Regex.IsMatch(Value("--zone") ?? "none", @"^[^\s']{1,128}\z"))
            throw Wrong("a zone has no spaces or quotes, and at most 128 characters.");
        string[] joining = Number("--weight", 128) is { } weight ? [$"Kv__Node__Weight={weight}"] : [];
        if (Value("--zone") is { } zone) joining = [.. joining, $"Kv__Node__Zone={zone}"];
        if (starts && ClusterDirectory.Variables.FirstOrDefault(static variable => Regex.IsMatch(variable, OwnSettings)) is { } own)
            throw new CommandException(
                $"cluster cannot use {own}: it makes that setting itself. Unset it; "
                + $"'{TypedCommand.Name} cluster up --help' lists the options.",
                ExitCode.WrongCommandLine);
        if (starts) CheckVariables(error);
        if (Value("--data") == "") throw Wrong("--data needs a value.");
        var readySeconds = NumberOf("KV_READY_SECONDS", Environment.GetEnvironmentVariable("KV_READY_SECONDS"), 3_600) ?? 60;

        var data = Path.TrimEndingDirectorySeparator(Path.GetFullPath(Value("--data") ?? "data/cluster"));
        DurableFiles.CreateDirectory(data, isPrivate: true);
        var cluster = new LocalCluster(data, output, error) { PostgresPort = postgresPort, ReadySeconds = readySeconds };
        await (action switch
        {
            "up" => UntilSignalAsync(stopping =>
                cluster.UpAsync(settings, frontDoor ?? typeof(ApiOptions).Assembly.Location, noPostgres, detach, stopping)),
            "supervise" => UntilSignalAsync(cluster.SuperviseAsync),
            "status" => cluster.StatusAsync(),
            "stop" when name is null => cluster.StopAsync(),
            "add" => UntilSignalAsync(stopping => new ClusterMembers(cluster, name!, output).AddAsync(silo, joining, stopping)),
            "remove" => new ClusterMembers(cluster, name!, output).RemoveAsync(Flag("--yes")),
            _ when name == "postgres" => cluster.ControlPostgresAsync(action),
            _ => cluster.ControlAsync(action, name!, name == ClusterProcess.FrontDoor ? frontDoor : silo),
        });

        OptionResult? Given(string option) =>
            parsed.CommandResult.Children.OfType<OptionResult>().FirstOrDefault(given => given.Option.Name == option && !given.Implicit);

        bool Flag(string option) => Given(option) is { } given && (given.Tokens is [] ? true : throw Wrong($"{option} takes no value."));

        string? Value(string option) =>
            Given(option) is { } given ? given.Tokens.LastOrDefault()?.Value ?? throw Wrong($"{option} needs a value.") : null;

        int? Number(string option, int most = LastPort) => NumberOf(option, Value(option), most);

        static int? NumberOf(string setting, string? text, int most) => text is null ? null
            : int.TryParse(text, out var number) && number >= 1 && number <= most ? number
            : throw Wrong($"{setting} must be 1 to {most}; it is '{text}'.");
    }

    private static void CheckVariables(TextWriter warnings)
    {
        try
        {
            UpVariables.Read(warnings);
        }
        catch (ArgumentException exception)
        {
            throw new CommandException(exception.Message, ExitCode.WrongCommandLine);
        }
    }

    private static CommandException Wrong(string problem) => new($"cluster: {problem}");

    /// <summary>The full path of the program that a variable names: processes start in another directory.</summary>
    private static string? ProgramIn(string variable) => Environment.GetEnvironmentVariable(variable) is not { Length: > 0 } path ? null
        : File.Exists(path) ? Path.GetFullPath(path) : throw new CommandException($"{variable} names {path}, which is not there.");

    /// <summary>Runs an action that has to clean up when it is interrupted.</summary>
    private static async Task UntilSignalAsync(Func<CancellationToken, Task> run)
    {
        using var stop = new CancellationTokenSource();
        using var interrupt = Programs.CancelOn(PosixSignal.SIGINT, stop);
        using var terminate = Programs.CancelOn(PosixSignal.SIGTERM, stop);
        using var hangUp = Programs.CancelOn(PosixSignal.SIGHUP, stop);
        await run(stop.Token);
    }
}
