using System.Reflection;

namespace OrleansKv.Client.Api.Hosting;

/// <summary>Warns of settings that are valid, but probably not what was meant. They keep their meaning, so scripts keep working.</summary>
internal static class SettingSlips
{
    private static readonly string[] AdminKeys = ["Kv:Access:AdminKey", "Kv:Access:AdminKeyFile"];

    /// <summary>Goes before the check of the bounds, whose refusal it may explain. It repeats no value but a duration.</summary>
    /// <typeparam name="T">What the section <c>Kv</c> is bound to.</typeparam>
    public static void Warn<T>(IConfiguration configuration, TextWriter warnings)
    {
        // Kubernetes describes a service named kv-redis in variables such as KV_REDIS_PORT=tcp://...
        var unread = configuration.AsEnumerable()
            .Where(static each => each.Value is { Length: > 0 } value && !value.StartsWith("tcp://", StringComparison.Ordinal)
                && !each.Key.StartsWith("Kv:", StringComparison.OrdinalIgnoreCase))
            .ToLookup(static each => LettersOf(each.Key), static each => each.Key);
        foreach (var (name, type) in SettingsOf(typeof(T), FrontDoorConfiguration.Section))
        {
            if (configuration[name] is not { } text)
            {
                foreach (var slip in SlipsOf(name, unread))
                    warnings.WriteLine(
                        $"Warning: {slip} has no effect. If it is meant for OrleansKv, write {name}, or {name.Replace(":", "__")}.");
            }
            else if (type == typeof(TimeSpan) && DurationText.DoubtOf(name, text) is { } doubt)
            {
                warnings.WriteLine($"Warning: {doubt}");
            }
            else if (AdminKeys.Contains(name) && AdminKeys.All(key => string.IsNullOrEmpty(configuration[key])))
            {
                warnings.WriteLine($"Warning: {name} is empty. A cluster that has no access key yet lets everybody in.");
            }
        }
    }

    /// <summary>The name with other separators, or with a missing or misspelt <c>Kv</c>. The binder refuses slips after that.</summary>
    private static IEnumerable<string> SlipsOf(string name, ILookup<string, string> unread)
    {
        var rest = name[FrontDoorConfiguration.Section.Length..];
        var hasSection = rest.LastIndexOf(':') > 0;
        return unread[LettersOf(name)].Union(unread.SelectMany(static keys => keys).Where(key =>
            $":{key}".EndsWith(rest, StringComparison.OrdinalIgnoreCase)
            && (hasSection || key.Contains("kv", StringComparison.OrdinalIgnoreCase))));
    }

    private static string LettersOf(string name) => string.Concat(name.Where(char.IsLetter)).ToUpperInvariant();

    private static IEnumerable<(string Name, Type Type)> SettingsOf(Type type, string name) =>
        type.IsClass && type.Namespace?.StartsWith(nameof(OrleansKv), StringComparison.Ordinal) == true
            ? type.GetProperties(BindingFlags.Public | BindingFlags.Instance).Where(static each => each.CanWrite)
                .DistinctBy(static each => each.Name).SelectMany(each => SettingsOf(each.PropertyType, $"{name}:{each.Name}"))
            : [(name, Nullable.GetUnderlyingType(type) ?? type)];
}
