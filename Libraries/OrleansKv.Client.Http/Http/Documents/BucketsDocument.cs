using System.Text.Json.Serialization;

namespace OrleansKv.Client.Http.Documents;

/// <summary>A page of the list of buckets.</summary>
internal sealed record BucketsDocument([property: JsonRequired] string[] Buckets, string? Next);
