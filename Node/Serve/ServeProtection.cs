using System.Net.Sockets;
using OrleansKv.Admission.Gate;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Hosting;
using OrleansKv.Node.Hosting;
using OrleansKv.Node.Stores;
using OrleansKv.Services.Backup;

namespace OrleansKv.Node.Serve;

/// <summary>Applies <see cref="ProtectedMode"/> to all addresses in the settings of <c>serve</c>.</summary>
internal static class ServeProtection
{
    /// <summary>Goes before the silo. Only the store can tell whether keys were created, so a node with data is checked later.</summary>
    /// <exception cref="ArgumentException">The node has no data, and must not start.</exception>
    public static void Add(WebApplicationBuilder builder, ServeSettings settings)
    {
        if (!ProtectedStart.AppliesTo(settings.Access.Read())) return;
        if (FindExposed(builder.Configuration, settings) is not { } exposed) return;
        var refusal = ProtectedMode.Refusal(exposed);
        if (!MayHaveData(settings.Store)) throw new ArgumentException(refusal);
        builder.Services.AddSingleton(new Exposure(() => refusal));
    }

    private static string? FindExposed(IConfiguration configuration, ServeSettings settings)
    {
        var node = settings.Node;
        if (!IsLoopback(node.BindAddress)) return $"the silo and gateway address {node.BindAddress} (--address, Kv:Node:BindAddress)";
        if (DoorAddresses.FindExposed(configuration) is { } url) return url;
        if (NodeRedis.ExposedAddressOf(settings.Redis) is { } redis) return $"the Redis address {redis} (Kv:Redis:Address)";
        // A forwarded port may lead to a listener on loopback.
        if (!IsLoopback(node.AdvertisedAddress)) return $"the address {node.AdvertisedAddress} (--address, Kv:Node:AdvertisedAddress)";
        // A peer sends its calls over a connection that this node has opened, too.
        var seeds = settings.Clustering.Kind == SiloClustering.Seeds ? settings.Clustering.ReadSeeds() : [];
        var far = seeds.FirstOrDefault(static seed => !IsLoopback(seed.Host));
        return far is null ? null : $"the seed {far} (--seeds, Kv:Clustering:Seeds)";
    }

    private static bool IsLoopback(string host)
    {
        if (IPAddress.TryParse(host, out var address)) return ProtectedMode.IsLoopback(address);
        try
        {
            return Dns.GetHostAddresses(host) is [_, ..] addresses && addresses.All(ProtectedMode.IsLoopback);
        }
        catch (SocketException)
        {
            // It may get any address later.
            return false;
        }
    }

    private static bool MayHaveData(ServeStoreSettings store)
    {
        try
        {
            return store.Kind == StoreKind.Postgres || (store.Kind == StoreKind.Log && StoreCopy.IsStore(store.Directory));
        }
        catch (UnauthorizedAccessException)
        {
            // The store says so itself when it is opened.
            return true;
        }
    }
}
