using System.Collections.Concurrent;
using System.Collections.Immutable;
using OrleansKv.Client.Routing;
using OrleansKv.Client.Transport;
using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Fixtures;

/// <summary>Answers every request as a test wants it, and notes where each was tried. Nodes, if there are any, are at addresses of their own names.</summary>
internal sealed class FakeTransport(params string[] endpoints) : IKvTransport
{
    public static readonly BucketProperties Properties = new(3, default, default, default, default);

    /// <summary>Where requests about keys and buckets were tried.</summary>
    public ConcurrentQueue<string> Tried { get; } = new();

    /// <summary>How many of these read a bucket's properties.</summary>
    public int BucketReads { get; set; }

    /// <summary>Where the ring was read.</summary>
    public ConcurrentQueue<string> RingReads { get; } = new();

    /// <summary>What becomes of a try at an address: the ring's version that the answer tells of, or an exception.</summary>
    public Func<string, CancellationToken, Task<long>> Answer { get; set; } = static (_, _) => Task.FromResult(0L);

    /// <summary>The ring that is read at an address; null: there are no nodes to route to.</summary>
    public Func<string, RingTable>? Ring { get; set; }

    public bool KnowsNodes => Ring is not null;

    public ImmutableArray<string> Endpoints { get; } = [.. endpoints];

    public string? AddressOf(string node) => KnowsNodes ? node : null;

    public async Task<KvGetResult> GetAsync(string address, ObjectKey key, KvGetOptions options, CancellationToken cancellationToken) =>
        new([], null, null) { RingVersion = await TryAsync(address, cancellationToken) };

    public async Task<KvWriteResult> PutAsync(string address, ObjectKey key, ImmutableArray<byte> value, KvPutOptions options, CancellationToken cancellationToken) =>
        new(null, null) { RingVersion = await TryAsync(address, cancellationToken) };

    public async Task<KvWriteResult> DeleteAsync(string address, ObjectKey key, KvDeleteOptions options, CancellationToken cancellationToken) =>
        new(null, null) { RingVersion = await TryAsync(address, cancellationToken) };

    public async Task<KvWriteResult?> TouchAsync(string address, ObjectKey key, TimeSpan ttl, KvTouchOptions options, CancellationToken cancellationToken) =>
        new(null, null) { RingVersion = await TryAsync(address, cancellationToken) };

    /// <summary>The names of operations that were tried.</summary>
    public ConcurrentQueue<string> Ids { get; } = new();

    public async Task<KvUpdateResult> UpdateAsync(
        string address, ObjectKey key, KvOperation operation, KvUpdateOptions options, CancellationToken cancellationToken)
    {
        Ids.Enqueue(options.Id!);
        return new() { RingVersion = await TryAsync(address, cancellationToken) };
    }

    public Task<StepResult[]> TransactAsync(string address, TransactionStep[] steps, string? id, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<KvAppendResult> AppendAsync(
        string address, ObjectKey partition, ReadOnlyMemory<byte>[] values, KvAppendOptions options, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task TrimAsync(string address, ObjectKey partition, string? to, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<KvDeletion> StartDeletionAsync(
        string address, string bucket, KvDeletionScope scope, string? prefix, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<ImmutableArray<KvDeletion>> ListDeletionsAsync(string address, string bucket, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public async Task<BucketProperties> GetBucketAsync(string address, string bucket, CancellationToken cancellationToken)
    {
        BucketReads++;
        await TryAsync(address, cancellationToken);
        return Properties;
    }

    public async Task<BucketProperties> PutBucketAsync(string address, string bucket, BucketProperties properties, CancellationToken cancellationToken)
    {
        await TryAsync(address, cancellationToken);
        return properties;
    }

    /// <summary>The pages of every list, by the tokens that lead to them; the first one has none.</summary>
    public Dictionary<string, ListPage> Pages { get; } = [];

    public Task<KvBucketUsage> GetUsageAsync(string address, string bucket, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<KvPage<KvBucketUsage>> ListUsageAsync(string address, string? after, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<BucketProperties> PatchBucketAsync(
        string address, string bucket, BucketChange change, CancellationToken cancellationToken) => throw new NotSupportedException();

    public async Task<ListPage> ListBucketsAsync(string address, string? after, CancellationToken cancellationToken)
    {
        await TryAsync(address, cancellationToken);
        return Pages[after ?? ""];
    }

    public async Task<KvPage<KvEntry>> ListValuesAsync(
        string address, string bucket, KvListOptions options, string? after, CancellationToken cancellationToken)
    {
        var page = await ListBucketsAsync(address, after, cancellationToken);
        return new([.. page.Names.Select(static name => new KvEntry(name, []))], page.Next);
    }

    public Task<ListPage> ListKeysAsync(string address, string bucket, KvListOptions options, string? after, CancellationToken cancellationToken) =>
        ListBucketsAsync(address, after, cancellationToken);

    public ConcurrentQueue<string> Polls { get; } = new();

    public async Task<KvChangePage> ReadChangesAsync(
        string address, string bucket, KvWatchOptions options, TimeSpan wait, CancellationToken cancellationToken)
    {
        Polls.Enqueue($"{address} {options.Since} {wait.TotalSeconds:0}");
        // A negative answer is a page with more behind it.
        var answer = await Answer(address, cancellationToken);
        return new([], $"c{Math.Abs(answer)}", answer < 0);
    }

    public Task<RingTable> GetRingAsync(string address, CancellationToken cancellationToken)
    {
        RingReads.Enqueue(address);
        return Task.Run(() => Ring!(address), cancellationToken);
    }

    public ValueTask DisposeAsync() => default;

    private Task<long> TryAsync(string address, CancellationToken cancellationToken)
    {
        Tried.Enqueue(address);
        return Answer(address, cancellationToken);
    }
}
