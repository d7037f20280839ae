using OrleansKv.Seeds;
using OrleansKv.Storage.States;

namespace OrleansKv.Silo.Seeds;

/// <summary>Where a node begins to look for the others.</summary>
internal interface ISeedSource
{
    /// <summary>The seeds as of now.</summary>
    IReadOnlyList<Seed> Seeds { get; }

    /// <summary>Tells apart clusters of one machine that have the same id and members, and may get each other's ports.</summary>
    string Scope => "";

    /// <summary>The addresses that are known without asking a node.</summary>
    Task<NodeAddress[]> RecallAsync(ClusterIdentity cluster) => Task.FromResult<NodeAddress[]>([]);

    /// <summary>Keeps what a later start needs.</summary>
    Task RememberAsync(ClusterIdentity cluster, AddressBook book) => Task.CompletedTask;
}

/// <summary>The seeds of one run of <c>kv up</c>. Nothing is remembered, because the next run has other ports.</summary>
internal sealed record RunSeeds(IReadOnlyList<Seed> Seeds, string Scope) : ISeedSource;

/// <summary>Configured seeds, and the addresses in the node's store. With those the node starts while all seeds are down.</summary>
internal sealed class StoredSeeds(IReadOnlyList<Seed> seeds, NodeStates states, ILocalSiloDetails silo) : ISeedSource
{
    private readonly StateKeeper<Stored> _keeper = states.KeeperOf<Stored>("addresses", GrainId.Create("seeds", silo.Name));

    public IReadOnlyList<Seed> Seeds => seeds;

    private IEnumerable<string> SeedTexts => seeds.Select(static seed => seed.ToString());

    /// <summary>Orleans calls remembered addresses before any exchange. So a node that the others would refuse recalls none.</summary>
    public async Task<NodeAddress[]> RecallAsync(ClusterIdentity cluster)
    {
        var stored = _keeper.Stored ?? await _keeper.ReadAsync();
        // Data at another address with other seeds is a copy, as in a rehearsal. It must not call the original nodes.
        var isCopy = stored.Addresses is [var own, ..] && !own.Silo.Equals(silo.SiloAddress.Endpoint)
            && !stored.Seeds.Intersect(SeedTexts).Any();
        return stored.Cluster == cluster && !isCopy ? stored.Addresses : [];
    }

    public Task RememberAsync(ClusterIdentity cluster, AddressBook book)
    {
        var next = new Stored { Cluster = cluster, Seeds = [.. SeedTexts], Addresses = [book.Own, .. book.Others.Values] };
        return _keeper.SaveAsync(stored => stored.Addresses.SequenceEqual(next.Addresses) ? stored : next);
    }

    private sealed record Stored
    {
        public ClusterIdentity? Cluster { get; init; }

        public string[] Seeds { get; init; } = [];

        /// <summary>The node's own comes first.</summary>
        public NodeAddress[] Addresses { get; init; } = [];
    }
}
