using OrleansKv.Client.Requests;
using OrleansKv.Client.Transport;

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
            "list-keys", sent.After, (address, after, token) => NamesAsync(_transport.ListKeysAsync(address, bucket, sent, after, token)),
            cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<KvPage<KvEntry>> ListValuesPageAsync(
        string bucket, KvListOptions? options = null, CancellationToken cancellationToken = default)
    {
        var sent = RequestCheck.List(bucket, options);
        return await ReadPageAsync(
            "list-values", sent.After, (address, after, token) => _transport.ListValuesAsync(address, bucket, sent, after, token),
            cancellationToken);
    }

    private static async Task<KvPage<string>> NamesAsync(Task<ListPage> read)
    {
        var page = await read;
        return new(page.Names, page.Next);
    }

    private Task<KvPage<string>> ListBucketsPageAsync(KvListOptions options, CancellationToken cancellationToken) => ReadPageAsync(
        "list-buckets", options.After, (address, after, token) => NamesAsync(_transport.ListBucketsAsync(address, after, token)),
        cancellationToken);

    /// <summary>Skips empty pages, which a caller could take for the end. Each page is retried by itself.</summary>
    private async Task<KvPage<T>> ReadPageAsync<T>(
        string operation, string? after, Func<string, string?, CancellationToken, Task<KvPage<T>>> list,
        CancellationToken cancellationToken)
    {
        var call = new Call(operation, null, null, IsWrite: false, MayRepeat: true);
        while (true)
        {
            var page = await _runner.RunAsync(call, (address, token) => list(address, after, token), static _ => 0, cancellationToken);
            if (page.Items.Count > 0 || page.Next is null) return page;
            after = page.Next;
        }
    }
}
