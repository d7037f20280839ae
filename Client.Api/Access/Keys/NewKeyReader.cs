using System.Collections.Immutable;
using System.Text.Json;
using OrleansKv.Access;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Api.Access.Keys;

/// <summary>What a new access key is to be like.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Life">How long it is to be taken; null: for ever.</param>
/// <param name="Grants">What it may do.</param>
internal sealed record NewKey(string Name, TimeSpan? Life, ImmutableArray<AccessGrant> Grants);

/// <summary>
/// Reads a new access key from JSON, strictly: a misspelt field that were passed over would make another key than its owner believes.
/// </summary>
internal static class NewKeyReader
{
    /// <summary>Who wants more wants a key that does not expire.</summary>
    private static readonly TimeSpan MaxLife = TimeSpan.FromDays(36_500);

    /// <summary>Reads a document.</summary>
    public static NewKey Read(ReadOnlyMemory<byte> json) =>
        JsonInput.ReadObject(json).EnumerateObject().Aggregate(new NewKey("", null, []), With);

    private static NewKey With(NewKey key, JsonProperty field) => (field.Name, field.Value.ValueKind) switch
    {
        ("name", _) => key with { Name = JsonInput.TextOf(field.Value) ?? throw new BadInputException("name must be a text.") },
        ("expires", JsonValueKind.Null) => key with { Life = null },
        ("expires", _) when TtlText.TryParse(JsonInput.TextOf(field.Value), out var life) && life <= MaxLife => key with { Life = life },
        ("expires", _) => throw new BadInputException($"expires must be null, or {TtlText.Rule}; and no more than {TtlText.Of(MaxLife)}."),
        ("grants", JsonValueKind.Array) => key with { Grants = [.. field.Value.EnumerateArray().Select(ReadGrant)] },
        ("grants", _) => throw new BadInputException("grants must be a list."),
        _ => throw new BadInputException($"The field '{field.Name}' is not known; known are: name, expires, grants."),
    };

    private static AccessGrant ReadGrant(JsonElement element) => element.ValueKind == JsonValueKind.Object
        ? element.EnumerateObject().Aggregate(new AccessGrant(null, AccessRights.None), With)
        : throw BadGrant();

    private static AccessGrant With(AccessGrant grant, JsonProperty field) => (field.Name, field.Value.ValueKind) switch
    {
        ("buckets", JsonValueKind.Null or JsonValueKind.String) => grant with { Buckets = field.Value.GetString() },
        ("rights", JsonValueKind.Array) => grant with { Rights = field.Value.EnumerateArray().Aggregate(AccessRights.None, With) },
        _ => throw BadGrant(),
    };

    private static AccessRights With(AccessRights rights, JsonElement name) => RightNames.Find(JsonInput.TextOf(name)) is { } right
        ? rights | right
        : throw new BadInputException($"rights must be a list of {string.Join(", ", RightNames.Names)}.");

    private static BadInputException BadGrant() => new("Each grant must be an object with buckets and rights.");
}
