using OrleansKv.AntiEntropy;
using OrleansKv.Backup;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Coordination;
using OrleansKv.Primitives.Catalog;

namespace OrleansKv.Commands.Backup;

/// <summary>Reads one bucket of a running cluster as a backup would, and refuses a read that could lack acknowledged writes.</summary>
internal sealed class LiveBucket
{
    private const int GapsShown = 3;

    /// <summary>A node that is only busy or has just started gets this long to close a gap.</summary>
    private static readonly TimeSpan GapWait = TimeSpan.FromSeconds(3), Poll = TimeSpan.FromMilliseconds(250);

    private readonly BackupClient _client;
    private readonly BackupSource _cluster;
    private readonly string _name;

    private LiveBucket(BackupClient client, BackupSource cluster, string name)
    {
        (_client, _cluster, _name) = (client, cluster, name);
        Own = CatalogState.Empty.Apply(cluster.Catalog).EntryOf(name).Properties;
    }

    /// <summary>Null if the bucket has the default properties.</summary>
    public BucketProperties? Own { get; }

    public BucketProperties Properties => Own ?? BucketDocument.Read(Encoding.UTF8.GetBytes(_cluster.Defaults));

    /// <summary>The cluster's time when it was opened.</summary>
    public DateTimeOffset Now => _cluster.Now;

    public static async Task<LiveBucket> OpenAsync(BackupClient client, string name, CancellationToken cancellationToken) => new(
        client, await InsistAsync(name, () => client.DescribeAsync(cancellationToken), static each => each.Gaps, cancellationToken), name);

    /// <summary>Hands over the records that are stored under a name, and the warnings, a page at a time and on several threads.</summary>
    public Task ReadAsync(
        string storedAs, Action<ImmutableArray<KeyVersions>, ImmutableArray<string>> take, CancellationToken cancellationToken) =>
        BackupClient.WalkAsync(_cluster, storedAs, async (cursor, cancellation) =>
        {
            var (head, records) = await InsistAsync(
                _name, () => _client.ReadAsync(cursor, cancellation), page => GapsOf(page.Head), cancellation);
            take(records, head.Warnings);
            return head.Next;
        }, cancellationToken);

    private static async Task<T> InsistAsync<T>(
        string name, Func<Task<T>> read, Func<T, ImmutableArray<string>> gapsOf, CancellationToken cancellationToken)
    {
        for (var since = new Stopwatch(); ; await Task.Delay(Poll, cancellationToken))
        {
            var answer = await read();
            if (gapsOf(answer) is not [_, ..] gaps) return answer;
            since.Start();
            if (since.Elapsed < GapWait) continue;
            var reasons = gaps.OrderByDescending(gap => gap.Contains($"'{name}'", StringComparison.Ordinal)).Take(GapsShown);
            throw new CommandException($"The bucket '{name}' cannot be read completely. {TerminalText.OneLine(string.Join(' ', reasons))}");
        }
    }

    /// <summary>A page tells of the gaps of all buckets.</summary>
    private ImmutableArray<string> GapsOf(BackupPageHead head) =>
        head.Incomplete.Contains(_name) || (Own is null && head.Incomplete.Contains(BackupPageHead.DefaultBuckets)) ? head.Gaps : [];
}
