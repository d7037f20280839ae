using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Log;
using OrleansKv.Versioning;

namespace OrleansKv.Benchmarks.Size;

/// <summary>
/// Fills a stopped node through the storage engine, with the records that PUTs would leave. Dead records lie between them, as after months
/// of overwrites, so that compaction is almost due.
/// </summary>
internal static class StoreFill
{
    public const string Bucket = "size";
    public static readonly byte[] Value = [.. Enumerable.Repeat((byte)'v', 100)];

    private const int KeysPerBatch = 2_000;
    private static readonly int Ranges = new RingParameters().KeyRanges;
    private static readonly HybridTimestamp Written = new(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() << HybridTimestamp.LogicalBits);

    public static string KeyOf(int number) => $"user-{number:D15}";

    /// <summary>Compaction is then due after about so many overwrites.</summary>
    public static async Task RunAsync(SizedNode node, int keys, int overwrites, CancellationToken cancellationToken)
    {
        var options = new LogStoreOptions { Fsync = FsyncPolicy.Never, MaintenanceInterval = TimeSpan.FromHours(1) };
        await using var store = await LogNodeStore.OpenAsync(
            new SystemStoreDirectory(node.Store.FullName), node.Name, options, TimeProvider.System, new Random(), NullLogger.Instance);
        var (value, deadShare) = (ValueChecksum.Create([.. Value], "text/plain"), 1 - (2.0 * overwrites / keys));
        foreach (var batch in Enumerable.Range(0, keys).Chunk(KeysPerBatch))
        {
            cancellationToken.ThrowIfCancellationRequested();
            var log = store.Statistics;
            var lacking = (int)((log.LiveBytes * deadShare) - (log.DataBytes - log.LiveBytes));
            if (lacking > 0) await WriteAsync(batch[0], ValueChecksum.Create([.. new byte[lacking]], null));
            await Task.WhenAll(batch.Select(number => WriteAsync(number, value)));
        }

        async Task WriteAsync(int number, ValueContent content)
        {
            var (key, dot) = (new ObjectKey(Bucket, KeyOf(number)), new Dot(new Actor("node-1", 1), (ulong)number + 1));
            var range = await store.OpenRangeAsync(KeySpace.RangeOf(key.Bucket, key.Key, Ranges), cancellationToken);
            var context = CausalContext.Empty.WithAllUpTo(dot, Written, Written.UnixMilliseconds);
            await range.WriteAsync(key, new VersionSet(context, [new VersionedValue(dot, Written, content)]));
        }
    }
}
