using OrleansKv.Coordination;

namespace OrleansKv.Changes;

/// <summary>Reads the change feed from outside the nodes, which may run an earlier release.</summary>
internal static class ChangeCalls
{
    private static readonly ChangePage EarlierRelease = new(
        new RequestError(KvErrorCode.ChangesOff, "The node runs an earlier release, which has no change feed. Upgrade all nodes first."),
        [], null, false);

    public static async ValueTask<ChangePage> ReadChangesAsync(
        this IGrainFactory grains, long key, string bucket, ChangesRequest request, CancellationToken cancellationToken)
    {
        try
        {
            return await GrainOf(grains, key).ReadAsync(bucket, request, cancellationToken);
        }
        catch (TypeLoadException exception) when (exception.Message.Contains(nameof(IChangesGrain), StringComparison.Ordinal))
        {
            return EarlierRelease;
        }
    }

    private static IChangesGrain GrainOf(IGrainFactory grains, long key)
    {
        try
        {
            return grains.GetGrain<IChangesGrain>(key);
        }
        catch (ArgumentException)
        {
            // An Orleans client that connected before an upgrade may not know which grain has the interface.
            return grains.GetGrain<IChangesGrain>(GrainId.Create(GrainType.Create("changes"), GrainIdKeyExtensions.CreateIntegerKey(key)));
        }
    }
}
