using System.Text.Json.Serialization;

namespace OrleansKv.Client.Http.Documents;

/// <summary>A page of a bucket's keys.</summary>
internal sealed record KeysDocument([property: JsonRequired] string[] Keys, string? Next);
