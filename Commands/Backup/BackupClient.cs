using System.Collections.Concurrent;
using OrleansKv.AntiEntropy;
using OrleansKv.Backup;
using OrleansKv.Client;
using OrleansKv.Client.Api.Backup;
using OrleansKv.Commands.Data;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Services.Backup;
using OrleansKv.Services.Transfer;
using static System.FormattableString;

namespace OrleansKv.Commands.Backup;

/// <summary>Calls the backup routes. A request that fails is repeated, at the next front door if there are several.</summary>
/// <param name="doors">Front doors of one cluster.</param>
/// <param name="patience">How long one request is repeated.</param>
/// <param name="say">Tells the operator why the backup waits.</param>
internal sealed class BackupClient(IReadOnlyList<Door> doors, TimeSpan patience, Action<string> say) : IBackupCalls, IDisposable
{
    private const string Route = "v1/cluster/backup";
    private const int RangesAtOnce = 4;

    private static readonly Backoff Retry = Backoff.FromMilliseconds(20, 1_000);
    private static readonly TimeSpan QuietFor = TimeSpan.FromSeconds(2);

    private readonly HttpClient[] _clients = [.. doors.Select(Connect)];
    private readonly ConcurrentDictionary<string, bool> _said = [];
    private int _current;
    private volatile bool _hasAnswered;

    /// <summary>Walks all key ranges, several at once. <paramref name="readPage"/> returns where the range goes on, or null.</summary>
    public static Task WalkAsync(
        BackupSource source, string? bucket, Func<BackupCursor, CancellationToken, Task<ulong?>> readPage,
        CancellationToken cancellationToken)
    {
        var first = new BackupCursor(source.Catalog.Cluster, source.Catalog.Version, 0, 0, bucket) { Pass = Guid.NewGuid() };
        var options = new ParallelOptions { MaxDegreeOfParallelism = RangesAtOnce, CancellationToken = cancellationToken };
        return Parallel.ForAsync(0, source.KeyRanges, options, async (range, cancellation) =>
        {
            for (ulong? next = 0; next is { } from;) next = await readPage(first with { Range = range, From = from }, cancellation);
        });
    }

    public Task<BackupSource> DescribeAsync(CancellationToken cancellationToken) => CallAsync(
        HttpMethod.Get, Route,
        static body => JsonSerializer.Deserialize(body, BackupApiJson.Default.BackupSource) ?? throw new JsonException("it is null"),
        cancellationToken);

    public Task<(BackupPageHead Head, ImmutableArray<KeyVersions> Records)> ReadAsync(BackupCursor at, CancellationToken cancellationToken)
    {
        if (at.Keys is not null)
        {
            var keys = JsonSerializer.SerializeToUtf8Bytes(at, BackupApiJson.Default.BackupCursor);
            return CallAsync(HttpMethod.Post, $"{Route}/changed", body => ParsePage(body, at), cancellationToken, json: keys);
        }

        var path = Invariant($"{Route}/records?cluster={at.Cluster}&catalog={at.Catalog}&range={at.Range}&from={at.From}");
        if (at.Bucket is not null) path += $"&bucket={Uri.EscapeDataString(at.Bucket)}";
        return CallAsync(HttpMethod.Get, path, body => ParsePage(body, at), cancellationToken, pass: at.Pass);
    }

    public Task<HistoryReply> FollowAsync(HistoryRequest request, CancellationToken cancellationToken) => CallAsync(
        HttpMethod.Post, $"{Route}/history",
        static body => JsonSerializer.Deserialize(body, BackupApiJson.Default.HistoryReply) ?? throw new JsonException("it is null"),
        cancellationToken, json: JsonSerializer.SerializeToUtf8Bytes(request, BackupApiJson.Default.HistoryRequest));

    /// <summary>The backup is good even if the cluster cannot record it, so that is only a warning.</summary>
    public async Task CompleteAsync(string cluster, DateTimeOffset began, CancellationToken cancellationToken, bool isAudited = true)
    {
        try
        {
            var step = new HistoryRequest(HistoryStep.Complete, cluster) { Began = began.ToUnixTimeMilliseconds() };
            var (path, json) = isAudited ? (Invariant($"{Route}/complete?cluster={cluster}&began={step.Began}"), null)
                : ($"{Route}/history", JsonSerializer.SerializeToUtf8Bytes(step, BackupApiJson.Default.HistoryRequest));
            await CallAsync(HttpMethod.Post, path, static body => body, cancellationToken, TimeSpan.FromSeconds(5), json: json);
        }
        catch (CommandException exception)
        {
            say($"Warning: the backup is complete, but the metric of its age does not show it. {exception.Message}");
        }
    }

    public void UseNextDoor() => Volatile.Write(ref _current, (_current + 1) % doors.Count);

    /// <summary>Says each reason for a wait once.</summary>
    public void SayWaiting(string reason, TimeSpan waited)
    {
        if (waited >= QuietFor && _said.TryAdd(reason, true)) say($"Waiting for up to {patience.TotalSeconds:0} s. {reason}");
    }

    public void Dispose()
    {
        foreach (var client in _clients) client.Dispose();
    }

    private static HttpClient Connect(Door door)
    {
        var http = door.Connect();
        (http.MaxResponseContentBufferSize, http.Timeout) = (BackupFile.MaxFrameBytes, RateLimitHandler.LongestWait + QuietFor);
        return http;
    }

    private static (BackupPageHead, ImmutableArray<KeyVersions>) ParsePage(byte[] body, BackupCursor at)
    {
        var start = Array.IndexOf(body, (byte)'\n') + 1;
        var head = JsonSerializer.Deserialize(body.AsSpan(0, start), BackupApiJson.Default.BackupPageHead);
        var records = PackedRecords.Unpack([new CallBatch([.. body.AsSpan(start)])]);
        return head?.Records == records.Length && !(head.Next <= at.From) && records.All(static record => record.Set.Verify())
            ? (head, records)
            : throw new FormatException("a page arrived damaged");
    }

    private Task<T> CallAsync<T>(
        HttpMethod method, string path, Func<byte[], T> parse, CancellationToken cancellationToken, TimeSpan? longest = null,
        Guid? pass = null, byte[]? json = null)
    {
        var (at, tries) = (0, 0);
        return Patience.RepeatAsync(() => Patience.WithinRateAsync(AttemptAsync, cancellationToken), GoesOn, Retry, cancellationToken);

        async Task<T> AttemptAsync()
        {
            at = Volatile.Read(ref _current);
            try
            {
                using var request = new HttpRequestMessage(method, path);
                if (pass is not null) request.Headers.Add(BackupCursor.PassHeader, pass.ToString());
                if (json is not null) request.Content = new ByteArrayContent(json) { Headers = { ContentType = new("application/json") } };
                using var response = await _clients[at].SendAsync(request, cancellationToken);
                var (status, body) = (response.StatusCode, await response.Content.ReadAsByteArrayAsync(cancellationToken));
                var result = response.IsSuccessStatusCode ? parse(body) : default;
                _hasAnswered = true;
                return response.IsSuccessStatusCode
                    ? result!
                    : throw Patience.Passing(status, PassingReason(doors[at], (int)status, Encoding.UTF8.GetString(body)));
            }
            catch (Exception failure) when (failure
                is HttpRequestException or OperationCanceledException or JsonException or FormatException)
            {
                cancellationToken.ThrowIfCancellationRequested();
                throw Patience.Passing(0, $"No cluster answers on {doors[at].Place}: {Failures.ReasonOf(failure).TrimEnd('.')}.");
            }
        }

        bool GoesOn(KvException failure, TimeSpan waited)
        {
            // An address that has never answered is probably wrong, and waiting would not help.
            if (++tries >= doors.Count && (!_hasAnswered || waited >= (longest ?? patience))) throw new CommandException(failure.Message);
            if (longest is null) SayWaiting(failure.Message, waited);
            Interlocked.CompareExchange(ref _current, (at + 1) % doors.Count, at);
            return true;
        }
    }

    /// <exception cref="CommandException">Another try would get the same answer.</exception>
    private static string PassingReason(Door door, int status, string body)
    {
        var reason = $"The cluster on {door.Place} says: {ApiRequests.FieldOf(body, "detail") ?? $"status {status}."}";
        return status switch
        {
            408 or 429 or >= 500 => reason,
            401 or 403 => throw new CommandException($"{reason} A backup needs an administrator's key: see --key-file."),
            404 => throw new CommandException(
                $"The server on {door.Place} has no backup route. Upgrade the cluster, or back up its directories with --data."),
            _ => throw new CommandException(reason),
        };
    }
}
