using OrleansKv.Access;
using OrleansKv.Admission.Gate;
using OrleansKv.Catalog;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Client.Api.Hosting.Connections;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Identity;
using OrleansKv.Primitives.Rules;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Redis;
using OrleansKv.Redis.Commands.Pages;
using OrleansKv.Redis.Listener;
using OrleansKv.Redis.Listener.Connections;
using OrleansKv.Redis.Listener.Hosting;
using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Redis.Listener.Scripts;
using OrleansKv.Redis.Listener.Server;
using OrleansKv.Redis.Listener.Transactions;
using OrleansKv.Replicas;
using OrleansKv.Services.Access;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Node.Hosting;

/// <summary>Joins the Redis listener to its node. The package for tests compiles this file too.</summary>
internal static class NodeRedis
{
    /// <exception cref="ArgumentException">A setting cannot be used; the message names it.</exception>
    public static void Check(RedisOptions redis)
    {
        redis.Validate();
        if (RequestRules.CheckBucket($"{redis.BucketPrefix}{redis.Databases - 1}") is { } bad)
            throw new ArgumentException($"Kv:Redis:BucketPrefix is '{redis.BucketPrefix}'. {bad.Detail}");
    }

    /// <summary>The listener's address, if other machines can reach it; otherwise null.</summary>
    public static IPEndPoint? ExposedAddressOf(RedisOptions redis) =>
        redis.Port > 0 && IPAddress.Parse(redis.Address) is var address && !ProtectedMode.IsLoopback(address)
            ? new IPEndPoint(address, redis.Port)
            : null;

    /// <summary>For a node that encrypts another port. Its operator will expect the same of this one.</summary>
    /// <exception cref="ArgumentException">It would take access keys in clear text, and nobody has said so.</exception>
    public static void RequireChoiceOfTls(RedisOptions redis)
    {
        if (redis.Tls is not null || ExposedAddressOf(redis) is not { } address) return;
        throw new ArgumentException(
            $"This node uses TLS, but its Redis port {address} would take access keys and data in clear text. "
            + "Set Kv:Redis:Tls=true to encrypt it, or Kv:Redis:Tls=false to accept that.");
    }

    /// <summary>An import needs these also where the listener is off.</summary>
    public static void AddNames(IServiceCollection services, RedisOptions redis) =>
        services.AddSingleton(new DatabaseNames(redis.BucketPrefix, redis.Databases));

    /// <summary>Goes after the silo.</summary>
    public static void Add(IServiceCollection services, RedisOptions redis, CoordinationOptions node, bool hasDisk)
    {
        AddNames(services, redis);
        services.AddSingleton(new NodeSetting("Kv:Redis:BucketPrefix", redis.BucketPrefix, IsFixed: true));
        var limits = new NodeLimits(
            RequestRules.MaxKeyBytes, node.MaxValueBytes, node.MaxConcurrentRequests, node.MaxRequestBytesInFlight, node.RequestTimeout,
            hasDisk);
        services.AddSingleton<RingSize>(static provider => () => provider.GetRequiredService<CurrentRing>().Snapshot.Ring.Members.Length);
        services.AddSingleton<RangeOfKey>(static provider => key => provider.GetRequiredService<Peers>().RangeOf(key));
        services.AddSingleton<ProposersAbort>(static provider =>
            () => provider.GetRequiredService<Peers>().Level >= FeatureLevel.PeerProof);
        services.AddSingleton<IPageStore, NodePages>();
        services.AddSingleton<MakeContent>(ValueChecksum.Create).AddSingleton<TransportSetup>(BudgetedListeners.AddTo);
        services.AddSingleton<INodeAccess, NodeAccess>().AddSingleton<TlsSetup>(DoorHttps.Configure).AddRedisListener(redis, limits);
    }

    private sealed class NodeAccess(AccessLookup lookup, IGrainFactory grains) : INodeAccess
    {
        public AccessState State => lookup.State;

        public AccessKey? KeyOf(string? text) => text is null ? null : lookup.KnownKey(text);

        public ValueTask<AccessAnswer> FindAsync(string? text, CancellationToken cancellationToken) => lookup.CheckAtOnce(text) is { } known
            ? new(known)
            : grains.GetGrain<IAccessGrain>(0).CheckAsync(text is null ? null : new(text));
    }

    private sealed class NodePages(CollectionPages pages, Peers peers) : IPageStore
    {
        public TimeSpan LongestTimeout => peers.Options.MaxRequestTimeout;

        public SemaphoreSlim LargeRuns => pages.Cache.LargeRuns;

        public bool Allows(string bucket) => CollectionPages.AreAllowed(peers, bucket);

        public PageSource SourceOf(ObjectKey key) => pages.Cache.SourceOf(key);

        public Task<RequestError?> FetchAsync(ObjectKey key, PageSource source) => pages.FetchAsync(key, source);

        public Task<RequestError?> StoreAsync(ObjectKey key, IEnumerable<KeyValuePair<PageId, byte[]>> all) => pages.StoreAsync(key, all);
    }
}
