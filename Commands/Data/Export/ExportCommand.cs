using System.Net.Http.Headers;
using OrleansKv.Client;
using OrleansKv.Client.Api;
using OrleansKv.Client.Api.Buckets;
using OrleansKv.Client.Http;
using OrleansKv.Commands.Backup;
using OrleansKv.Commands.Data.Files;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.DataTypes;
using OrleansKv.Redis.Commands.Pages;

namespace OrleansKv.Commands.Data.Export;

/// <summary><c>kv export</c>: writes the keys of a bucket, or of all, with their values.</summary>
internal static class ExportCommand
{
    public static Command Create(DataConsole console)
    {
        var bucket = new Argument<string[]>("BUCKET") { Description = "The buckets; all when left out.", Arity = ArgumentArity.ZeroOrMore };
        var properties = new Option<bool>("--properties") { Description = "Writes each bucket's properties too, which an import sets." };
        var format = new Option<FileFormat>("--format")
        {
            Description = "jsonl, or csv for spreadsheets.",
            DefaultValueFactory = static _ => FileFormat.Jsonl,
            HelpName = "FORMAT",
        };
        var file = Symbols.Value<FileInfo?>("--file", "FILE", "The file; standard output when - or left out.");
        return DataCommand.Create(
            "export", "Writes keys with their values, for kv import and other programs.", [bucket, format, file, properties], console,
            async (parsed, cluster, cancellationToken) =>
        {
            var from = parsed.GetValue(bucket) is { Length: > 0 } named ? named : await BucketExport.ListAsync(cluster, cancellationToken);
            var (watch, keys, unread) = (Stopwatch.StartNew(), 0L, new List<string>());
            var progress = new ProgressLine(console.Error, console.IsErrorTerminal);
            using var target = StandardStreams.PathOf(parsed.GetValue(file)) is { } path ? new OutputFile(path, isPrivate: true) : null;
            var (output, isCsv) = (target?.Stream ?? console.Output, parsed.GetValue(format) == FileFormat.Csv);
            await using (IEntryWriter writer = isCsv ? new CsvEntryWriter(output) : new JsonLinesWriter(output))
            {
                foreach (var name in from)
                {
                    unread.AddRange(await BucketExport.ReadAsync(
                        cluster,
                        name,
                        parsed.GetValue(properties),
                        entry =>
                        {
                            if (!entry.IsProperties) keys++;
                            progress.Show(() => RateText.Of(keys, "keys", watch.Elapsed, null));
                            return writer.WriteAsync(entry, cancellationToken);
                        },
                        cancellationToken));
                }

                await writer.FlushAsync(cancellationToken);
            }

            // The old file may have the last good copy of an unread value.
            var keepsOld = unread.Count > 0 && target is { HasOldFile: true };
            if (!keepsOld) target?.Commit();
            progress.Say(keepsOld
                ? "Some values could not be read, so the file stays as it was. To export the others, name a new file."
                : string.Create(CultureInfo.InvariantCulture, $"{keys:N0} keys exported, in {BackupCommand.Seconds(watch.Elapsed)}"));
            foreach (var problem in unread) await console.SayAsync($"kv: not exported: {problem}");
            return unread.Count == 0 ? ExitCode.Done : ExitCode.Failed;
        });
    }
}

/// <summary>Reads all keys of a bucket with their values, as the cluster streams them.</summary>
internal static class BucketExport
{
    private static readonly MediaTypeWithQualityHeaderValue JsonLines = new("application/x-ndjson");

    /// <summary>Lists all buckets.</summary>
    /// <exception cref="CommandException">The access key may not export all buckets.</exception>
    public static async Task<string[]> ListAsync(Cluster cluster, CancellationToken cancellationToken)
    {
        const string scope = "all buckets (*). To export only some, name them";
        var names = await AskAsync(
            () => cluster.Client.ListBucketsAsync(cancellationToken).ToArrayAsync(cancellationToken).AsTask(), scope, cancellationToken);
        if (cluster.Http.DefaultRequestHeaders.Authorization is null) return names;
        // The list leaves out the buckets that the key may not list. Only a right on all buckets covers a name that nobody has chosen.
        using var probe = await AskAsync(
            () => OpenAsync(cluster, $"-{Guid.NewGuid():N}", "true", cancellationToken), scope, cancellationToken);
        return names;
    }

    /// <summary>Reads them.</summary>
    /// <remarks><paramref name="withProperties"/>: whether its properties are written before its keys.</remarks>
    /// <returns>What the cluster says of values that it could not read.</returns>
    /// <exception cref="CommandException">The cluster refused it, or the stream is not whole.</exception>
    public static async Task<IReadOnlyList<string>> ReadAsync(
        Cluster cluster, string bucket, bool withProperties, Func<Entry, ValueTask> write, CancellationToken cancellationToken)
    {
        var properties = await AskAsync(() => cluster.Client.GetBucketAsync(bucket, cancellationToken), bucket, cancellationToken);
        // Where values expire unless they say otherwise, those that never do have to say so.
        var never = properties.Ttl is null ? default(DateTimeOffset?) : EntryValue.Never;
        // What merges by itself is written as the operation that makes it: that tells the types of a map's fields too.
        var form = properties.Type is null ? "true" : "operations";
        using var response = await AskAsync(() => OpenAsync(cluster, bucket, form, cancellationToken), bucket, cancellationToken);
        if (withProperties)
        {
            var json = JsonSerializer.SerializeToUtf8Bytes(BucketDocument.Of(properties), ApiJson.Default.BucketDocument);
            await write(Entry.OfProperties(bucket, json));
        }

        var stream = await response.Content.ReadAsStreamAsync(cancellationToken);
        var records = new JsonRecords(new EntryFile(bucket, null, null, null, null));
        await using var rows = JsonLinesReader.ReadAsync(stream, records, cancellationToken).GetAsyncEnumerator(cancellationToken);
        var unread = new List<string>();
        while (await NextAsync(rows, bucket))
        {
            if (rows.Current is { Unread: not null, Problem: { } problem })
            {
                unread.Add($"{bucket}: {problem}");
                continue;
            }

            if (rows.Current.Entry is not { } entry)
                throw new CommandException(
                    $"The cluster's list of the keys of {bucket} cannot be read: line {rows.Current.Line}, {rows.Current.Problem}");
            if (entry.Values.Any(static value => PagedHead.Is(value.Bytes.Span, value.ContentType)))
            {
                unread.Add($"{bucket}: '{TerminalText.OneLine(entry.Key)}' is a Redis collection that only a backup can hold.");
                continue;
            }

            var isLiteral = properties.Type is null && entry.Values.Any(static value => value.ContentType == DataText.OperationMediaType);
            await write(entry with { IsLiteral = isLiteral, Values = [.. entry.Values.Select(value => Plain(value, never))] });
        }

        return unread;
    }

    private static async Task<HttpResponseMessage> OpenAsync(
        Cluster cluster, string bucket, string form, CancellationToken cancellationToken)
    {
        var target = TargetWriter.Values(cluster.Http.BaseAddress!.AbsoluteUri.TrimEnd('/'), bucket, form);
        using var request = new HttpRequestMessage(HttpMethod.Get, target);
        request.Headers.Accept.Add(JsonLines);
        var response = await cluster.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
        if (response.IsSuccessStatusCode) return response;
        using (response) throw await HttpErrors.ReadAsync(response, 0, cancellationToken);
    }

    /// <summary>Waits for the rate limit, and names the rights that are needed.</summary>
    private static async Task<T> AskAsync<T>(Func<Task<T>> request, string scope, CancellationToken cancellationToken)
    {
        try
        {
            return await Patience.WithinRateAsync(request, cancellationToken);
        }
        catch (KvException exception) when (exception.Code == KvCodes.Forbidden)
        {
            throw new CommandException($"The access key lacks a right. The export needs 'list' and 'read' on {scope}.");
        }
    }

    /// <summary>Tells a failure of the cluster from one of the file that is written.</summary>
    private static async Task<bool> NextAsync(IAsyncEnumerator<FileRow> rows, string bucket)
    {
        try
        {
            return await rows.MoveNextAsync();
        }
        catch (IOException exception)
        {
            throw new CommandException(
                $"The cluster broke off the list of the keys of {bucket}: {exception.Message} "
                + "What was written is not whole. Run the command again.",
                ExitCode.Unavailable);
        }
    }

    private static EntryValue Plain(EntryValue value, DateTimeOffset? never) =>
        value with
        {
            ContentType = value.ContentType == EntryValue.NoContentType ? null : value.ContentType,
            Expires = value.Expires ?? never,
        };
}
