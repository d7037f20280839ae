using OrleansKv.Access;

namespace OrleansKv.DataTypes;

/// <summary>Expiry and partial reads. The same grain as <see cref="IDataGrain"/>.</summary>
[Alias("kv.IExtendedDataGrain"), DefaultGrainType("data")]
internal interface IExtendedDataGrain : IGrainWithIntegerKey
{
    /// <summary>Carries out an operation that has a <see cref="DataUpdate.Ttl"/>.</summary>
    [Alias("UpdateWithTtl"), AllowClients(AccessNeed.Write)]
    ValueTask<DataResult> UpdateWithTtlAsync(DataUpdate request, CancellationToken cancellationToken);

    /// <summary>Reads a part of a set or a map, as JSON.</summary>
    [Alias("GetPart"), AllowClients(AccessNeed.Read)]
    ValueTask<GetResult> GetPartAsync(GetRequest request, DataPart part, CancellationToken cancellationToken);

    /// <summary>Reads a page. It has a method of its own, so that a node that knows no pages fails instead of sending all.</summary>
    [Alias("GetPage"), AllowClients(AccessNeed.Read)]
    ValueTask<GetResult> GetPageAsync(GetRequest request, DataPart part, CancellationToken cancellationToken);
}

/// <summary>What to read of a set or a map.</summary>
/// <param name="Fields">The names that lead to a field of a map, outermost first; none for the value itself.</param>
/// <param name="Element">Asks whether the set there has this element.</param>
/// <param name="IsCount">Asks how many elements the set there has.</param>
[GenerateSerializer, Immutable, Alias("kv.DataPart")]
internal sealed record DataPart(
    [property: Id(0)] ImmutableArray<string> Fields,
    [property: Id(1)] string? Element = null,
    [property: Id(2)] bool IsCount = false)
{
    /// <summary>Asks for a page with at most so many elements or fields.</summary>
    [Id(3)]
    public int? Limit { get; init; }

    /// <summary>Asks for the page that follows this element or field.</summary>
    [Id(4)]
    public string? After { get; init; }

    public bool IsPage => Limit is not null || After is not null;
}

/// <summary>Sends requests by the interface that they need.</summary>
internal static class DataCalls
{
    public static ValueTask<DataResult> SendAsync(this IDataGrain grain, DataUpdate request, CancellationToken cancellationToken) =>
        request.Ttl is null
            ? grain.UpdateAsync(request, cancellationToken)
            : grain.AsReference<IExtendedDataGrain>().UpdateWithTtlAsync(request, cancellationToken);

    public static ValueTask<GetResult> ReadPartAsync(
        this IDataGrain grain, GetRequest request, DataPart part, CancellationToken cancellationToken) =>
        part.IsPage
            ? grain.AsReference<IExtendedDataGrain>().GetPageAsync(request, part, cancellationToken)
            : grain.AsReference<IExtendedDataGrain>().GetPartAsync(request, part, cancellationToken);
}
