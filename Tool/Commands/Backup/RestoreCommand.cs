using System.Net.Http.Headers;
using OrleansKv.Backup;
using OrleansKv.Client.Api.Backup;
using OrleansKv.Silo.Data;
using OrleansKv.Silo.Plans;
using OrleansKv.Storage.Files;

namespace OrleansKv.Silo.Backup;

/// <summary><c>kv restore</c>: brings what backups have into a cluster that runs, over its API.</summary>
internal static class RestoreCommand
{
    /// <summary>Pieces on their way at once: while some are stored, the next one is read.</summary>
    private const int AtOnce = 4;

    public static Command Create(TextWriter output, TextWriter error)
    {
        var backups = new Argument<DirectoryInfo[]>("DIR")
        {
            Description = "The backup; several where each machine has made one of its own nodes.",
            Arity = ArgumentArity.OneOrMore,
        };
        var command = new Command("restore", "Brings a backup into a new cluster, also one of another size.") { backups };
        var door = DoorOptions.OfMachine(command);
        command.SetAction((parsed, cancellationToken) =>
            RestoreAsync(parsed.GetValue(backups)!, door.Read(parsed), output, error, cancellationToken));
        return command;
    }

    /// <summary>Returns the exit code: a failure when some of it was damaged.</summary>
    private static async Task<int> RestoreAsync(
        DirectoryInfo[] backups, Door door, TextWriter output, TextWriter error, CancellationToken cancellationToken)
    {
        var nodes = new List<(string Name, string Path, string? Tail)>();
        foreach (var backup in backups)
            nodes.AddRange(BackupManifest.Read(backup).Nodes.Select(node => (node.Node, node.PathIn(backup), node.Tail)));
        var progress = new ProgressLine(output);
        using var client = new RestoreClient(door);
        await client.CheckAsync(cancellationToken);
        var (copies, metadata) = (new List<StoreCopyReader>(), new BackupMetadata());
        try
        {
            var watch = Stopwatch.StartNew();
            foreach (var (name, path, _) in nodes)
            {
                progress.Show(() => $"reading the copy of {name}");
                copies.Add(await StoreCopyReader.OpenAsync(new SystemStoreDirectory(path, isReadOnly: true), metadata));
            }

            var (keys, buckets, bytes) = await SendAsync(copies, client, progress, cancellationToken);
            var time = BackupCommand.Seconds(watch.Elapsed);
            progress.Say($"Restored {keys} keys and the properties of {buckets} buckets, {PlanText.Bytes(bytes)}, in {time}");
            foreach (var ((name, path, _), copy) in nodes.Zip(copies).Where(static pair => pair.Second.Damaged > 0))
            {
                await error.WriteLineAsync(
                    $"kv: {copy.Damaged} damaged records were left out of what {name} had: 'kv store check {path}' names them. "
                    + "Copies of other nodes may have the same keys.");
            }

            var cut = nodes.FindAll(static node => node.Tail is not null && node.Tail != StoreCopy.TailOf(node.Path));
            foreach (var (name, path, _) in cut)
            {
                await error.WriteLineAsync(
                    $"kv: The log in {path} was cut off or changed after the backup, so the last writes of {name} may be missing. "
                    + "Copies of other nodes may have the same keys.");
            }

            return cut.Count == 0 && copies.TrueForAll(static copy => copy.Damaged == 0) ? ExitCode.Done : ExitCode.Failed;
        }
        finally
        {
            foreach (var copy in copies) await copy.DisposeAsync();
        }
    }

    private static async Task<(long Keys, long Buckets, long Bytes)> SendAsync(
        List<StoreCopyReader> copies, RestoreClient client, ProgressLine progress, CancellationToken cancellationToken)
    {
        // For all copies the same moment decides what has expired.
        var now = DateTimeOffset.UtcNow;
        using var known = new RestoredKeys();
        var properties = new List<byte[]>();
        foreach (var copy in copies)
            properties.AddRange(await copy.ReadNewAsync(BackupPart.Buckets, known, now).ToListAsync(cancellationToken));
        // A cluster with too few nodes for some bucket then refuses the first piece, and nothing is stored.
        foreach (var records in properties.OrderByDescending(LooseRecords.MostReplicas)) await client.SendAsync(records, cancellationToken);
        var (buckets, bytes) = (known.Count, properties.Sum(static records => (long)records.Length));
        var options = new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = cancellationToken };
        foreach (var part in new[] { BackupPart.Values, BackupPart.Ended })
        {
            foreach (var copy in copies)
            {
                await Parallel.ForEachAsync(copy.ReadNewAsync(part, known, now), options, async (records, cancellation) =>
                {
                    await client.SendAsync(records, cancellation);
                    var sent = Interlocked.Add(ref bytes, records.Length);
                    progress.Show(() => $"{PlanText.Bytes(sent)} stored");
                });
            }
        }

        return (known.Count - buckets, buckets, bytes);
    }
}

/// <summary>Sends records to a cluster, no faster than it takes them.</summary>
internal sealed class RestoreClient(Door door) : IDisposable
{
    private readonly HttpClient _http = door.Connect();

    /// <summary>Sees whether there is a cluster.</summary>
    /// <exception cref="CommandException">There is none.</exception>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        if (await TryAsync(HttpMethod.Get, "v1/cluster", null, cancellationToken) is not { } failure) return;
        throw new CommandException(
            $"No cluster answers on {door.Place}: {failure.Reason} "
            + "Start the new cluster first, or name its front door's port with --port.");
    }

    /// <summary>Sends records until they are stored.</summary>
    /// <exception cref="CommandException">They are refused for good, or were for too long.</exception>
    public async Task SendAsync(byte[] records, CancellationToken cancellationToken)
    {
        var since = Stopwatch.StartNew();
        for (var wait = Patience.Retry.First; ; wait = Patience.Retry.After(wait))
        {
            if (await TryAsync(HttpMethod.Post, "v1/cluster/restore", records, cancellationToken) is not { } failure) return;
            if (!failure.IsPassing) throw new CommandException($"The cluster refuses what the backup has: {failure.Reason}");
            // A cluster that limits its clients is slow, not broken.
            if (failure.IsRateLimit) since.Restart();
            if (since.Elapsed > Patience.Longest)
            {
                throw new CommandException(
                    $"The cluster has not taken some records for {Patience.Longest.TotalMinutes:0} minutes: {failure.Reason} "
                    + "Run the command again when that is mended: what is stored already does no harm.");
            }

            await Task.Delay(failure.RetryAfter + (wait * (0.5 + Random.Shared.NextDouble())), cancellationToken);
        }
    }

    public void Dispose() => _http.Dispose();

    /// <summary>Null when it went well.</summary>
    private async Task<Failure?> TryAsync(HttpMethod method, string path, byte[]? records, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(method, path);
        if (records is not null) request.Content = new ByteArrayContent(records);
        request.Content?.Headers.ContentType = new MediaTypeHeaderValue(RestoreEndpoint.MediaType);
        try
        {
            using var response = await _http.SendAsync(request, cancellationToken);
            if (response.IsSuccessStatusCode) return null;
            var body = await response.Content.ReadAsStringAsync(cancellationToken);
            var reason = ApiRequests.FieldOf(body, "detail") ?? $"status {(int)response.StatusCode}.";
            var isRateLimit = response.StatusCode == HttpStatusCode.TooManyRequests;
            var isPassing = isRateLimit || response.StatusCode is HttpStatusCode.RequestTimeout or >= HttpStatusCode.InternalServerError;
            return new Failure(reason, isPassing, isRateLimit, RateLimitHandler.WaitOf(response));
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return new Failure($"{Failures.ReasonOf(exception)}.", IsPassing: true);
        }
    }

    /// <param name="Reason">A sentence.</param>
    /// <param name="IsPassing">Whether another try may go better.</param>
    /// <param name="IsRateLimit">Whether the answer was 429.</param>
    /// <param name="RetryAfter">The wait that the cluster asks for.</param>
    private sealed record Failure(string Reason, bool IsPassing, bool IsRateLimit = false, TimeSpan RetryAfter = default);
}
