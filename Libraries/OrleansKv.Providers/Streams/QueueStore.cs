using System.Text.Json;
using OrleansKv.Client;
using OrleansKv.Providers.Tables;

namespace OrleansKv.Providers.Streams;

/// <summary>The keys of one queue: its entries, its checkpoint, and what it has set aside.</summary>
/// <param name="bucket">The provider's bucket.</param>
/// <param name="provider">What the provider's keys begin with.</param>
/// <param name="number">The queue's number.</param>
internal sealed class QueueStore(TableBucket bucket, string provider, int number)
{
    private static readonly KvPutOptions Lasting = new() { Ttl = TimeSpan.Zero };

    public int Number => number;

    public EntryLog Log { get; } = new(bucket, $"{provider}/{number}");

    private string CheckpointKey => $"{Log.Partition}/checkpoint";

    /// <summary>The next entries from a number on, with the runs of numbers that lack one. With an end, there is at least one.</summary>
    public async Task<List<QueueEntry>> ReadAsync(long from, long? before, TimeSpan wait, CancellationToken token)
    {
        var entries = new List<QueueEntry>();
        foreach (var (stored, bytes) in (await Log.ReadAsync(from, before, wait, token)).Entries)
        {
            if (stored > from) entries.Add(QueueEntry.Missing(from, stored));
            entries.Add(QueueEntry.Read(stored, bytes));
            from = stored + 1;
        }

        return entries.Count == 0 && before is { } end ? [QueueEntry.Missing(from, end)] : entries;
    }

    public async Task<Checkpoint> ReadCheckpointAsync(CancellationToken token) =>
        await bucket.ReadAsync(CheckpointKey, StreamJson.Default.Checkpoint, token) ?? Checkpoint.First;

    /// <summary>Two silos may read a queue for a while. The checkpoint of each is true, so the higher one stays.</summary>
    public Task SaveAsync(Checkpoint checkpoint, CancellationToken token) => bucket.ChangeAsync(
        CheckpointKey, StreamJson.Default.Checkpoint, stored => stored?.Next > checkpoint.Next ? stored : checkpoint, token);

    /// <summary>Safe to repeat.</summary>
    public async Task SetAsideAsync(SetAsideSend send, ReadOnlyMemory<byte> data, CancellationToken token)
    {
        var key = $"{provider}/set-aside{KeyParts.Separator}{number}/{send.SequenceNumber:D20}";
        await bucket.Client.PutAsync(bucket.Name, $"{key}/data", data, Lasting, token);
        var json = JsonSerializer.SerializeToUtf8Bytes(send, StreamJson.Default.SetAsideSend);
        await bucket.Client.PutAsync(bucket.Name, key, json, Lasting with { ContentType = "application/json" }, token);
    }
}
