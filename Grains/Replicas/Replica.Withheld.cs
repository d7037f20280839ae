using OrleansKv.Storage;

namespace OrleansKv.Replicas;

/// <summary>The one way to the records of a range that an old store withholds.</summary>
internal sealed partial class Replica
{
    /// <summary>Replaces a key's record by what stays of it. True if that is less. Used in the replica's turns.</summary>
    /// <exception cref="IOException">The store cannot be read or written.</exception>
    public async Task<bool> RewriteWithheldAsync(ObjectKey key, Func<VersionSet, VersionSet> leftOf)
    {
        var flight = Enter(key);
        try
        {
            if (flight.Users > 1) throw new IOException("A write from before the store was found old is still under way.");
            if (await store.ReadAsync(key) is not { } held) return false;
            var left = leftOf(flight.SetLoaded(held));
            if (ReferenceEquals(left, held)) return false;
            RenewBeforeForgetting(held);
            await CommitAsync(key, flight, left, standIn: null, left.IsNothing ? CommitCause.Removal : CommitCause.Write);
            return true;
        }
        catch (RecordDamagedException)
        {
            // It is never served, and repair replaces it.
            logger.StoredContentDamaged(id);
            return false;
        }
        catch (StoreFailedException exception)
        {
            node.Failure.Report(exception);
            throw;
        }
        finally
        {
            Leave(key, flight);
        }
    }
}
