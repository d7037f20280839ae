using OrleansKv.Backup;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Api.Fakes;

/// <summary>Has nothing to back up.</summary>
public sealed partial class FakeCluster : IBackupGrain
{
    async ValueTask<BackupSourceReply> IBackupGrain.DescribeAsync() =>
        new(await BackupFaultAsync(), new BackupSource("test", default, 8, new("id", 0, 1, "[]"), "{}", []));

    async ValueTask<BackupPage> IBackupGrain.ReadAsync(BackupCursor cursor)
    {
        Requests.Enqueue(cursor);
        return new(await BackupFaultAsync(), new(0, null, [], [], []), []);
    }

    ValueTask<RequestError?> IBackupGrain.CompleteAsync(string cluster, long began) => BackupFaultAsync();

    async ValueTask<HistoryReply> IBackupGrain.FollowAsync(HistoryRequest request) =>
        new(HistoryStatus.Ok) { Error = await BackupFaultAsync() };

    private async ValueTask<RequestError?> BackupFaultAsync() => Fault is null ? null : await Fault(CancellationToken.None);
}
