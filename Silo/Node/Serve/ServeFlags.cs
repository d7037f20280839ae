using System.Globalization;
using System.Net;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Seeds;

namespace OrleansKv.Silo.Serve;

/// <summary>The short flags of <c>serve</c>; null for one that was not given. A flag wins over the setting that it stands for.</summary>
internal sealed record ServeFlags(string? Name, string? Members, string? Seeds, string? Address, string? Data)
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
        ProgramArguments.Check(args, warnings);
        if (warnings.ToString().Length == 0) return;
        throw new ArgumentException(
            "An argument is neither a flag nor a known setting. The flags are --name, --members, --seeds, --address and --data. "
            + "Write lists with commas and without spaces, and settings as --Kv:Section:Name=VALUE.");
    }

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
