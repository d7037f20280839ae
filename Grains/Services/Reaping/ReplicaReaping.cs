using OrleansKv.Coordination.Consensus;
using OrleansKv.Reaping;
using OrleansKv.Services.Indexes;

namespace OrleansKv.Services.Reaping;

/// <summary>Every replica's side of reaping: it confirms and removes pages of dead keys. Used in the replica's turns only.</summary>
internal sealed class ReplicaReaping(
    Replica replica, ReplicaIndexes indexes, ReplicaCheck check, Acceptor acceptor, DataTypeOptions options)
{
    /// <summary>Removals share the store's queue with the writes of clients, so few wait there at once.</summary>
    private const int KeysAtOnce = 128;

    public ValueTask<PageReply> ConfirmAsync(long ringVersion, ImmutableArray<KeyDigest> keys) => check.AnswerAsync(
        ringVersion, keys.Select(static key => key.Key), held => Confirm(keys, held), static status => new PageReply(status, [], [], 0));

    /// <summary>
    /// See <see cref="IReapPageGrain.RemoveAsync"/>. An exchange may copy a register to a replica that has just removed it. The last copy
    /// must then stay: otherwise a read finds nothing, and a proposer with a slower clock shows the expired value later.
    /// </summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<ImmutableArray<ulong>> RemoveAsync(PageRemoval removal, bool isLastCopy = false)
    {
        var areRegisters = removal.Floor > 0;
        if (WasCopied() || !await IsPreparedAsync()) return [];
        if (areRegisters && !await acceptor.RaiseFloorAsync(removal.Bucket, removal.Floor)) return [];
        var removed = ImmutableArray.CreateBuilder<ulong>();
        foreach (var some in removal.Keys.Chunk(KeysAtOnce))
        {
            using var held = await indexes.WatchAsync(some.Select(static key => key.Key));
            List<(KeyDigest Held, ObjectKey Name)> keys = [];
            foreach (var key in some)
                if (held.Find(key.Key) is { Key: var name }) keys.Add((key, name));
            await replica.NumberExpiredAsync(keys.Select(static key => key.Name));
            if (!await IsPreparedAsync()) break;
            // One turn from here until the removals are in flight.
            if (!check.IsCurrent(removal.RingVersion) || WasCopied()) break;
            keys.RemoveAll(key => replica.InFlight.Contains(key.Name) || !held.Holds(key.Held));
            if (areRegisters) replica.RepairTicket++;
            var areGone = await Task.WhenAll(keys.Select(key => RemoveAsync(key.Name, isLastCopy && areRegisters)));
            if (isLastCopy || !WasCopied()) removed.AddRange(keys.Where((_, i) => areGone[i]).Select(static key => key.Held.Key));
        }

        return removed.ToImmutable();

        bool WasCopied() => areRegisters && replica.Lookups != removal.Lookups;

        async ValueTask<bool> IsPreparedAsync() =>
            (await check.PrepareAsync(removal.RingVersion, withLeaves: false)).Status == ExchangeStatus.Ok;
    }

    /// <summary>A register's record; null if it is damaged, has an intent, or must still answer repeats of an idempotency key.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<Proposal?> ReadRemovableAsync(ObjectKey key, DateTimeOffset now)
    {
        if (await replica.Reads.ReadSoundAsync(key) is not { } set || RegisterRecords.ProposalOf(set) is not { } record) return null;
        if (set.HasIntent()) return null;
        // A page of answers expires with them.
        if (RegisterRecords.IsSide(key.Bucket) && !record.Content.IsTombstone) return record;
        var oldest = (now - options.Remember).ToUnixTimeSeconds();
        return RegisterNotes.Read(record.Notes).Answers.Exists(answer => answer.At >= oldest) ? null : record;
    }

    private PageReply Confirm(ImmutableArray<KeyDigest> keys, WatchedKeys held)
    {
        acceptor.Confirmations++;
        var written = replica.InFlight.Select(KeyHash.Of).ToHashSet();
        List<ulong> missing = [], differing = [];
        foreach (var key in keys)
        {
            var isHeld = held.Find(key.Key) is not null;
            if (written.Contains(key.Key) || (isHeld && !held.Holds(key))) differing.Add(key.Key);
            else if (!isHeld) missing.Add(key.Key);
        }

        return new PageReply(ExchangeStatus.Ok, [.. missing], [.. differing], replica.Lookups);
    }

    private async Task<bool> RemoveAsync(ObjectKey key, bool isLastCopy)
    {
        if (isLastCopy) replica.Reads.LastCopies.Add(key);
        var isRemoved = await replica.RemoveAsync(key);
        if (isRemoved) acceptor.Memory.Freed(key);
        else replica.Reads.LastCopies.Remove(key);
        return isRemoved;
    }
}
