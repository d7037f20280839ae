using OrleansKv.Access;

namespace OrleansKv.Changes;

/// <summary>Serves the change feed on the node that took the request. Refusals and failures are results.</summary>
[Alias("kv.IChangesGrain")]
internal interface IChangesGrain : IGrainWithIntegerKey
{
    [Alias("Read"), ResponseTimeout("00:02:00"), AllowClients(AccessNeed.ReadAndList)]
    ValueTask<ChangePage> ReadAsync(string bucket, ChangesRequest request, CancellationToken cancellationToken);
}

/// <summary>Asks for a page of changes.</summary>
/// <param name="Since">A cursor, or <see cref="Now"/>. With null, the feed begins with all keys that exist.</param>
/// <param name="Prefix">What the keys begin with; null or empty: anything.</param>
/// <param name="Limit">The most changes; null: the default of listings.</param>
/// <param name="Wait">How long to wait for a change if there is none, up to <see cref="MaxWait"/>.</param>
/// <param name="WithValues">Whether the changes carry values.</param>
[GenerateSerializer, Immutable, Alias("kv.ChangesRequest")]
internal sealed record ChangesRequest(
    [property: Id(0)] string? Since = null,
    [property: Id(1)] string? Prefix = null,
    [property: Id(2)] int? Limit = null,
    [property: Id(3)] TimeSpan Wait = default,
    [property: Id(4)] bool WithValues = false)
{
    public const string Now = "now";

    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(60);
}

/// <summary>A page of the feed. It names each key once, and may be empty although there is more.</summary>
/// <param name="Error">Why there is no page; null if there is one.</param>
/// <param name="Changes">The changed keys.</param>
/// <param name="Next">The cursor after this page; null with an error.</param>
/// <param name="More">Whether further changes are known already.</param>
[GenerateSerializer, Immutable, Alias("kv.ChangePage")]
internal sealed record ChangePage(
    [property: Id(0)] RequestError? Error,
    [property: Id(1)] ImmutableArray<Change> Changes,
    [property: Id(2)] string? Next,
    [property: Id(3)] bool More);

/// <summary>The latest state of a changed key.</summary>
/// <param name="Key">The key.</param>
/// <param name="IsDeleted">True if it has no value now.</param>
/// <param name="Versions">Its values as in a listing, if they were asked for.</param>
/// <param name="Error">Why this one value cannot be read; usually null.</param>
[GenerateSerializer, Immutable, Alias("kv.Change")]
internal sealed record Change(
    [property: Id(0)] string Key,
    [property: Id(1)] bool IsDeleted,
    [property: Id(2)] ImmutableArray<ValueContent> Versions,
    [property: Id(3)] RequestError? Error = null);
