using System.Text.Json.Serialization.Metadata;
using OrleansKv.Client;
using OrleansKv.Client.Api.Import;
using OrleansKv.Client.Http;
using OrleansKv.Redis;
using Entry = OrleansKv.Commands.Data.Files.Entry;

namespace OrleansKv.Commands.Data.Import;

/// <summary>The Redis databases of a cluster. A failure is a <see cref="KvException"/>.</summary>
internal sealed class RedisTarget(HttpClient http, bool keepsExisting)
{
    /// <summary>In base64 this stays below 1 MiB, the usual limit of a proxy. A larger value goes alone.</summary>
    private const int BatchBytes = 512 * 1024;

    /// <summary>Waits for a cluster that is not ready. Where nobody answers, the address may be wrong: that fails at once.</summary>
    public async Task<ImportLimits> DescribeAsync(bool waits, CancellationToken cancellationToken)
    {
        try
        {
            return await AskAsync();
        }
        catch (KvException failure) when (waits && failure is { MayPass: true, InnerException: null })
        {
            return await Patience.TryAsync(AskAsync, cancellationToken);
        }

        Task<ImportLimits> AskAsync() => CallAsync(HttpMethod.Get, "v1/redis", null, ImportJson.Default.ImportLimits, cancellationToken);
    }

    /// <summary>Why a bucket takes no keys; null if it does. It changes nothing.</summary>
    public async Task<string?> ProblemOfAsync(string bucket, CancellationToken cancellationToken)
    {
        try
        {
            await SendAsync(bucket, [], cancellationToken);
            return null;
        }
        catch (KvException refusal) when (refusal.Status is 403 or 409)
        {
            return refusal.Message + (refusal.Status == 403 ? $" The import needs the rights 'read' and 'write' on {bucket}." : "");
        }
    }

    /// <summary>Stores keys of one bucket, and takes them off the list. After a failure, the list has the rest.</summary>
    public async Task StoreAsync(List<Entry> keys, Action<Entry, ImportOutcome> done, CancellationToken cancellationToken)
    {
        while (keys.Count > 0)
        {
            var bytes = 0L;
            var batch = keys.TakeWhile((key, i) => (bytes += key.Length) <= BatchBytes || i == 0).ToArray();
            var statuses = (await SendAsync(batch[0].Bucket, batch, cancellationToken)).Results;
            if (statuses.Length != batch.Length) throw new KvException(KvCodes.Internal, "The answer lacks a result for each key.");
            keys.RemoveRange(0, batch.Length);
            foreach (var (key, status) in batch.Zip(statuses))
            {
                if (EnumText.Find<ImportOutcome>(status) is { } outcome) done(key, outcome);
                else keys.Add(key);
            }
        }
    }

    private Task<ImportAnswer> SendAsync(string bucket, Entry[] entries, CancellationToken cancellationToken)
    {
        var keys = Array.ConvertAll(entries, static entry =>
            new ImportKeyDocument(entry.Key, entry.Values[0].Bytes.ToArray(), entry.Values[0].ContentType, entry.Origin!.ExpiresAt));
        var body = JsonSerializer.SerializeToUtf8Bytes(new(bucket, keys, keepsExisting), ImportJson.Default.ImportDocument);
        return Patience.TryAsync(
            () => CallAsync(HttpMethod.Post, "v1/redis/keys", body, ImportJson.Default.ImportAnswer, cancellationToken), cancellationToken);
    }

    private async Task<T> CallAsync<T>(HttpMethod method, string path, byte[]? body, JsonTypeInfo<T> type, CancellationToken token)
    {
        using var request = new HttpRequestMessage(method, path);
        if (body is not null) request.Content = new ByteArrayContent(body) { Headers = { ContentType = new("application/json") } };
        try
        {
            using var response = await http.SendAsync(request, token);
            if (!response.IsSuccessStatusCode) throw await HttpErrors.ReadAsync(response, 0, token);
            return await response.Content.ReadFromJsonAsync(type, token) ?? throw new JsonException("the answer is null.");
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException && !token.IsCancellationRequested)
        {
            throw new KvException(KvCodes.ClusterUnavailable, exception.Message, exception) { IsCertainlyUndone = body is null };
        }
    }
}
