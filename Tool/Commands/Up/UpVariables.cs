using OrleansKv.Client.Api.Hosting;
using OrleansKv.Hosting;
using OrleansKv.Silo.Serve;

namespace OrleansKv.Silo.Up;

/// <summary>The <c>Kv__...</c> variables of <c>kv up</c>. Each one takes effect or is refused.</summary>
internal static class UpVariables
{
    private static readonly string[] NodeSections =
        ["Ring", "Versioning", "Coordination", "AntiEntropy", "Gossip", "Handoff", "Reaping", "DataTypes"];

    /// <summary>Whether a variable applies to all nodes.</summary>
    public static bool IsForNodes(string variable) => NodeSections.Any(section => IsIn(section, variable));

    /// <summary>Adds what the variables say to the settings.</summary>
    /// <exception cref="ArgumentException">One does not apply to <c>kv up</c>, or is out of its bounds.</exception>
    /// <exception cref="InvalidOperationException">One is unknown, or not of its type.</exception>
    public static UpSettings Apply(UpSettings settings, IConfiguration variables)
    {
        var section = variables.GetSection(ServeConfiguration.Section);
        var refused = section.AsEnumerable(makePathsRelative: true).Where(static setting => setting.Value is not null)
            .Select(static setting => $"Kv__{setting.Key.Replace(":", "__", StringComparison.Ordinal)}")
            .Where(static name => !IsForNodes(name) && !IsIn("Api", name)).Order(StringComparer.Ordinal).ToList();
        if (refused.Count > 0)
        {
            throw new ArgumentException(
                $"'{TypedCommand.Name} up' cannot use {string.Join(", ", refused)}. It takes variables of the sections Api, "
                + $"{string.Join(", ", NodeSections)}. Unset the others, and use options such as --nodes, --data, --store and --keys, "
                + $"or '{TypedCommand.Name} serve'.");
        }

        if (!section.GetChildren().Any()) return settings;
        var read = ServeConfiguration.Bind(section);
        var api = FrontDoorConfiguration.ReadApi(variables);
        if (section["Api:MaxValueBytes"] is null) api = api with { MaxValueBytes = read.Coordination.MaxValueBytes };
        read.ApplyTo(new KvNodeOptions { Members = UpCluster.Members(settings.Nodes) }).Validate();
        api.Validate();
        return settings with { Api = api, Configure = read.ApplyTo };
    }

    private static bool IsIn(string section, string variable) =>
        variable.StartsWith($"Kv__{section}__", StringComparison.OrdinalIgnoreCase);
}
