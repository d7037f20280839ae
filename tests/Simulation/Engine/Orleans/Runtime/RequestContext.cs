namespace Orleans.Runtime;

/// <summary>Values that flow from a caller to what it calls, and on.</summary>
public static class RequestContext
{
    private static readonly AsyncLocal<Dictionary<string, object>?> Current = new();

    /// <summary>The values, which are never changed in place, or null when there are none.</summary>
    internal static Dictionary<string, object>? Values
    {
        get => Current.Value;
        set => Current.Value = value;
    }

    /// <summary>The names of the values.</summary>
    public static IEnumerable<string> Keys => Values?.Keys ?? Enumerable.Empty<string>();

    /// <summary>The value of that name, or null.</summary>
    public static object? Get(string key) => Values?.GetValueOrDefault(key);

    /// <summary>Sets a value for the rest of the current flow of control.</summary>
    public static void Set(string key, object value) => Values = new Dictionary<string, object>(Values ?? []) { [key] = value };

    /// <summary>Takes every value away.</summary>
    public static void Clear() => Values = null;
}
