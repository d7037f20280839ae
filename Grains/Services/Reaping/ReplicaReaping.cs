using OrleansKv.AntiEntropy;
using OrleansKv.Consensus;
using OrleansKv.DataTypes;
using OrleansKv.Replicas;

namespace OrleansKv.Reaping;

/// <summary>Every replica's side of reaping: it confirms and removes pages of dead keys. Used in the replica's turns only.</summary>
internal sealed class ReplicaReaping(
    Replica replica, ReplicaIndexes indexes, ReplicaCheck check, Acceptor acceptor, DataTypeOptions options)
{
    /// <summary>Removals share the store's queue with the writes of clients, so few wait there at once.</summary>
    private const int KeysAtOnce = 128;

    public async ValueTask<PageReply> ConfirmAsync(long ringVersion, ImmutableArray<KeyDigest> keys)
    {
        var (status, tree) = await check.PrepareAsync(ringVersion);
        if (status != ExchangeStatus.Ok) return new PageReply(status, [], [], 0);
        acceptor.Confirmations++;
        var written = replica.InFlight.Select(KeyHash.Of).ToHashSet();
        List<ulong> missing = [], differing = [];
        foreach (var (hash, digest) in keys)
        {
            var isHeld = tree!.TryFind(hash, out var held);
            if (written.Contains(hash) || (isHeld && held != digest)) differing.Add(hash);
            else if (!isHeld) missing.Add(hash);
        }

        return new PageReply(status, [.. missing], [.. differing], replica.Lookups);
    }

    /// <summary>
    /// See <see cref="IReapPageGrain.RemoveAsync"/>. An exchange may copy a register to a replica that has just removed it. The last copy
    /// must then stay: otherwise a read finds nothing, and a proposer with a slower clock shows the expired value later.
    /// </summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<ImmutableArray<ulong>> RemoveAsync(PageRemoval removal, bool isLastCopy = false)
    {
        var areRegisters = removal.Floor > 0;
        if (WasCopied() || (await check.PrepareAsync(removal.RingVersion)).Status != ExchangeStatus.Ok) return [];
        if (areRegisters && !await acceptor.RaiseFloorAsync(removal.Bucket, removal.Floor)) return [];
        var (names, removed) = (await indexes.GetEndingNamesAsync(), ImmutableArray.CreateBuilder<ulong>());
        foreach (var some in removal.Keys.Chunk(KeysAtOnce))
        {
            List<(KeyDigest Held, ObjectKey Name)> keys = [];
            foreach (var key in some)
                if (names.NameOf(key.Key) is { } name) keys.Add((key, name));
            await replica.NumberExpiredAsync(keys.Select(static key => key.Name));
            var (status, tree) = await check.PrepareAsync(removal.RingVersion);
            if (status != ExchangeStatus.Ok || WasCopied()) break;
            keys.RemoveAll(key =>
                replica.InFlight.Contains(key.Name) || !tree!.TryFind(key.Held.Key, out var digest) || digest != key.Held.Digest);
            if (areRegisters) replica.RepairTicket++;
            var areGone = await Task.WhenAll(keys.Select(key => RemoveAsync(key.Name, isLastCopy && areRegisters)));
            if (isLastCopy || !WasCopied()) removed.AddRange(keys.Where((_, i) => areGone[i]).Select(static key => key.Held.Key));
        }

        return removed.ToImmutable();

        bool WasCopied() => areRegisters && replica.Lookups != removal.Lookups;
    }

    /// <summary>A register's record; null if it is damaged, or must still answer repeats of an idempotency key.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<Proposal?> ReadRemovableAsync(ObjectKey key, DateTimeOffset now)
    {
        if (RegisterRecords.ProposalOf(await replica.Reads.ReadSoundAsync(key)) is not { } record) return null;
        // A page of answers expires with them.
        if (RegisterRecords.IsSide(key.Bucket) && !record.Content.IsTombstone) return record;
        var oldest = (now - options.Remember).ToUnixTimeSeconds();
        return RegisterNotes.Read(record.Notes).Answers.Exists(answer => answer.At >= oldest) ? null : record;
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
