using System.Text;
using Orleans.Metadata;

namespace OrleansKv.Services.Access.Clients;

/// <summary>
/// The grains that no client may call once access keys are in force: those that the nodes have for each other, and those of Orleans that
/// look into silos, or steer them. <see cref="GatewayGuard"/> cuts off who tries.
/// </summary>
internal sealed class ClosedGrains(
    NodeCatalog catalog, PeerTrust trust, GrainTypeResolver types, IGrainFactory grains, ILogger<ClosedGrains> logger)
{
    private readonly Lazy<List<GrainType>> _closed = new(() =>
    [
        .. typeof(ClosedGrains).Assembly.GetTypes()
            .Where(static type => !type.IsAbstract && type.IsAssignableTo(typeof(Grain)) && !type.IsAssignableTo(typeof(IOpenToClients)))
            .Select(types.GetGrainType),
        grains.GetGrain<IManagementGrain>(0).GetGrainId().Type,
    ]);

    private static ReadOnlySpan<byte> OfSilos => "sys.svc."u8;

    /// <summary>What an Orleans client asks a silo for by itself: the types of grains that there are.</summary>
    private static ReadOnlySpan<byte> Manifest => "sys.svc.manifest"u8;

    /// <summary>Whether a grain of this type is closed now. Logs it: the caller, who is cut off, is not told why.</summary>
    public bool Refuses(ReadOnlySpan<byte> type)
    {
        // A new cluster without keys serves everybody's programs from its first moment on, before its nodes have heard from each other.
        if ((!trust.HasKeys && !catalog.AwaitsImport) || !IsClosed(type)) return false;
        logger.ClientCutOff(Encoding.UTF8.GetString(type));
        return true;
    }

    private bool IsClosed(ReadOnlySpan<byte> type)
    {
        if (type.StartsWith(OfSilos)) return !type.SequenceEqual(Manifest);
        foreach (var closed in _closed.Value)
            if (type.SequenceEqual(closed.AsSpan())) return true;
        return false;
    }
}
