using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging;
using Orleans.Storage;
using OrleansKv.Client;
using OrleansKv.Client.Buckets;
using OrleansKv.Client.Hosting;

namespace OrleansKv.GrainStorage.States;

/// <summary>The states in their bucket.</summary>
internal sealed class StateStore(
    IKvClient client, string bucket, string serviceId, TimeSpan clearedStateLifetime, bool allowsStrong, ILogger logger)
{
    private const int MaxKeyBytes = 1_024;

    /// <summary>The most tries of a write, and of giving way. A read between two tries shows what has happened.</summary>
    private const int Attempts = 4;

    /// <summary>Home replicas alone, also while some nodes have not heard yet that the bucket is strong.</summary>
    private static readonly KvGetOptions Strict = new() { Sloppy = false };

    private readonly StateBucket _bucket = new(client, bucket, logger, allowsStrong);
    private readonly StateParts _parts = new(client, bucket, logger);

    public StateBucket Bucket => _bucket;

    public FeatureCheck CreateCheck(string storage) => new($"The grain storage '{storage}'", client, async token =>
    {
        await _bucket.PrepareAsync(token);
        await BucketProbe.RunAsync(client, bucket, deletes: false, token);
    });

    /// <summary>Reads a state. If the two latest writes have the same revision, it waits a while for one activation to give way.</summary>
    public async Task<StoredState> ReadAsync(string key, CancellationToken cancellationToken)
    {
        await _bucket.PrepareAsync(cancellationToken);
        var found = await FindAsync(key, cancellationToken);
        // The activation that should give way may have died. Then the later write wins.
        for (var i = 0; i < 10 && found.IsContested; i++)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(50), cancellationToken);
            found = await FindAsync(key, cancellationToken);
        }
        return found;
    }

    /// <summary>The same with the state's bytes, also where those are in parts.</summary>
    /// <exception cref="KvException">The store failed, or a part is missing.</exception>
    public async Task<(StoredState Found, ReadOnlyMemory<byte> Bytes)> ReadWholeAsync(string key, CancellationToken cancellationToken)
    {
        for (var found = await ReadAsync(key, cancellationToken); ;)
        {
            if (found.Held.Current is not { IsInParts: true }) return (found, found.Bytes);
            if (PartSet.Parse(Encoding.ASCII.GetString(found.Bytes.Span)) is { } set
                && await _parts.ReadAsync(set, cancellationToken) is { } bytes)
                return (found, bytes);
            (var before, found) = (found, await ReadAsync(key, cancellationToken));
            if (found.Held.StoreETag == before.Held.StoreETag)
                throw new KvException(KvCodes.ValueDamaged, "A part of the grain's state is missing. Restore the bucket's '#part-' keys.");
        }
    }

    /// <summary>
    /// Replaces a state. In a strong bucket it then reads it to see what became of the write. The store's answer does not always tell:
    /// <list type="bullet">
    /// <item>The answer can be lost. The client then writes a second time, and the store refuses that, because the first time has changed
    /// the state. So a write that seems to have failed may have been made. The store keeps each write's unique <see cref="WriteId"/>, so a
    /// read shows whether it has arrived. But the read may find it on only one replica. So the write is sent again, and succeeds only when
    /// the store acknowledges it.</item>
    /// <item>While nodes fail, the store can accept two writes at once, and keep both. Say that A and B have read revision 4, and each
    /// writes a revision 5. A finds both states, so it gives way: it replaces them by B's state, and fails. B then finds its own state
    /// alone, and succeeds. If both try to give way, both fail: neither knows whether its put will still arrive.</item>
    /// <item>Another activation can replace the write before this method reads it back. The write then succeeds only if the
    /// <see cref="LostMark"/> proves that the newer state is based on it.</item>
    /// </list>
    /// </summary>
    /// <remarks><paramref name="held"/>: what the activation knows.</remarks>
    /// <exception cref="InconsistentStateException">Somebody else has written the state.</exception>
    /// <exception cref="KvException">The store failed.</exception>
    public async Task<HeldState> ReplaceAsync(
        string key, HeldState held, WriteId write, ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken)
    {
        if (await _bucket.PrepareAsync(cancellationToken))
        {
            return await (write.IsInParts || held.Current?.IsInParts == true || held.Tried?.IsInParts == true
                ? ReplaceWithPartsAsync(key, held, write, bytes, cancellationToken)
                : CompareAndSetAsync(key, held, write, bytes, cancellationToken));
        }

        // Here a write that has succeeded may be lost, and the state before it come back. So no parts could ever be removed.
        write = write with { IsInParts = false };
        var replaced = held;
        for (var attempt = 1; ; attempt++)
        {
            var (_, failure) = await TryPutAsync(key, write, bytes, replaced, cancellationToken);
            var found = await FindAsync(key, cancellationToken);
            // Two others have written at the same time: one of them gives way.
            if (found.IsContested && !found.HasWriteBy(write.Unique))
                found = await ReadAsync(key, cancellationToken);
            if (found.RivalOf(write, held.Current) is not null)
                throw Inconsistent(found, held, await GiveWayAsync(key, write, held.Current, found, cancellationToken));

            if (failure is null && found.Has(write))
                return found.Held;
            // The write was made, and others have built on it. A later revision alone does not prove that: it may come from a rival.
            if (failure is null && found.Held.Current?.Revision > write.Revision && found.LostUpTo < write.Revision)
                return new HeldState(write, null, HeldState.NoStoreETag);
            // Somebody else has replaced or removed the state.
            if (failure is null || !(found.Has(write) || held.Knows(found.Held.Current)))
                throw Inconsistent(found, held, failure);

            // The write has not been made, or perhaps on too few replicas: try again.
            if (attempt == Attempts)
                throw failure;
            replaced = found.Held;
        }
    }

    /// <summary>The key of a state. One that the store does not take is replaced by its hash.</summary>
    public string KeyOf(string stateName, GrainId grain)
    {
        // Of the parts only the grain's can have a slash as it is, so that no two states share a key.
        var key = $"{Uri.EscapeDataString(serviceId)}/{Uri.EscapeDataString(stateName)}/{grain}";
        var bytes = Encoding.UTF8.GetBytes(key);
        return bytes.Length <= MaxKeyBytes && !key.Contains('\0') ? key : $"#{Convert.ToHexStringLower(SHA256.HashData(bytes))}";
    }

    private static InconsistentStateException Inconsistent(StoredState found, HeldState held, Exception? inner) => new(
        "Another activation has written the grain's state since this one read it.", found.Held.ToString(), held.ToString(), inner);

    /// <summary>Replaces a state in a linearizable bucket, where the new one or the old one is in <see cref="StateParts"/>.</summary>
    private async Task<HeldState> ReplaceWithPartsAsync(
        string key, HeldState held, WriteId write, ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken)
    {
        List<PartSet> own = [], earlier;
        if (write.IsInParts)
        {
            (var set, earlier) = await _parts.WriteAsync(key, bytes, cancellationToken);
            (own, bytes) = ([set], Encoding.ASCII.GetBytes($"{set}"));
        }
        else
        {
            earlier = await _parts.FindSetsAsync(key, cancellationToken);
        }

        try
        {
            var written = await CompareAndSetAsync(key, held, write, bytes, cancellationToken);
            await _parts.RemoveAsync(key, earlier);
            return written;
        }
        catch (InconsistentStateException)
        {
            await _parts.RemoveAsync(key, own);
            throw;
        }
    }

    /// <summary>Replaces a state in a linearizable bucket. An acknowledgement is final there, so only a failure needs a read.</summary>
    private async Task<HeldState> CompareAndSetAsync(
        string key, HeldState held, WriteId write, ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken)
    {
        var replaced = held;
        KvException? doubt = null;
        try
        {
            for (var attempt = 1; ; attempt++)
            {
                var (etag, failure) = await TryPutAsync(key, write, bytes, replaced, cancellationToken);
                if (failure is null) return new HeldState(write, null, etag, replaced.LostUpTo);
                if (failure.Code != KvCodes.PreconditionFailed) doubt ??= failure;
                var found = await FindAsync(key, cancellationToken);
                if (found.Has(write)) return found.Held;

                // An edit by hand can keep the name of the write. Only the entity tag shows it.
                var isOwn = found.Held.Current == held.Current ? found.Held.StoreETag == held.StoreETag : held.Knows(found.Held.Current);
                if (!isOwn && doubt is null) throw Inconsistent(found, held, failure);
                if (!isOwn || attempt == Attempts) throw failure;
                replaced = found.Held;
            }
        }
        catch (KvException) when (doubt is not null)
        {
            // An earlier attempt may have been stored, whatever a later one says.
            throw doubt;
        }
    }

    /// <summary>Replaces a write and its rival by the rival's state. Returns why the last try failed; null when it did not.</summary>
    private async Task<KvException?> GiveWayAsync(
        string key, WriteId write, WriteId? basis, StoredState found, CancellationToken cancellationToken)
    {
        KvException? failure = null;
        for (var attempt = 1; found.RivalOf(write, basis) is { } rival; attempt++)
        {
            var both = found.Held with { LostUpTo = Math.Max(found.LostUpTo, write.Revision) };
            (_, failure) = await TryPutAsync(key, rival.Id, rival.Bytes, both, cancellationToken);
            if (failure is null || attempt == Attempts)
                break;
            found = await FindAsync(key, cancellationToken);
        }
        return failure;
    }

    private async Task<StoredState> FindAsync(string key, CancellationToken cancellationToken) =>
        new(await client.GetAsync(bucket, key, Strict, cancellationToken));

    /// <summary>
    /// Writes a state if the store's entity tag is still that of <paramref name="replaced"/>. Returns the new tag, or the error of a
    /// write that may have been made or whose condition failed. Throws other errors.
    /// </summary>
    private async Task<(string? ETag, KvException? Failure)> TryPutAsync(
        string key, WriteId write, ReadOnlyMemory<byte> bytes, HeldState replaced, CancellationToken cancellationToken)
    {
        var options = new KvPutOptions
        {
            ContentType = write.ContentType + LostMark.Of(replaced.LostUpTo),
            Condition = KvCondition.Unchanged(replaced.StoreETag),
            Ttl = write.IsClear ? clearedStateLifetime : TimeSpan.Zero,
            Sloppy = false,
        };
        try
        {
            return ((await client.PutAsync(bucket, key, bytes, options, cancellationToken)).ETag, null);
        }
        catch (KvException refusal) when (refusal.Code == KvCodes.ValueTooLarge)
        {
            throw refusal.Restate(
                $"The grain state of {bytes.Length} bytes is too large. {refusal.Message} Only a linearizable bucket stores a state "
                + "over 1 MiB in parts. Or raise Kv:Coordination:MaxValueBytes on every node. If this silo adds a client, also raise "
                + "KvClientOptions.MaxValueBytes and, over HTTP, Kv:Api:MaxValueBytes.",
                refusal.IsCertainlyUndone);
        }
        catch (KvException exception) when (!exception.IsCertainlyUndone || exception.IsFinalRefusal)
        {
            return (null, exception);
        }
    }
}
