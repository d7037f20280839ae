using OrleansKv.Client.Requests;
using OrleansKv.Client.Transport;
using OrleansKv.Replicas;

namespace OrleansKv.Client;

public abstract partial class KvClientBase
{
    /// <inheritdoc/>
    public IAsyncEnumerable<string> ListBucketsAsync(CancellationToken cancellationToken = default) =>
        KvListExtensions.FollowAsync(null, ListBucketsPageAsync, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<string> ListKeysAsync(
        string bucket, KvListOptions? options = null, CancellationToken cancellationToken = default) =>
        KvListExtensions.FollowAsync(
            RequestCheck.List(bucket, options), (page, token) => ListKeysPageAsync(bucket, page, token), cancellationToken);

    /// <inheritdoc/>
    public async Task<KvPage<string>> ListKeysPageAsync(
        string bucket, KvListOptions? options = null, CancellationToken cancellationToken = default)
    {
        var sent = RequestCheck.List(bucket, options);
        return await ReadPageAsync(
            CallOf("list-keys", bucket, sent), sent.After,
            (address, after, token) => NamesAsync(_transport.ListKeysAsync(address, bucket, sent, after, token)), cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<KvPage<KvEntry>> ListValuesPageAsync(
        string bucket, KvListOptions? options = null, CancellationToken cancellationToken = default)
    {
        var sent = RequestCheck.List(bucket, options);
        return await ReadPageAsync(
            CallOf("list-values", bucket, sent), sent.After,
            (address, after, token) => _transport.ListValuesAsync(address, bucket, sent, after, token), cancellationToken);
    }

    private static async Task<KvPage<string>> NamesAsync(Task<ListPage> read)
    {
        var page = await read;
        return new(page.Names, page.Next);
    }

    private Task<KvPage<string>> ListBucketsPageAsync(KvListOptions options, CancellationToken cancellationToken) => ReadPageAsync(
        CallOf("list-buckets", "", new()), options.After,
        (address, after, token) => NamesAsync(_transport.ListBucketsAsync(address, after, token)), cancellationToken);

    /// <summary>A listing of one partition goes to its replicas.</summary>
    private Call CallOf(string operation, string bucket, KvListOptions options)
    {
        var isInPartition = Buckets.SeparatorOf(bucket) is { } separator
            && options.Prefix?.Contains(separator, StringComparison.Ordinal) == true;
        ObjectKey? key = isInPartition ? new(bucket, options.Prefix!) : null;
        return new Call(operation, key, null, IsWrite: false, MayRepeat: true) { Wait = options.Wait };
    }

    /// <summary>Skips empty pages, which a caller could take for the end. Each page is retried by itself.</summary>
    private async Task<KvPage<T>> ReadPageAsync<T>(
        Call call, string? after, Func<string, string?, CancellationToken, Task<KvPage<T>>> list, CancellationToken cancellationToken)
    {
        while (true)
        {
            var page = await _runner.RunAsync(call, (address, token) => list(address, after, token), static _ => 0, cancellationToken);
            if (page.Items.Count > 0 || page.Next is null) return page;
            after = page.Next;
        }
    }
}
