using System.Collections.Concurrent;
using System.Collections.Immutable;
using OrleansKv.AntiEntropy;
using OrleansKv.Backup;
using OrleansKv.Replicas;
using OrleansKv.Services.Backup;
using OrleansKv.Services.Transfer;
using OrleansKv.Versioning;

namespace OrleansKv.Transactions;

/// <summary>Takes the steps of <c>kv backup</c>, without a file: the full copy, and then the changes up to a cut.</summary>
internal sealed class GrainBackup(IBackupGrain grain) : IBackupCalls
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    public async Task<List<KeyVersions>> TakeAsync()
    {
        var (source, sets) = ((await grain.DescribeAsync()).Source!, new ConcurrentDictionary<ObjectKey, VersionSet>());
        var changes = new ChangeCopy(this, source, isRepository: false, Patience, TimeProvider.System)
        {
            Write = (_, records, _) =>
            {
                foreach (var (key, set) in records) sets[key] = set;
                return Task.CompletedTask;
            },
        };
        await changes.BeginAsync(from: null, default);
        for (var range = 0; range < source.KeyRanges; range++)
        {
            var (head, records) = await ReadAsync(new(source.Catalog.Cluster, source.Catalog.Version, range), default);
            Assert.True(head is { Next: null, Gaps: [] }, $"{head}");
            foreach (var (key, set) in records) sets[key] = set;
            changes.Add(head.Unsure ?? []);
        }

        await changes.FinishAsync(takesGaps: false, default);
        return [.. sets.Where(static each => !each.Value.IsNothing).Select(static each => new KeyVersions(each.Key, each.Value))];
    }

    public async Task<HistoryReply> FollowAsync(HistoryRequest request, CancellationToken cancellationToken) =>
        await grain.FollowAsync(request);

    public async Task<(BackupPageHead Head, ImmutableArray<KeyVersions> Records)> ReadAsync(
        BackupCursor at, CancellationToken cancellationToken)
    {
        var page = await grain.ReadAsync(at);
        Assert.Null(page.Error);
        return (page.Head!, PackedRecords.Unpack(page.Records));
    }

    public void SayWaiting(string reason, TimeSpan waited)
    {
    }

    public void UseNextDoor()
    {
    }
}
