using System.Text;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Admission.Memory;
using OrleansKv.Backup;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Pinning;
using OrleansKv.Services.Changes.Journals;

namespace OrleansKv.Services.Backup;

/// <summary>Serves <c>kv backup</c>.</summary>
internal sealed class BackupGrain(
    Peers peers, ClusterCatalog catalog, BucketLookup buckets, BackupPages pages, RequestRunner runner, WorkUnderWay requests,
    ClusterHistory history, ClusterCuts cuts, IOptions<ClusterOptions> options) : WorkerGrain, IBackupGrain, IOpenToClients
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
        return new BackupSourceReply(null, SourceOf(state, now) with { Gaps = gaps });
    }

    public async ValueTask<BackupPage> ReadAsync(BackupCursor cursor)
    {
        if (cursor.Range < 0 || cursor.Range >= peers.Ring.Snapshot.KeyRanges)
            return BackupPage.Of(RequestRules.Invalid($"The key ranges are 0 to {peers.Ring.Snapshot.KeyRanges - 1}."));
        if (CheckKeys(cursor) is { } invalid) return BackupPage.Of(invalid);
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

    public async ValueTask<HistoryReply> FollowAsync(HistoryRequest request) => Check(request.Cluster) is { } refusal
        ? HistoryReply.Of(refusal)
        : request switch
        {
            { Step: HistoryStep.Keep } => await history.KeepAsync(request.IsRepository),
            { Step: HistoryStep.Read, Cursor: null } => await history.StartAsync(request.IsRepository),
            { Step: HistoryStep.Read, Cursor: { } cursor } =>
                WithSeparators(await history.ReadAsync(cursor, request.Cut, request.IsRepository)),
            { Step: HistoryStep.Cut } => await cuts.CutAsync(request, SourceOf),
            { Step: HistoryStep.End, Cut: { } cut } => cuts.End(cut),
            { Step: HistoryStep.Complete } =>
                await CompleteAsync(request.Cluster, request.Began) is { } error ? HistoryReply.Of(error) : new(HistoryStatus.Ok),
            _ => HistoryReply.Of(RequestRules.Invalid("The step must be 'Keep', 'Read', 'Cut', 'Complete', or 'End' with a cut.")),
        };

    private HistoryReply WithSeparators(HistoryReply reply)
    {
        var separators = new Dictionary<string, string>();
        foreach (var key in reply.Keys ?? [])
            if (peers.Catalog.SeparatorOf(key.Bucket) is { } separator) separators[key.Bucket] = separator;
        return separators.Count == 0 ? reply : reply with { Separators = separators.ToImmutableDictionary() };
    }

    private BackupSource SourceOf(CatalogState state, DateTimeOffset now)
    {
        var snapshot = (state with { Links = state.Links.Clear() }).Snapshot();
        var defaults = Encoding.UTF8.GetString(BucketDocument.Write(buckets.Defaults).AsSpan());
        return new BackupSource(options.Value.ClusterId, now, peers.Ring.Snapshot.KeyRanges, snapshot, defaults, []);
    }

    private RequestError? CheckKeys(BackupCursor cursor)
    {
        if (cursor.Keys is not { } keys) return cursor.Cut is null ? null : RequestRules.Invalid("A cut is read by keys.");
        var isSound = keys.Length is > 0 and <= BackupCursor.MostKeys
            && keys.All(key => JournalEntry.OfHistory(key) is not null && peers.RangeOf(key) == cursor.Range)
            && keys.Zip(keys.Skip(1)).All(static pair => KeyHash.Of(pair.First) <= KeyHash.Of(pair.Second));
        return isSound ? null
            : RequestRules.Invalid($"Name 1 to {BackupCursor.MostKeys} keys of the range, in the order of their hashes.");
    }

    private RequestError? Check(string cluster) => peers.Catalog.State switch
    {
        { Version: 0 } => ClusterCatalog.NotKnown,
        { Cluster: var own } when own != cluster => RequestRules.Invalid($"This is cluster {own}, and the backup is of another one."),
        _ => null,
    };
}
