using System.CommandLine;
using System.CommandLine.Invocation;
using System.Globalization;
using System.Security.Cryptography;
using OrleansKv.Simulation.Replication;
using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.Scenarios;

namespace OrleansKv.Simulation.CommandLine;

/// <summary>The options of <c>kv sim</c>: their names, their bounds, and what they come to.</summary>
internal sealed class SimArguments
{
    public const int MinNodes = 3;
    public const int MaxNodes = 9;
    public const int MaxClients = 100;
    public const int MaxOperations = 10_000;
    public const int MaxInjections = 10_000;
    public const int MaxRuns = 10_000_000;
    public const int MaxJobs = 256;
    public const double MaxMinutes = 7 * 24 * 60;

    private readonly Option<ulong?> _seed = new("--seed") { Description = "The first seed. Alone: that one run. Without it a fresh one is drawn, and printed." };
    private readonly Option<int?> _runs = Number("--runs", 1, MaxRuns, $"How many runs, each with the next seed; {SimSettings.DefaultRuns} when nothing else is said.");
    private readonly Option<double?> _minutes = Minutes("--minutes", "As many runs as begin within so many minutes.");
    private readonly Option<string?> _faults = new("--faults") { Description = "The kinds of faults, with commas between them; 'all': the seed chooses among all (default); 'none'.", HelpName = "LIST|all|none" };
    private readonly Option<bool> _fixedRing = new("--fixed-ring") { Description = "Has no seed choose changes of the ring, which make a run longer." };
    private readonly Option<bool> _wrongClock = new("--wrong-clock") { Description = "Adds a wrong clock to the faults of every seed." };
    private readonly Option<bool?> _linearizable = new("--linearizable")
    {
        Description = "All clients use linearizable buckets; with 'false', none does. Otherwise the seed may add some that do.",
    };
    private readonly Option<bool> _transactions = new("--transactions")
    {
        Description = "All clients run transactions that append to lists. Their history is checked for strict serializability.",
    };
    private readonly Option<bool> _raises = new("--raises") { Description = "All buckets begin with a small n, which rises." };
    private readonly Option<bool> _backups =
        new("--backups") { Description = "Only transactions, while backups and increments are taken." };
    private readonly Option<bool> _collections =
        new("--collections") { Description = "With --transactions or --backups: the lists are Redis lists, stored in small pages." };

    private readonly Option<bool> _partitions =
        new("--partitions") { Description = "The buckets have partitions, and clients append, trim and read ranges." };
    private readonly Option<bool?> _changes = new("--changes")
    {
        Description = "Every run has mirrors that follow change feeds; with 'false', none has. Otherwise half of the runs have some.",
    };
    private readonly Option<bool?> _defaults = new("--defaults")
    {
        Description = "Every run has the default settings; with 'false', none has. Otherwise one run in eight has them.",
    };
    private readonly Option<string> _scenario = new("--scenario")
    {
        Description = "Runs fixed steps in place of random clients and faults. A planted bug of consensus chooses its own by default.",
        HelpName = "NAME",
    };
    private readonly Option<bool> _replication = new("--replication")
    {
        Description = "Runs two linked clusters that both take writes. A planted bug of replication implies it.",
    };

    private readonly Option<int?> _nodes = Number("--nodes", MinNodes, MaxNodes, $"Nodes, {MinNodes} to {MaxNodes}; otherwise the seed decides.");
    private readonly Option<int?> _clients = Number("--clients", 1, MaxClients, $"Clients, 1 to {MaxClients}; otherwise the seed decides.");
    private readonly Option<int?> _operations = Number("--operations", 1, MaxOperations, $"Operations of each client at most, 1 to {MaxOperations}; otherwise the seed decides.");
    private readonly Option<int?> _injections = Number("--injections", 0, MaxInjections, $"Injections of each kind of fault at most, 0 to {MaxInjections}; otherwise no limit.");
    private readonly Option<string?> _planted = new("--planted") { Description = "Plants a known bug, which the simulator must find; 'list' names them.", HelpName = "NAME|list" };
    private readonly Option<bool> _trace = new("--trace") { Description = "Writes every event of the one run to standard output, and all else to standard error." };
    private readonly Option<bool> _hashes = new("--hashes") { Description = "Writes the hash of each run's trace to standard output, and all else to standard error." };
    private readonly Option<bool> _shrink = new("--shrink") { Description = "Cuts the first failing run down to the smallest one found that fails alike." };
    private readonly Option<double?> _shrinkMinutes = Minutes("--shrink-minutes", "How long --shrink takes at most; 1 minute by default.");
    private readonly Option<int?> _jobs = Number("--jobs", 1, MaxJobs, "Worlds that run at once; one a core by default. No result depends on it.");

    private readonly RootCommand _root;

    public SimArguments()
    {
        _scenario.AcceptOnlyFromAmong([.. DirectedScenario.All.Select(static scenario => scenario.Name)]);
        _faults.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && !FaultNames.TryParse(token.Value, out _, out var error)) result.AddError(error!);
        });
        _planted.Validators.Add(static result =>
        {
            if (result.Tokens is [var token] && PlantedBugNames.ErrorOf(token.Value) is { } error) result.AddError(error);
        });
        _root = new RootCommand("Runs and checks whole clusters in a simulated world, seed by seed. See docs/internals/simulation.md.")
        {
            _seed, _runs, _minutes, _faults, _fixedRing, _linearizable, _changes, _scenario, _nodes, _clients, _operations, _injections,
            _planted, _trace, _hashes, _shrink, _shrinkMinutes, _jobs, _replication, _defaults, _wrongClock, _transactions, _raises,
            _backups, _partitions, _collections,
        };
    }

    /// <summary>Parses a command line; <see cref="ErrorsOf"/> says what is wrong with it.</summary>
    /// <param name="args">The words.</param>
    /// <param name="run">Does what a correct one asks for, and returns the exit code.</param>
    public ParseResult Parse(IReadOnlyList<string> args, Func<SimSettings, Task<int>> run)
    {
        _root.SetAction((parsed, _) => run(Read(parsed)));
        return _root.Parse(args);
    }

    /// <summary>What is wrong with each option, or else with several together.</summary>
    public IReadOnlyList<string> ErrorsOf(ParseResult parsed)
    {
        if (parsed.Errors.Count > 0) return [.. parsed.Errors.Select(static error => error.Message)];
        // Of a request for help the other options are not read.
        return parsed.Action is SynchronousCommandLineAction ? [] : ErrorsTogether(parsed);
    }

    /// <summary>What a command line without errors asks for.</summary>
    public SimSettings Read(ParseResult parsed)
    {
        var seed = parsed.GetValue(_seed);
        var minutes = parsed.GetValue(_minutes);
        FaultNames.TryParse(parsed.GetValue(_faults) ?? FaultNames.All, out var faults, out _);
        var planted = parsed.GetValue(_planted);
        return new SimSettings
        {
            First = new SimulationOptions
            {
                Seed = seed ?? (ulong)RandomNumberGenerator.GetInt32(1, int.MaxValue),
                Faults = faults,
                FixedRing = parsed.GetValue(_fixedRing),
                WrongClock = parsed.GetValue(_wrongClock),
                Linearizable = parsed.GetValue(_linearizable),
                Transactions = parsed.GetValue(_transactions),
                Raises = parsed.GetValue(_raises),
                Backups = parsed.GetValue(_backups),
                Partitions = parsed.GetValue(_partitions),
                Collections = parsed.GetValue(_collections),
                Changes = parsed.GetValue(_changes),
                Defaults = parsed.GetValue(_defaults),
                Scenario = parsed.GetValue(_scenario) ?? (ShapesRandomRun(parsed) ? null : DirectedScenario.Finding(planted)?.Name),
                Nodes = parsed.GetValue(_nodes),
                Clients = parsed.GetValue(_clients),
                Operations = parsed.GetValue(_operations),
                Injections = parsed.GetValue(_injections),
                PlantedBug = planted,
                Replication = parsed.GetValue(_replication) || ReplicationRun.Finds.Any(each => each.Bug == planted),
            },
            IsFresh = seed is null,
            Runs = parsed.GetValue(_runs) ?? (minutes, seed) switch
            {
                (not null, _) => null,
                (_, not null) => 1,
                _ => SimSettings.DefaultRuns,
            },
            Time = minutes is { } limit ? TimeSpan.FromMinutes(limit) : null,
            Jobs = parsed.GetValue(_jobs) ?? Environment.ProcessorCount,
            Trace = parsed.GetValue(_trace),
            Hashes = parsed.GetValue(_hashes),
            ShrinkTime = parsed.GetValue(_shrink) ? TimeSpan.FromMinutes(parsed.GetValue(_shrinkMinutes) ?? 1) : null,
            ListPlantedBugs = planted == PlantedBugNames.List,
        };
    }

    private bool ShapesRandomRun(ParseResult parsed) =>
        new Option[] { _faults, _fixedRing, _linearizable, _changes, _defaults, _nodes, _clients, _operations, _injections, _shrink }
            .Concat([_wrongClock, _transactions, _raises, _backups, _partitions])
            .Any(option => parsed.GetResult(option) is { Implicit: false });

    private List<string> ErrorsTogether(ParseResult parsed)
    {
        var seed = parsed.GetValue(_seed);
        var runs = parsed.GetValue(_runs) ?? 1;
        var isOne = seed is not null && runs == 1 && parsed.GetValue(_minutes) is null;
        var trace = parsed.GetValue(_trace);
        List<string> errors = [];
        if (trace && !isOne) errors.Add("--trace is for one run: it needs --seed, and neither --runs nor --minutes.");
        if (trace && parsed.GetValue(_hashes)) errors.Add("--trace and --hashes both write to standard output: choose one.");
        if (parsed.GetValue(_shrinkMinutes) is not null && !parsed.GetValue(_shrink)) errors.Add("--shrink-minutes needs --shrink.");
        if (parsed.GetValue(_changes) == true && parsed.GetValue(_linearizable) == true)
            errors.Add("--changes needs plain buckets, which --linearizable leaves out.");
        if (parsed.GetValue(_scenario) is not null && ShapesRandomRun(parsed))
            errors.Add("--scenario has its own nodes, clients and faults, and cannot be shrunk.");
        if (parsed.GetValue(_replication)
            && new Option[] { _scenario, _linearizable, _changes }.Any(option => parsed.GetResult(option) is { Implicit: false }))
            errors.Add("--replication has its own clients: leave out --scenario, --linearizable and --changes.");
        if (parsed.GetValue(_replication) && parsed.GetValue(_defaults) == true)
            errors.Add("--replication needs a short grace period: leave out --defaults.");
        if (parsed.GetValue(_transactions)
            && new Option[] { _replication, _linearizable, _changes }.Any(option => parsed.GetResult(option) is { Implicit: false }))
            errors.Add("--transactions has its own clients: leave out --replication, --linearizable and --changes.");
        if (Array.Find([_raises, _backups, _partitions], option => parsed.GetValue(option)) is { } own
            && new Option[] { _replication, _linearizable, _transactions }.Any(option => parsed.GetResult(option) is { Implicit: false }))
            errors.Add($"{own.Name} has its own clients: leave out --replication, --linearizable and --transactions.");
        if (parsed.GetValue(_collections) && !parsed.GetValue(_transactions) && !parsed.GetValue(_backups))
            errors.Add("--collections needs --transactions or --backups.");
        if (parsed.GetValue(_partitions)
            && new Option[] { _raises, _backups, _changes }.Any(option => parsed.GetResult(option) is { Implicit: false }))
            errors.Add("--partitions has its own clients: leave out --raises, --backups and --changes.");
        if (seed > ulong.MaxValue - (ulong)(runs - 1)) errors.Add("--seed and --runs go beyond the last seed.");
        return errors;
    }

    private static Option<int?> Number(string name, int least, int most, string description)
    {
        var option = new Option<int?>(name) { Description = description };
        option.Validators.Add(result =>
        {
            // What is not a number is refused by the parser already.
            if (result.Tokens is [var token] && int.TryParse(token.Value, out var value) && (value < least || value > most))
                result.AddError($"{name} must be {least} to {most}; it is {value}.");
        });
        return option;
    }

    private static Option<double?> Minutes(string name, string description)
    {
        var option = new Option<double?>(name) { Description = description };
        option.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && double.TryParse(token.Value, CultureInfo.InvariantCulture, out var value) && !(value > 0 && value <= MaxMinutes))
                result.AddError(string.Create(CultureInfo.InvariantCulture, $"{name} must be above 0 and at most {MaxMinutes}; it is {value}."));
        });
        return option;
    }
}
