namespace OrleansKv.Client.Buckets;

/// <summary>Tests that a client can use a bucket. Its writes have a condition that never holds, so they add no key and no change.</summary>
internal static class BucketProbe
{
    private const string Key = "#health";

    private static readonly KvCondition Never = KvCondition.Unchanged("1");

    /// <exception cref="KvException">A quorum or a right is missing, or the bucket is read-only.</exception>
    public static async Task RunAsync(IKvClient client, string bucket, bool deletes, CancellationToken token)
    {
        await client.GetAsync(bucket, Key, null, token);
        await WriteAsync(() => client.PutAsync(bucket, Key, default, new KvPutOptions { Condition = Never }, token));
        if (deletes) await WriteAsync(() => client.DeleteAsync(bucket, Key, new KvDeleteOptions { Condition = Never }, token));
    }

    private static async Task WriteAsync(Func<Task> write, bool mayRepeat = true)
    {
        try
        {
            await write();
        }
        catch (KvException refusal) when (refusal.Code == KvCodes.PreconditionFailed)
        {
            // Nothing but the condition was in the way.
        }
        catch (KvException failure) when (mayRepeat && failure is { MayPass: true, IsCertainlyUndone: false })
        {
            // After one lost answer, the client reports that loss and not the failed condition.
            await WriteAsync(write, mayRepeat: false);
        }
    }
}
