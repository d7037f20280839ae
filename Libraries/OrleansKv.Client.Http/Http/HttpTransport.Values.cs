using OrleansKv.Client.Http.Documents;

namespace OrleansKv.Client.Http;

internal sealed partial class HttpTransport
{
    public async Task<KvPage<KvEntry>> ListValuesAsync(
        string address, string bucket, KvListOptions options, string? after, CancellationToken cancellationToken)
    {
        var target = TargetWriter.Keys(address, bucket, options, after, values: "page");
        var document = await FetchAsync(target, ClientJson.Default.EntriesDocument, cancellationToken);
        return new([.. document.Entries.Select(EntryOf)], document.Next);
    }

    public async Task<KvChangePage> ReadChangesAsync(
        string address, string bucket, KvWatchOptions options, TimeSpan wait, CancellationToken cancellationToken)
    {
        var target = TargetWriter.Changes(address, bucket, options, wait);
        var page = await FetchAsync(target, ClientJson.Default.ChangesDocument, cancellationToken);
        return KvChangePage.Of(
            [.. page.Changes.Select(static change => (EntryOf(new(change.Key, change.Versions, change.Problem)), change.Deleted))],
            options.Since, page.Next, page.More);
    }

    private static KvEntry EntryOf(EntryDocument entry) => new(
        entry.Key,
        [.. (entry.Versions ?? []).Select(static version => new KvListedValue(version.Value, version.ContentType, version.Expires))],
        entry.Problem is { } problem ? new KvException(problem.Code ?? KvCodes.Internal, problem.Detail) : null);
}
