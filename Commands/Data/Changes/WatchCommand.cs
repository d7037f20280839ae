using OrleansKv.Client;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Commands.Data.Objects;
using OrleansKv.Commands.Data.Screen;

namespace OrleansKv.Commands.Data.Changes;

/// <summary><c>kv watch</c>: prints a line for each change of a bucket.</summary>
internal sealed class WatchCommand(DataConsole console, bool isJson)
{
    public static Command Create(DataConsole console)
    {
        var bucket = DataCommand.Bucket();
        var prefix = Symbols.Value<string?>("--prefix", "TEXT", "Watches only keys that begin with this.");
        var since = Symbols.Value<string?>("--since", "CURSOR", "A cursor, or now. Without it, all keys that exist come first.");
        since.CompletionSources.Add(KvWatchOptions.Now);
        var values = new Option<bool>("--values") { Description = "Prints the values too." };
        var json = new Option<bool>("--json") { Description = "Writes JSON lines. The last one of each page has a cursor." };
        var once = new Option<bool>("--once") { Description = "Ends when it has caught up." };
        return DataCommand.Create(
            "watch", "Prints the changes of a bucket until Ctrl-C.", [bucket, prefix, since, values, json, once], console,
            (parsed, cluster, cancellationToken) => new WatchCommand(console, parsed.GetValue(json)).RunAsync(
                cluster.Client, parsed.GetValue(bucket)!,
                new() { Prefix = parsed.GetValue(prefix), Since = parsed.GetValue(since), WithValues = parsed.GetValue(values) },
                parsed.GetValue(once), cancellationToken));
    }

    private async Task<int> RunAsync(KvClient client, string bucket, KvWatchOptions options, bool once, CancellationToken cancellationToken)
    {
        using var signals = new StopSignals();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(signals.Token, cancellationToken);
        var isInterrupted = false;
        try
        {
            var more = await BeginAsync();
            while (once && more) more = await PrintAsync(await ReadAsync());
            if (!once) await FollowAsync();
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // Ctrl-C is how a watch ends.
        }
        catch (KvException refusal) when (refusal.Code == KvCodes.CursorExpired)
        {
            throw new CommandException("The cursor has expired. Leave out --since to start again with all keys.");
        }
        if (console.IsOutputClosed) return ExitCode.Failed;
        if (options.Since is not (null or KvWatchOptions.Now)) await console.SayAsync($"Resume with --since={options.Since}");
        return ExitCode.Done;

        Task<KvChangePage> ReadAsync() =>
            Patience.WithinRateAsync(() => client.ReadChangesAsync(bucket, options, TimeSpan.Zero, stop.Token), stop.Token);

        // A wrong address must fail here: a watch would keep trying. A cluster that answers is waited for.
        async Task<bool> BeginAsync()
        {
            try
            {
                return await PrintAsync(await ReadAsync());
            }
            catch (KvException failure) when (!once && failure.Code is KvCodes.QuorumNotMet or KvCodes.Overloaded)
            {
                return true;
            }
        }

        async Task FollowAsync()
        {
            await foreach (var page in client.FollowChangesAsync(bucket, options, Interrupted, stop.Token))
            {
                if (console.IsOutputClosed) return;
                if (isInterrupted) await console.SayAsync("kv: reconnected.");
                isInterrupted = false;
                await PrintAsync(page);
            }
        }

        void Interrupted(KvException failure)
        {
            isInterrupted = true;
            console.Error.WriteLine($"kv: reconnecting after {TerminalText.OneLine(failure.Code)}.");
        }

        async Task<bool> PrintAsync(KvChangePage page)
        {
            var lines = page.Changes.Select(change => isJson ? JsonOf(change, change == page.Changes[^1]) : TextOf(change));
            // A write to a full pipe cannot be cancelled.
            if (page.Changes.Count > 0) await console.WriteLineAsync(string.Join('\n', lines), stop.Token).WaitAsync(stop.Token);
            options = options with { Since = page.Next };
            return page.More;
        }
    }

    /// <summary>Escaped in pipes too, so that a change is always one line with tabs between its fields.</summary>
    private static string TextOf(KvChange change)
    {
        var values = change.Error is { } error
            ? [$"({error.Code})"]
            : change.Siblings.Select(static value => ValueText.Of(value.Bytes) ?? $"({value.Bytes.Length} bytes)");
        return string.Join('\t', values.Prepend(change.Key).Prepend(change.IsDeleted ? "delete" : "put").Select(TerminalText.OneLine));
    }

    private string JsonOf(KvChange change, bool withCursor)
    {
        var line = Encoding.UTF8.GetString(DataConsole.JsonOf(json =>
        {
            json.WriteStartObject();
            json.WriteString("key", change.Key);
            json.WriteBoolean("deleted", change.IsDeleted);
            if (change.Siblings.Count > 0) WriteValues(json, change);
            if (change.Error is { } error) json.WriteString("error", error.Code);
            if (withCursor) json.WriteString("cursor", change.Cursor);
            json.WriteEndObject();
        }));
        return console.IsOutputTerminal ? TerminalText.Json(line) : line;
    }

    private static void WriteValues(Utf8JsonWriter json, KvChange change)
    {
        json.WriteStartArray("values");
        foreach (var value in change.Siblings)
        {
            json.WriteStartObject();
            ObjectJson.WriteValue(json, value.Bytes);
            json.WriteString("contentType", value.ContentType);
            if (value.ExpiresAt is { } expires) json.WriteString("expires", expires);
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }
}
