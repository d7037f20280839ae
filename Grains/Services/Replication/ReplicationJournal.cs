using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Replication;
using OrleansKv.Storage;
using OrleansKv.Storage.States;

namespace OrleansKv.Services.Replication;

/// <summary>
/// Keeps the node's checkpoints in its store, with their links. They are read before the silo takes calls.
/// </summary>
internal sealed class ReplicationJournal(
    NodeStates states, INodeStore store, ReplicationTable table, ILocalSiloDetails silo, IOptions<ClusterOptions> cluster,
    NewIdentity? newIdentity = null)
{
    private readonly StateKeeper<Kept> _keeper = states.KeeperOf<Kept>("replication", GrainId.Create("replicator", silo.Name));
    private bool _wasLinked;

    /// <inheritdoc cref="ReplicatorReport.IsCopy"/>
    public bool IsCopy { get; set; }

    /// <summary>Checkpoints do not count: an old one only repeats work.</summary>
    public bool IsSaveDue => _keeper.Stored is not { } kept || kept.IsCopy != IsCopy
        || kept.Origin != Origin || kept.State.Links != table.State.Links || kept.State.Copies != table.State.Copies;

    private string? Origin => store.Origin.Length == 0 ? null : $"{cluster.Value.ClusterId}/{store.Origin}";

    /// <summary>False if the store did not take it. For the turns of the replicator grain.</summary>
    public async Task<bool> SaveAsync()
    {
        // With the first link, because a store cannot tell that it is a block-level clone.
        if (!Interlocked.Exchange(ref _wasLinked, !table.IsEmpty) && _wasLinked) await RenewEpochAsync();
        return await _keeper.SaveAsync(
            kept => new Kept { State = table.State, Origin = Origin, IsCopy = IsCopy, NewIdentity = newIdentity ?? kept.NewIdentity });
    }

    /// <summary>Begins a new epoch, because a node of another cluster may have the same name and a copy of this store.</summary>
    private async Task RenewEpochAsync()
    {
        if (Origin is not null) (await store.OpenRangeAsync(NodeStates.FirstRange, CancellationToken.None)).Counter.Renew(store.Actor);
    }

    public async Task LoadAsync()
    {
        var kept = await _keeper.ReadAsync();
        // A store from a release before 0.3.0 has kept no origin, so it may be a copy.
        var isCopy = (kept.Origin != Origin || (newIdentity ?? kept.NewIdentity) != kept.NewIdentity)
            && (await store.ListRangesAsync()).Count > 0;
        if (isCopy) await RenewEpochAsync();
        IsCopy = kept.IsCopy || (isCopy && kept.Origin is not null);
        table.Load(kept.State);
        _wasLinked = !table.IsEmpty;
    }

    internal sealed record Kept
    {
        public ReplicationState State { get; init; } = ReplicationState.Empty;

        public string? Origin { get; init; }

        public bool IsCopy { get; init; }

        /// <summary>The last one that the store took. A block-level clone shows in no other way.</summary>
        public NewIdentity? NewIdentity { get; init; }
    }
}
