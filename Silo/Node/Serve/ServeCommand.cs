using System.CommandLine;

namespace OrleansKv.Silo.Serve;

/// <summary><c>serve</c>: one node in this process, with a front door of its own.</summary>
internal static class ServeCommand
{
    /// <summary>The command's name.</summary>
    public const string Name = "serve";

    /// <summary>Has the node listen to the process that has started it: <see cref="ParentLink"/>.</summary>
    public const string WithParent = "--with-parent";

    /// <summary>Names the run of <c>kv up</c> that the node belongs to.</summary>
    public const string Run = "--up-run";

    /// <summary>Makes the command; why a start fails goes to <paramref name="error"/>.</summary>
    public static Command Create(TextWriter error)
    {
        var settings = new Argument<string[]>("settings")
        {
            Description = "Settings as --Kv:Node:Name=node-1; also from appsettings.json and the environment (Kv__Node__Name). "
            + "docs/reference/settings.md lists them.",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var withParent = new Option<bool>(WithParent) { Hidden = true };
        var run = new Option<string>(Run) { Hidden = true };
        var name = Flag("--name", "Kv:Node:Name: the node's name, the same after every restart.");
        var members = Flag("--members", "Kv:Members: the initial nodes, as name[/zone[/weight]],... The same on all nodes.");
        var seeds = Flag("--seeds", "Kv:Clustering:Seeds: seed nodes, as host[:port],... The port is 11111 when left out.");
        var address = Flag("--address", "The advertised host[:silo-port]. By default the node also binds there, with HTTP at port 8080.");
        var data = Flag("--data", "Kv:Store:Directory: where the node keeps its data; data when left out.");
        var command = new Command(Name, "Runs one node of a cluster of several processes, until it is told to stop.")
        {
            settings, name, members, seeds, address, data, withParent, run,
        };
        command.TreatUnmatchedTokensAsErrors = false;
        command.SetAction((parsed, cancellationToken) =>
        {
            var flags = new ServeFlags(
                parsed.GetValue(name), parsed.GetValue(members), parsed.GetValue(seeds), parsed.GetValue(address), parsed.GetValue(data));
            string[] args = [.. parsed.GetValue(settings) ?? [], .. parsed.UnmatchedTokens];
            return NodeProcess.RunAsync(args, flags, parsed.GetValue(withParent), parsed.GetValue(run), error, cancellationToken);
        });
        return command;
    }

    private static Option<string> Flag(string name, string description)
    {
        var flag = new Option<string>(name) { Description = description };
        // Without a value of its own, a flag would take the next setting.
        flag.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: "" or ['-', '-', ..] }]) result.AddError($"{name} needs a value.");
        });
        return flag;
    }
}
