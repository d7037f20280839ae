using System.Reflection;

namespace OrleansKv.Client.Api.Hosting;

/// <summary>
/// Finds settings that .NET would drop without a word, and durations that are probably not what was meant. It repeats no value but a
/// duration. The binder refuses unknown names within the section <c>Kv</c>.
/// </summary>
internal static class SettingSlips
{
    /// <summary>A front door has no such settings. Whoever misspells one there still believes that it is protected.</summary>
    private static readonly string[] AdminKeys = ["Kv:Access:AdminKey", "Kv:Access:AdminKeyFile"];

    /// <summary>Goes before the check of the bounds, whose refusal it may explain.</summary>
    /// <typeparam name="T">What the section <c>Kv</c> is bound to.</typeparam>
    /// <exception cref="ArgumentException">A name is nearly that of a setting, or a setting has the wrong shape.</exception>
    public static void Check<T>(IConfiguration configuration, TextWriter warnings)
    {
        var settings = SettingsOf(typeof(T), FrontDoorConfiguration.Section).ToList();
        // Sections have no value either, and are told from JSON's null by their children.
        var given = configuration.AsEnumerable()
            .Where(each => each.Value is not null || !configuration.GetSection(each.Key).GetChildren().Any())
            .ToDictionary(StringComparer.OrdinalIgnoreCase);
        foreach (var (name, type) in settings)
        {
            CheckShape(name, type, given);
            if (type == typeof(TimeSpan) && configuration[name] is { } text && DurationText.DoubtOf(name, text) is { } doubt)
                warnings.WriteLine($"Warning: {doubt}");
        }

        var names = settings.Select(static each => each.Name).Union(AdminKeys).ToList();
        foreach (var (key, value) in given.OrderBy(static each => each.Key, StringComparer.Ordinal))
        {
            if (NearMiss.Find(key, value, names, name => configuration[name] is not null) is not { } miss) continue;
            if (miss.IsCertain) throw new ArgumentException(miss.Message);
            warnings.WriteLine($"Warning: {miss.Message}");
        }
    }

    private static void CheckShape(string name, Type type, Dictionary<string, string?> given)
    {
        for (var end = name.LastIndexOf(':'); end > FrontDoorConfiguration.Section.Length; end = name.LastIndexOf(':', end - 1))
        {
            if (!string.IsNullOrEmpty(given.GetValueOrDefault(name[..end])))
                throw new ArgumentException($"{name[..end]} is a section, and takes no value. Name a setting in it, such as {name}.");
        }

        if (name == "Kv:Versioning:ContextSecret" && given.GetValueOrDefault(name) == "")
            throw new ArgumentException($"{name} is empty, as from a variable that is not set. Give it a value, or remove it.");
        if (!name.StartsWith(NearMiss.AccessSection, StringComparison.Ordinal) || type != typeof(string)) return;
        if (given.Keys.Any(key => key.StartsWith($"{name}:", StringComparison.OrdinalIgnoreCase)))
            throw new ArgumentException($"{name} must be one text, and not an array or a section.");
        if (given.TryGetValue(name, out var value) && value is null)
            throw new ArgumentException($"{name} is null. Give it a value, or remove it.");
    }

    private static IEnumerable<(string Name, Type Type)> SettingsOf(Type type, string name) =>
        type.IsClass && !type.IsArray && type.Namespace?.StartsWith(nameof(OrleansKv), StringComparison.Ordinal) == true
            ? type.GetProperties(BindingFlags.Public | BindingFlags.Instance).Where(static each => each.CanWrite)
                .DistinctBy(static each => each.Name).SelectMany(each => SettingsOf(each.PropertyType, $"{name}:{each.Name}"))
            : [(name, Nullable.GetUnderlyingType(type) ?? type)];
}
