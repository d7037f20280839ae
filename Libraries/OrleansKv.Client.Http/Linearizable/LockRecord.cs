using System.Text;
using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Linearizable;

/// <summary>One contender's requests for a lock's key. The value names the contender, and every write is a compare-and-set.</summary>
internal sealed class LockRecord(IKvClient client, ObjectKey key, TimeSpan lease)
{
    private const int SlowGrants = 3;
    private static readonly TimeSpan RemovalTime = TimeSpan.FromSeconds(5);

    private readonly byte[] _owner = Encoding.UTF8.GetBytes($"{Environment.MachineName} {Environment.ProcessId} {Guid.NewGuid():N}");
    private readonly TimeProvider _time = client.Clock();

    /// <summary>Short, so that a renewal has time to try another node.</summary>
    private readonly TimeSpan _timeout = TimeSpan.FromSeconds(Math.Clamp(lease.TotalSeconds / 8, 1, 5));

    /// <summary>Of this contender's last write; null if that was not acknowledged.</summary>
    private string? _etag;
    private long _sent;
    private bool _hasWritten;

    public TimeSpan Lease => lease;

    /// <summary>The time since the last acknowledged write was first sent. The cluster began its lease later.</summary>
    public TimeSpan Age => _time.GetElapsedTime(Volatile.Read(ref _sent));

    /// <summary>Returns the fencing token, or null if another contender has the lock.</summary>
    public async Task<long?> TryTakeAsync(CancellationToken cancellationToken)
    {
        for (var i = 0; i < SlowGrants; i++)
        {
            var revision = await TryWriteAsync(mayCreate: true, cancellationToken);
            // After a slow answer, too little of the lease is left.
            if (revision is null || Age < lease / 2) return revision;
        }
        throw new KvException(KvCodes.DeadlineExceeded, "The cluster takes over half of the lease to answer. Choose a longer lease.");
    }

    /// <summary>False if the lock has expired, or was deleted or replaced.</summary>
    public async Task<bool> TryRenewAsync(CancellationToken cancellationToken) =>
        await TryWriteAsync(mayCreate: false, cancellationToken) is not null;

    /// <summary>Deletes the key if it is this contender's. Returns the failure, if there is one.</summary>
    public async Task<Exception?> TryRemoveAsync()
    {
        using var limit = new CancellationTokenSource(RemovalTime, _time);
        while (_hasWritten)
        {
            try
            {
                if (await ConditionAsync(mayCreate: false, limit.Token) is { } own)
                    await client.DeleteAsync(key.Bucket, key.Key, new KvDeleteOptions { Condition = own, Timeout = _timeout }, limit.Token);
                _hasWritten = false;
            }
            catch (KvException conflict) when (conflict.Code == KvCodes.PreconditionFailed)
            {
                _etag = null;
            }
            catch (Exception failure) when (failure is KvException or OperationCanceledException or ObjectDisposedException)
            {
                return failure;
            }
        }
        return null;
    }

    private async Task<long?> TryWriteAsync(bool mayCreate, CancellationToken cancellationToken)
    {
        while (await ConditionAsync(mayCreate, cancellationToken) is { } condition)
        {
            var options = new KvPutOptions { Condition = condition, Ttl = lease, ContentType = KeptBuckets.LockType, Timeout = _timeout };
            var sent = _time.GetTimestamp();
            (_etag, _hasWritten) = (null, true);
            try
            {
                var written = await client.PutAsync(key.Bucket, key.Key, _owner, options, cancellationToken);
                _etag = written.ETag;
                Volatile.Write(ref _sent, sent);
                return written.Revision ?? throw new KvException(KvCodes.Internal, "The answer has no revision to use as a fencing token.");
            }
            catch (KvException conflict) when (conflict.Code == KvCodes.PreconditionFailed)
            {
                // The next read tells whether the other write was a late one of this contender.
            }
        }
        return null;
    }

    /// <summary>Null if this contender may not write. Waiting contenders only read, which needs no sync.</summary>
    private async Task<KvCondition?> ConditionAsync(bool mayCreate, CancellationToken cancellationToken)
    {
        if (_etag is not null) return KvCondition.Matches(_etag);
        var read = await client.GetAsync(key.Bucket, key.Key, new KvGetOptions { Timeout = _timeout }, cancellationToken);
        if (read.Value is not { } value) return mayCreate ? KvCondition.Absent : null;
        return value.Bytes.Span.SequenceEqual(_owner) ? KvCondition.Unchanged(read.ETag) : null;
    }
}
