using OrleansKv.Storage.States;

namespace OrleansKv.Services.Deletions;

/// <summary>
/// Keeps a node's sweeps in its store, with their deletions. They are read before the silo takes calls, so that a replica never takes back
/// what it has swept. Used in the turns of the sweep grain.
/// </summary>
internal sealed class DeletionJournal(NodeStates states, DeletionTable table, ILocalSiloDetails silo)
{
    private readonly StateKeeper<DeletionRecord> _keeper =
        states.KeeperOf<DeletionRecord>(DeletionRecord.Name, GrainId.Create("sweep", silo.Name));

    /// <summary>The ids of the deletions for which this node has swept its store.</summary>
    public ImmutableSortedSet<string> Swept { get; set; } = [];

    public DeletionRecord Durable => _keeper.Stored!;

    /// <summary>Whether this node has yet to sweep for the key's last deletion. It may be called on any thread.</summary>
    public bool AwaitsSweep(ObjectKey key) => table.FindUnfinished(key) is { } deletion && !Swept.Contains(deletion.Id);

    /// <summary>False if the store did not take it. A state is always synced, and with it the removals before it.</summary>
    public Task<bool> SaveAsync() => _keeper.SaveAsync(stored =>
    {
        var all = table.All;
        if (table.ForgottenUpTo != stored.ForgottenUpTo) Swept = Swept.Intersect(all.Select(static each => each.Id));
        var record = new DeletionRecord { Deletions = all, ForgottenUpTo = table.ForgottenUpTo, Swept = Swept };
        return record == stored ? stored : record;
    });

    public async Task LoadAsync()
    {
        var stored = await _keeper.ReadAsync();
        table.Learn(stored.Deletions, stored.ForgottenUpTo);
        Swept = stored.Swept;
    }
}
