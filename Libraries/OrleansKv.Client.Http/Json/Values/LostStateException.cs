namespace OrleansKv.Client.Json.Values;

/// <summary>A stored value has state that its type shows, but cannot take.</summary>
internal sealed class LostStateException(Type type, string path) : InvalidOperationException(
    $"A read as {type.Name} would lose what is stored at {path}. Give it a public setter or a constructor parameter, or a field "
    + "[JsonInclude]. If it is computed, mark it [JsonIgnore]. SetAsync replaces the whole value.");
