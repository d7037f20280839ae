using System.Net.Http.Headers;
using System.Text.Json.Nodes;
using OrleansKv.Backup;
using OrleansKv.Catalog;
using OrleansKv.Client;
using OrleansKv.Client.Api.Backup;
using OrleansKv.Commands.Data;

namespace OrleansKv.Commands.Backup;

/// <summary>Sends the requests of a restore, no faster than the cluster takes them.</summary>
/// <remarks><paramref name="failed"/> hears why a request is sent again.</remarks>
internal sealed class RestoreClient(Door door, Action<string>? failed = null) : IDisposable
{
    private readonly HttpClient _http = door.Connect();
    private JsonObject? _cluster;
    private int _running;

    public string? Identity => _cluster?["catalog"]?["identity"]?.ToString();

    public string? DefaultConflict => _cluster?["defaults"]?["conflict"]?.ToString();

    public string Description => $"{Describe(_cluster?["name"]?.ToString(), Identity)} at {door.Url.ToString().TrimEnd('/')}";

    /// <summary>Known after <see cref="CheckAsync"/>.</summary>
    public ClusterTime Time { get; } = new();

    public bool IsSending => Volatile.Read(ref _running) > 0;

    /// <summary>Many clusters have the default name, so the identity is shown too.</summary>
    public static string Describe(string? name, string? identity) =>
        $"the cluster{(name is null ? "" : $" '{name}'")}{(string.IsNullOrEmpty(identity) ? "" : $" ({identity})")}";

    /// <summary>Finds out which cluster it is.</summary>
    /// <exception cref="CommandException">There is none.</exception>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        if (_cluster is not null) return;
        var answer = await TryAsync("v1/cluster", null, cancellationToken);
        if (answer.Status is 0 or HttpStatusCode.NotFound)
        {
            throw new CommandException(
                $"No cluster answers on {door.Place}: {answer.Text} Start it first, or name it with --url or {ClusterUrl.Variable}.");
        }

        if (!answer.IsSuccess) answer = await CallAsync("v1/cluster", null, cancellationToken);
        // The cluster names only the right that this first request needs.
        if (answer.Status == HttpStatusCode.Forbidden)
            answer = answer with { Text = $"{answer.Text} A restore needs the right to administer the cluster (--admin)." };
        _cluster = Parse(answer, static text => JsonNode.Parse(text) as JsonObject);
        // Such a cluster may store the records that it is only asked to check.
        if ((int?)_cluster["catalog"]?["featureLevel"] is null or FeatureLevel.BeforeCatalog)
            throw new CommandException("The cluster runs at feature level 1. Upgrade it first, or restore with the kv of its release.");
        Parse(await CallAsync(ClusterTime.Route, null, cancellationToken), Time.Read);
    }

    /// <summary>False if all keys that the nodes count are deleted, expired, the cluster's own records, or ignored.</summary>
    public async Task<bool> MayHaveValuesAsync(Func<string, bool> ignoresBucket, CancellationToken cancellationToken)
    {
        await using var cluster = new Cluster(door);
        try
        {
            await foreach (var bucket in cluster.Client.ListBucketsAsync(cancellationToken))
            {
                var keys = cluster.Client.ListKeysAsync(bucket, new KvListOptions { PageSize = 1 }, cancellationToken);
                if (!ignoresBucket(bucket) && await keys.AnyAsync(cancellationToken)) return true;
            }

            return false;
        }
        catch (KvException)
        {
            // What cannot be listed may be data.
            return true;
        }
    }

    /// <summary>Sends records until they are stored.</summary>
    /// <exception cref="CommandException">They are refused for good, or were for too long.</exception>
    public Task<RestoreReceipt> SendAsync(byte[] records, CancellationToken cancellationToken) =>
        RunAsync(RestoreStep.Store, records, cancellationToken);

    public async Task<RestoreReceipt> RunAsync(RestoreStep step, byte[] body, CancellationToken cancellationToken)
    {
        var answer = await CallAsync($"v1/cluster/restore?step={step}".ToLowerInvariant(), body, cancellationToken);
        if (step == RestoreStep.Access && answer.Status == HttpStatusCode.Unauthorized)
        {
            throw new CommandException(
                "The data is restored, and the cluster now needs an access key. So the backup's keys have probably arrived, and only "
                + $"the answer was lost. Check with one of them: {TypedCommand.Name} keys list");
        }

        return Parse(answer, static text => JsonSerializer.Deserialize(text, RestoreJson.Default.RestoreReceipt));
    }

    public void Dispose() => _http.Dispose();

    private T Parse<T>(Answer answer, Func<string, T?> parse) where T : class
    {
        if (!answer.IsSuccess) throw new CommandException($"The cluster refuses the restore: {answer.Text}");
        try
        {
            return parse(answer.Text) ?? throw new JsonException();
        }
        catch (JsonException)
        {
            throw new CommandException($"The answer on {door.Place} does not come from OrleansKv.");
        }
    }

    /// <summary>Repeats a request until its answer is final.</summary>
    private async Task<Answer> CallAsync(string path, byte[]? body, CancellationToken cancellationToken)
    {
        Interlocked.Increment(ref _running);
        try
        {
            return await Patience.TryAsync(AttemptAsync, cancellationToken);
        }
        catch (KvException exception)
        {
            throw new CommandException($"Gave up waiting for the cluster: {exception.Message}");
        }
        finally
        {
            Interlocked.Decrement(ref _running);
        }

        async Task<Answer> AttemptAsync()
        {
            var answer = await TryAsync(path, body, cancellationToken);
            if ((int)answer.Status is not (0 or 408 or 429 or >= 500)) return answer;
            failed?.Invoke(answer.Text);
            throw Patience.Passing(answer.Status, answer.Text, answer.RetryAfter);
        }
    }

    private async Task<Answer> TryAsync(string path, byte[]? body, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, path);
        if (body is not null) request.Content = new ByteArrayContent(body);
        request.Content?.Headers.ContentType = new MediaTypeHeaderValue(RestoreEndpoint.MediaType);
        try
        {
            using var response = await _http.SendAsync(request, cancellationToken);
            var text = await response.Content.ReadAsStringAsync(cancellationToken);
            if (!response.IsSuccessStatusCode) text = ApiRequests.FieldOf(text, "detail") ?? $"status {(int)response.StatusCode}.";
            // After a redirect, the answer may be that of a GET without the records.
            return response.RequestMessage?.Method == HttpMethod.Get && body is not null
                ? new Answer(HttpStatusCode.Redirect, "the request was redirected. Name the cluster's own address.")
                : new Answer(response.StatusCode, text, RateLimitHandler.WaitOf(response));
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return new Answer(0, $"{Failures.ReasonOf(exception)}.");
        }
    }

    /// <param name="Status">0 if there was no answer.</param>
    /// <param name="Text">The body, or the reason for a failure.</param>
    /// <param name="RetryAfter">The wait that the cluster asks for.</param>
    private sealed record Answer(HttpStatusCode Status, string Text, TimeSpan RetryAfter = default)
    {
        public bool IsSuccess => Status is HttpStatusCode.OK or HttpStatusCode.NoContent;
    }
}
