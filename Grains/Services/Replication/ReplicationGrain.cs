using OrleansKv.Access;
using OrleansKv.Admission.Memory;
using OrleansKv.Backup;
using OrleansKv.Pinning;
using OrleansKv.Replication;
using OrleansKv.Services.Access;

namespace OrleansKv.Services.Replication;

/// <summary>Takes the requests of operators and the batches of other clusters, on the silo that took the call.</summary>
internal sealed class ReplicationGrain(
    LinkRequests links, LinkVerifier verifier, LinkReceiver receiver, RequestRunner runner, WorkUnderWay requests)
    : WorkerGrain, IReplicationGrain, IOpenToClients
{
    public async ValueTask<LinkReply> ManageAsync(LinkRequest request) =>
        await (request.Action == LinkAction.Verify ? verifier.RunAsync(request) : links.RunAsync(request));

    public async ValueTask<ReceiveReply> ReceiveAsync(string bucket, BackupRecords batch)
    {
        if (!Caller.MayWrite(bucket))
            throw new AccessRefusedException(true, "The access key lacks the right 'write', 'delete' or 'administer' on the bucket.");
        if ((RequestRules.CheckBucket(bucket) ?? runner.Enter(batch.Value.Length)) is { } refusal) return new(refusal);
        try
        {
            if (LinkBatch.Read(batch.Value.AsSpan()) is not { } read)
                return new(RequestRules.Invalid("The body is not a batch that this release can read."));
            return receiver.RevealsKeys(bucket, read) && !(Caller.MayRead(bucket) && Caller.MayList(bucket))
                ? new(LinkRules.Refused("To verify or overwrite, the link's access key also needs the rights to read and list the bucket."))
                : await receiver.ReceiveAsync(bucket, read);
        }
        catch (LinkFailedException exception)
        {
            return new(new RequestError(KvErrorCode.QuorumNotMet, exception.Message));
        }
        finally
        {
            requests.End(batch.Value.Length);
        }
    }
}
