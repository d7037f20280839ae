using System.Text;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Access.Clients;
using OrleansKv.Catalog;
using OrleansKv.Configuration;
using OrleansKv.Coordination;
using OrleansKv.Pinning;

namespace OrleansKv.Backup;

/// <summary>Serves <c>kv backup</c>.</summary>
internal sealed class BackupGrain(
    Peers peers, ClusterCatalog catalog, BucketLookup buckets, BackupPages pages, RequestRunner runner, WorkUnderWay requests,
    IOptions<ClusterOptions> options) : WorkerGrain, IBackupGrain, IOpenToClients
{
    private DateTimeOffset Deadline => peers.Time.GetUtcNow() + peers.Options.RequestTimeout;

    public async ValueTask<BackupSourceReply> DescribeAsync()
    {
        var now = peers.Time.GetUtcNow();
        var reach = await catalog.SyncAsync(Deadline, waitsForAll: true);
        var (state, ring) = (peers.Catalog.State, peers.Ring.Snapshot);
        if (Check(state.Cluster) is { } refusal) return new BackupSourceReply(refusal);
        var absent = ring.Ring.Members.Select(static member => member.Node).Except(reach.Nodes).ToList();
        // A majority has stored each change, so half of the members are enough to find it.
        ImmutableArray<string> gaps = 2 * absent.Count <= ring.Ring.Members.Length ? []
            : [$"Bucket properties, deletions and access keys may be out of date: {string.Join(", ", absent)} did not answer."];
        if (gaps.IsEmpty && reach.Error is not null && catalog.Doubt.Refuse() is { } doubt) gaps = [doubt.Detail];
        var snapshot = (state with { Links = state.Links.Clear() }).Snapshot();
        var defaults = Encoding.UTF8.GetString(BucketDocument.Write(buckets.Defaults).AsSpan());
        return new BackupSourceReply(null, new BackupSource(options.Value.ClusterId, now, ring.KeyRanges, snapshot, defaults, gaps));
    }

    public async ValueTask<BackupPage> ReadAsync(BackupCursor cursor)
    {
        if (cursor.Range < 0 || cursor.Range >= peers.Ring.Snapshot.KeyRanges)
            return BackupPage.Of(RequestRules.Invalid($"The key ranges are 0 to {peers.Ring.Snapshot.KeyRanges - 1}."));
        // A node that has missed a deletion would bring its keys back.
        if (peers.Catalog.State.Version < cursor.Catalog) await catalog.SyncAsync(Deadline);
        if (Check(cursor.Cluster) is { } refusal) return BackupPage.Of(refusal);
        if (peers.Catalog.State.Version < cursor.Catalog)
            return BackupPage.Of(new RequestError(KvErrorCode.QuorumNotMet, $"Node {peers.Node} has not caught up with the catalog."));
        var room = Math.Min(ReplicaBackup.PageBytes, peers.Options.MaxRequestBytesInFlight);
        if (runner.Enter(room) is { } overload) return BackupPage.Of(overload);
        try
        {
            return await pages.ReadAsync(cursor);
        }
        finally
        {
            requests.End(room);
        }
    }

    public async ValueTask<RequestError?> CompleteAsync(string cluster, long began)
    {
        // A time in the future would silence the alert until then.
        var time = Math.Min(began, peers.Time.GetUtcNow().ToUnixTimeMilliseconds());
        return Check(cluster)
            ?? await catalog.ChangeAsync(state => new(time <= state.LastBackup ? null : new() { LastBackup = time }), Deadline);
    }

    private RequestError? Check(string cluster) => peers.Catalog.State switch
    {
        { Version: 0 } => ClusterCatalog.NotKnown,
        { Cluster: var own } when own != cluster => RequestRules.Invalid($"This is cluster {own}, and the backup is of another one."),
        _ => null,
    };
}
