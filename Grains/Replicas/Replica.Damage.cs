using OrleansKv.Storage;
using OrleansKv.Storage.Log;

namespace OrleansKv.Replicas;

/// <summary>What a replica does with damaged records.</summary>
internal sealed partial class Replica
{
    /// <summary>
    /// Reads the record of a linearizable key; null if it is damaged. It then stays, because it may be the last sign of the key.
    /// </summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<VersionSet?> ReadRegisterAsync(ObjectKey key)
    {
        try
        {
            var stored = await Reads.ReadRecordAsync(key) ?? VersionSet.Empty;
            if (stored.Verify()) return stored;
        }
        catch (RecordDamagedException) when (!RegisterRecords.IsInternal(key.Bucket))
        {
            logger.StoredContentDamaged(id);
            return null;
        }
        catch (RecordDamagedException)
        {
            // No client could write one of the cluster's own records again.
            logger.StoredContentDamaged(id);
        }

        // The range has no vote until it is rebuilt.
        node.Completeness.Doubt(id.Range);
        await RemoveAsync(key);
        // The removal may have taken a record that a rebuild had just brought.
        node.Completeness.Doubt(id.Range);
        return VersionSet.Empty;
    }

    /// <summary>Removes a key if its record is still damaged. It may be called on any thread.</summary>
    /// <exception cref="IOException">The store cannot be read or written.</exception>
    public async Task DiscardDamagedAsync(ObjectKey key)
    {
        await _turns;
        var flight = Enter(key);
        try
        {
            if (ReferenceEquals(flight.Newest ?? await LoadAsync(key, flight), WriteInFlight.DamagedRecord))
                await CommitAsync(key, flight, VersionSet.Empty, standIn: null, CommitCause.Removal);
        }
        finally
        {
            Leave(key, flight);
        }
    }

    /// <summary>
    /// What replaces a damaged record may be older, so the range is refilled before it counts again, which takes all its other replicas.
    /// That is spared where the arriving set has the digest of the damaged one, or is known to be the latest.
    /// </summary>
    private async ValueTask<VersionSet> ReadStoredAsync(
        ObjectKey key, WriteInFlight? flight = null, VersionSet? arriving = null, bool isLatest = false)
    {
        try
        {
            return await Reads.ReadRecordAsync(key) ?? VersionSet.Empty;
        }
        catch (RecordDamagedException damage) when (flight is { Newest: null } && arriving is not null
            && (isLatest || damage.Digest == RecordCodec.DigestOf(id.Range, key, arriving)))
        {
            await CommitAsync(key, flight, arriving, standIn: null, isLatest ? CommitCause.Write : CommitCause.Exchange);
            return arriving;
        }
        catch (RecordDamagedException)
        {
            logger.StoredContentDamaged(id);
            node.Completeness.Doubt(id.Range);
            return WriteInFlight.DamagedRecord;
        }
    }
}
