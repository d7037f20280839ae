using System.Globalization;
using System.Reflection;
using System.Text.RegularExpressions;
using OrleansKv.Client;

namespace OrleansKv.Infra.Reference;

/// <summary>The reference takes defaults and bounds from comments. Those that are plain quantities are checked against the code.</summary>
public sealed class SettingCommentTests
{
    private static readonly Dictionary<string, double> Units = new()
    {
        [""] = 1,
        ["byte"] = 1,
        ["KiB"] = 1L << 10,
        ["MiB"] = 1L << 20,
        ["GiB"] = 1L << 30,
        ["TiB"] = 1L << 40,
        ["µs"] = TimeSpan.TicksPerMicrosecond,
        ["ms"] = TimeSpan.TicksPerMillisecond,
        ["s"] = TimeSpan.TicksPerSecond,
        ["min"] = TimeSpan.TicksPerMinute,
        ["hour"] = TimeSpan.TicksPerHour,
        ["day"] = TimeSpan.TicksPerDay,
    };

    [Fact]
    public void Stated_defaults_are_those_of_the_code()
    {
        var stated = SettingsPage.All.Select(static setting => (setting.Property, Value: Parse(setting.Default, setting.Property)))
            .Where(static row => row.Value is not null && Nullable.GetUnderlyingType(row.Property.PropertyType) is null).ToList();

        Assert.True(stated.Count > 100, $"Only {stated.Count} defaults were understood.");
        Assert.All(stated, static row => Assert.Equal(row.Value, row.Property.GetValue(Setting.OwnerOf(row.Property))));
    }

    [Fact]
    public void Options_accept_their_stated_bounds_and_refuse_the_next_value()
    {
        var bounds = (
            from setting in SettingsPage.All
            where ValidateOf(setting.Property) is not null
            let ends = setting.Bounds.Split(" to ")
            where ends.Length == 2
            from end in ends.Index()
            let value = Parse(end.Item, setting.Property)
            where value is not (null or int.MaxValue)
            select (setting.Property, Inside: value, Outside: Parse(end.Item, setting.Property, end.Index == 0 ? -1 : 1))).ToList();

        Assert.True(bounds.Count > 150, $"Only {bounds.Count} bounds were understood.");
        Assert.All(bounds, static bound =>
        {
            Assert.False(Refuses(bound.Property, bound.Inside));
            Assert.True(Refuses(bound.Property, bound.Outside));
        });
    }

    private static MethodInfo? ValidateOf(PropertyInfo property) => property.DeclaringType!.GetMethod("Validate", Product.Declared, []);

    /// <summary>An error about another setting, whose bound depends on this one, does not count.</summary>
    private static bool Refuses(PropertyInfo property, object? value)
    {
        var options = Setting.OwnerOf(property);
        if (options is not KvClientOptions) options.GetType().GetProperty("ConnectionString")?.SetValue(options, "Host=localhost");
        property.SetValue(options, value);
        var error = Record.Exception(() => ValidateOf(property)!.Invoke(options, null))?.InnerException;
        return error is not null && Regex.IsMatch(error.Message, $@"^\S*\b{property.Name}\b|'{property.Name}'");
    }

    /// <summary>The value that a text stands for, moved by a small step. Null for prose.</summary>
    private static object? Parse(string text, PropertyInfo property, int step = 0)
    {
        var type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
        if (type == typeof(bool)) return bool.TryParse(text, out var flag) ? flag : null;
        if (type == typeof(string)) return Regex.IsMatch(text, "^`[^`]+`$") ? text.Trim('`') : null;
        var quantity = Regex.Match(text, $@"^([\d,.]+)(?: ({string.Join('|', Units.Keys.Skip(1))})(?:ute)?s?)?$");
        if (!quantity.Success) return null;
        var number = double.Parse(quantity.Groups[1].Value, CultureInfo.InvariantCulture) * Units[quantity.Groups[2].Value];
        if (type == typeof(TimeSpan)) return TimeSpan.FromTicks((long)Math.Round(number) + step);
        return type == typeof(double) ? number + (step * 1e-6) : Convert.ChangeType(number + step, type, CultureInfo.InvariantCulture);
    }
}
