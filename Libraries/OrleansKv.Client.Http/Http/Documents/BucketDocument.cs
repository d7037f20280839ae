using System.Text.Json;
using System.Text.Json.Serialization;

namespace OrleansKv.Client.Http.Documents;

/// <summary>
/// A bucket's properties. The type is left out where there is none: nodes of an earlier release refuse what they do not know.
/// </summary>
internal sealed record BucketDocument(
    [property: JsonRequired] int N, [property: JsonRequired] JsonElement R, [property: JsonRequired] JsonElement W,
    [property: JsonRequired] string Conflict, [property: JsonRequired] string Consistency, string? Ttl,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Type);
