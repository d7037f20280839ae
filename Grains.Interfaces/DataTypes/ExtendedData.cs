using OrleansKv.Access;
using OrleansKv.Coordination;

namespace OrleansKv.DataTypes;

/// <summary>
/// Takes the requests with fields that a node of an earlier release would ignore. Such a node lacks this interface, so it fails the call.
/// </summary>
[Alias("kv.IExtendedDataGrain")]
internal interface IExtendedDataGrain : IGrainWithIntegerKey
{
    /// <summary>Carries out an operation that has a <see cref="DataUpdate.Ttl"/>.</summary>
    [Alias("UpdateWithTtl"), AllowClients(AccessNeed.Write)]
    ValueTask<DataResult> UpdateWithTtlAsync(DataUpdate request, CancellationToken cancellationToken);

    /// <summary>Reads a part of a set or a map, as JSON.</summary>
    [Alias("GetPart"), AllowClients(AccessNeed.Read)]
    ValueTask<GetResult> GetPartAsync(GetRequest request, DataPart part, CancellationToken cancellationToken);
}

/// <summary>What to read of a set or a map.</summary>
/// <param name="Fields">The names that lead to a field of a map, outermost first; none for the value itself.</param>
/// <param name="Element">Asks whether the set there has this element.</param>
/// <param name="IsCount">Asks how many elements the set there has.</param>
[GenerateSerializer, Immutable, Alias("kv.DataPart")]
internal sealed record DataPart(
    [property: Id(0)] ImmutableArray<string> Fields,
    [property: Id(1)] string? Element = null,
    [property: Id(2)] bool IsCount = false);

/// <summary>
/// Sends requests by the interface that they need. All start from <see cref="IDataGrain"/>, because an Orleans client that connected before
/// an upgrade may not know which grain has the newer one.
/// </summary>
internal static class DataCalls
{
    private static readonly RequestError EarlierRelease = new RequestError(
        KvErrorCode.QuorumNotMet,
        "All nodes must support expiry and partial reads of data types. The coordinator runs an earlier release. Upgrade it first.")
        .NotDone();

    public static ValueTask<DataResult> SendAsync(this IDataGrain grain, DataUpdate request, CancellationToken cancellationToken) =>
        request.Ttl is null
            ? grain.UpdateAsync(request, cancellationToken)
            : OrRefusalAsync(
                grain.AsReference<IExtendedDataGrain>().UpdateWithTtlAsync(request, cancellationToken),
                static error => new DataResult(error, null));

    public static ValueTask<GetResult> ReadPartAsync(
        this IDataGrain grain, GetRequest request, DataPart part, CancellationToken cancellationToken) =>
        OrRefusalAsync(
            grain.AsReference<IExtendedDataGrain>().GetPartAsync(request, part, cancellationToken),
            static error => new GetResult(error, [], null, null));

    private static async ValueTask<T> OrRefusalAsync<T>(ValueTask<T> call, Func<RequestError, T> refuse)
    {
        try
        {
            return await call;
        }
        catch (TypeLoadException exception) when (exception.Message.Contains(nameof(IExtendedDataGrain), StringComparison.Ordinal))
        {
            return refuse(EarlierRelease);
        }
    }
}
