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
    Task<NodeAddress[]> RecallAsync() => Task.FromResult<NodeAddress[]>([]);

    /// <summary>Keeps what a later start needs.</summary>
    Task RememberAsync(AddressBook book) => Task.CompletedTask;
}

/// <summary>The seeds of one run of <c>kv up</c>. Nothing is remembered, because the next run has other ports.</summary>
internal sealed record RunSeeds(IReadOnlyList<Seed> Seeds, string Scope) : ISeedSource;

/// <summary>Configured seeds, and the addresses in the node's store. With those the node starts while all seeds are down.</summary>
internal sealed class StoredSeeds(IReadOnlyList<Seed> seeds, NodeStates states, ILocalSiloDetails silo) : ISeedSource
{
    private readonly StateKeeper<Stored> _keeper = states.KeeperOf<Stored>("addresses", GrainId.Create("seeds", silo.Name));

    public IReadOnlyList<Seed> Seeds => seeds;

    /// <summary>A copy of the data that runs under another cluster id must not call the nodes of the original.</summary>
    public async Task<NodeAddress[]> RecallAsync() =>
        (_keeper.Stored ?? await _keeper.ReadAsync()) is var stored && stored.ClusterId == silo.ClusterId ? stored.Addresses : [];

    public Task RememberAsync(AddressBook book)
    {
        NodeAddress[] addresses = [book.Own, .. book.Others.Values];
        return _keeper.SaveAsync(stored =>
            stored.Addresses.SequenceEqual(addresses) ? stored : new Stored { ClusterId = silo.ClusterId, Addresses = addresses });
    }

    private sealed record Stored
    {
        public string ClusterId { get; init; } = "";

        public NodeAddress[] Addresses { get; init; } = [];
    }
}
