using System.Collections.Immutable;

namespace OrleansKv.Client.Transport;

/// <summary>A page of a list. It may have no names, and not be the last.</summary>
/// <param name="Names">The names.</param>
/// <param name="Next">The token of the next page; null after the last one.</param>
internal sealed record ListPage(ImmutableArray<string> Names, string? Next);
