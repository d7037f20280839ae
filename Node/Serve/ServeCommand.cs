using System.CommandLine;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Seeds;

namespace OrleansKv.Node.Serve;

/// <summary><c>serve</c>: one node in this process, with a front door of its own.</summary>
internal static class ServeCommand
{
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
        var identity = Flag("--new-identity", "Makes copied data a cluster of its own, for good. Give all copies the same name.");
        var command = new Command(Name, "Runs one node of a cluster of several processes, until it is told to stop.")
        {
            settings, name, members, seeds, address, data, identity, withParent, run,
        };
        command.TreatUnmatchedTokensAsErrors = false;
        command.SetAction((parsed, cancellationToken) =>
        {
            var flags = new ServeFlags(
                parsed.GetValue(name), parsed.GetValue(members), parsed.GetValue(seeds), parsed.GetValue(address), parsed.GetValue(data),
                parsed.GetValue(identity));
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

/// <summary>The short flags of <c>serve</c>; null for one that was not given. A flag wins over the setting that it stands for.</summary>
internal sealed record ServeFlags(string? Name, string? Members, string? Seeds, string? Address, string? Data, string? Identity = null)
{
    private const int HttpPort = 8080;

    /// <summary>
    /// Beside short flags, a stray word is an error and not a warning. <c>--seed a</c> or <c>--members a b</c> would start a wrong cluster.
    /// </summary>
    /// <param name="args">The arguments that are no short flags.</param>
    /// <exception cref="ArgumentException">One of them is not a known setting.</exception>
    public void CheckOthers(string[] args)
    {
        if ((Name ?? Members ?? Seeds ?? Address ?? Data) is null) return;
        var warnings = new StringWriter();
        ProgramArguments.Check([.. args.Select(static argument => argument == ProgramArguments.Verbose ? "" : argument)], warnings);
        if (warnings.ToString().Length == 0) return;
        throw new ArgumentException(
            "An argument is neither a flag nor a known setting. The flags are --name, --members, --seeds, --address, --data and "
            + "--new-identity. Write lists with commas and without spaces, and settings as --Kv:Section:Name=VALUE.");
    }

    /// <summary>It is no setting, so that a copied configuration cannot bring it into the original cluster.</summary>
    /// <exception cref="ArgumentException">The name cannot be used.</exception>
    public NewIdentity? ReadIdentity() => Identity is null ? null : new NewIdentity(Identity) is var named && named.IsValid() ? named
        : throw new ArgumentException($"--new-identity needs a name of 1 to {NewIdentity.MaxLength} letters, digits and hyphens.");

    /// <exception cref="ArgumentException">The address cannot be used.</exception>
    public void ApplyTo(ConfigurationManager configuration)
    {
        var settings = new Dictionary<string, string?>
        {
            ["Kv:Node:Name"] = Name,
            ["Kv:Members"] = Members,
            ["Kv:Clustering:Seeds"] = Seeds,
            ["Kv:Store:Directory"] = Data,
        };
        if (Address is not null)
        {
            var given = Seed.Parse(Address, defaultPort: 0, "--address");
            var address = ServeConfiguration.Resolve(given.Host);
            settings["Kv:Node:AdvertisedAddress"] = address.ToString();
            if (given.Port > 0) settings["Kv:Node:SiloPort"] = given.Port.ToString(CultureInfo.InvariantCulture);
            settings["Kv:Node:BindAddress"] = configuration["Kv:Node:BindAddress"] ?? address.ToString();
            if (!FrontDoorApplication.HasUrl(configuration)) settings["urls"] = $"http://{new IPEndPoint(address, HttpPort)}";
        }

        configuration.AddInMemoryCollection(settings.Where(static setting => setting.Value is not null));
    }
}
