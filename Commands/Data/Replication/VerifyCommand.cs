using System.Text.Json.Nodes;
using OrleansKv.Client.Api;
using OrleansKv.Commands.Backup;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Coordination;
using OrleansKv.Replication;

namespace OrleansKv.Commands.Data.Replication;

/// <summary><c>kv replicate verify</c>: has the source compare a link's buckets with the target, a page at a time.</summary>
internal sealed class VerifyCommand(Cluster cluster, DataConsole console, string name, bool repairs, bool overwrites, TimeSpan patience)
{
    private const int Attempts = 3;
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1), UsualPatience = TimeSpan.FromMinutes(5);

    private readonly ProgressLine _progress = new(console.Error, console.IsErrorTerminal);

    public static Command Create(DataConsole console)
    {
        var (name, json) = (ReplicateCommand.Name(), DataCommand.Json());
        var bucket = Symbols.Value<string?>("--bucket", "BUCKET", "Compares only this bucket.");
        var repair = new Option<bool>("--repair") { Description = "Sends what is missing or out of date. Discards no newer value." };
        var overwrite = new Option<bool>("--overwrite") { Description = "Repairs, and also discards values that only the target has." };
        var timeout = Symbols.Value<string?>("--timeout", "TIME", "How long to wait for a link or a node; 5m when left out.")
            .Refusing(static text => !TtlText.TryParse(text, out _), TtlText.Rule);
        const string description = "Compares a link's buckets with the target. Exits with 1 if they differ.";
        Symbol[] symbols = [name, bucket, repair, overwrite, timeout, json];
        return DataCommand.Create("verify", description, symbols, console, (parsed, cluster, token) =>
        {
            var wait = TtlText.TryParse(parsed.GetValue(timeout), out var time) ? time : UsualPatience;
            return new VerifyCommand(cluster, console, parsed.GetValue(name)!, parsed.GetValue(repair), parsed.GetValue(overwrite), wait)
                .RunAsync(parsed.GetValue(bucket), parsed.GetValue(json), token);
        });
    }

    private static bool IsEqual(VerifiedPage found) => found.Missing + found.Extra + found.Different == 0;

    private static bool IsPassing(Exception exception, CancellationToken token) => !token.IsCancellationRequested
        && exception is CommandException { ExitCode: ExitCode.Unavailable } or HttpRequestException or OperationCanceledException;

    private static string TextOf(VerifiedPage found)
    {
        (long Count, string What)[] counts =
        [
            (found.Missing, "missing at the target"), (found.Extra, "only at the target"), (found.Different, "different"),
            (found.Repaired, "repaired"), (found.Changing, "being written"),
        ];
        return $"{(IsEqual(found) ? "equal" : "differs")}, {found.Compared} compared"
            + string.Concat(counts.Where(static each => each.Count > 0).Select(static each => $", {each.Count} {each.What}"))
            + string.Concat(found.Examples.Select(static key => $"\n  {TerminalText.OneLine(key)}"));
    }

    private static string JsonOf(string bucket, VerifiedPage found)
    {
        var json = JsonSerializer.SerializeToNode(found, ApiJson.Default.VerifiedPage)!.AsObject();
        json.Remove("next");
        json.Remove("isBehind");
        json.Insert(0, "bucket", bucket);
        json.Insert(1, "equal", IsEqual(found));
        return json.ToJsonString();
    }

    private async Task<int> RunAsync(string? only, bool asJson, CancellationToken token)
    {
        var buckets = (await ReplicateCommand.FindAsync(cluster, name, token)).Link.Buckets
            .RemoveAll(each => only is not null && each.Bucket != only);
        if (buckets.IsEmpty) throw new CommandException("The link has no bucket of this name.", ExitCode.NotFound);
        // A link that has stopped for a difference takes no single keys.
        if (overwrites && only is null && buckets.Any(static each => each.State == LinkStates.Differs))
            await ReplicateCommand.OverwriteAsync(cluster, name, token);
        var areEqual = true;
        foreach (var bucket in buckets.Select(static each => each.Bucket))
        {
            var found = await VerifyAsync(bucket, token);
            await console.WriteLineAsync(asJson ? JsonOf(bucket, found) : $"{name}/{bucket}: {TextOf(found)}", token);
            if (!IsEqual(found) && await FindTroubleAsync(bucket, token) is { } trouble) await console.SayAsync($"kv: {trouble}");
            areEqual &= IsEqual(found);
        }

        const string discards = "--overwrite discards what only the target has.";
        return areEqual ? ExitCode.Done : throw new CommandException(
            overwrites ? "The clusters still differ."
            : repairs ? $"The clusters still differ. {discards}"
            : $"The clusters differ. --repair sends what is missing, and {discards}");
    }

    private async Task<VerifiedPage> VerifyAsync(string bucket, CancellationToken token)
    {
        var sum = new VerifiedPage();
        try
        {
            do
            {
                _progress.Show(() => $"{name}/{bucket}: {sum.Compared} compared");
                var page = await ReadAsync(bucket, sum.Next, token);
                sum = page with
                {
                    Compared = sum.Compared + page.Compared,
                    Missing = sum.Missing + page.Missing,
                    Extra = sum.Extra + page.Extra,
                    Different = sum.Different + page.Different,
                    Repaired = sum.Repaired + page.Repaired,
                    Changing = sum.Changing + page.Changing,
                    Examples = [.. sum.Examples.Union(page.Examples).Take(VerifiedPage.MaxExamples)],
                };
            }
            while (sum.Next is not null);
            return sum;
        }
        finally
        {
            _progress.Clear();
        }
    }

    private async Task<VerifiedPage> ReadAsync(string bucket, string? after, CancellationToken token)
    {
        var request = new JsonObject { ["bucket"] = bucket, ["repair"] = repairs, ["overwrite"] = overwrites };
        if (after is not null) request["after"] = after;
        var (path, waited) = ($"{ReplicateCommand.PathOf(name)}/verify", Stopwatch.StartNew());
        for (var (failures, hasTold) = (0, false); ; await Task.Delay(Pause, token))
        {
            string line;
            try
            {
                var page = await ReplicateCommand.SendAsync(cluster, HttpMethod.Post, path, request, token)
                    .ReadAsync(ApiJson.Default.VerifiedPage);
                if (!page.IsBehind) return page;
                line = await FindTroubleAsync(bucket, token) ?? $"A link for '{bucket}' is behind, here or at the target.";
            }
            catch (Exception exception) when (IsPassing(exception, token) && waited.Elapsed < patience && after is not null)
            {
                // A large bucket takes long, so a node's restart must not throw the work away.
                line = TerminalText.OneLine(exception.Message);
            }
            catch (Exception exception) when (IsPassing(exception, token) && ++failures < Attempts)
            {
                continue;
            }

            if (waited.Elapsed > patience) throw new CommandException($"Not caught up in time. {line}", ExitCode.Unavailable);
            if (!hasTold) _progress.Say($"kv: waiting. {line}");
            hasTold = true;
        }
    }

    private async Task<string?> FindTroubleAsync(string bucket, CancellationToken token)
    {
        var (_, link) = await ReplicateCommand.FindAsync(cluster, name, token);
        return link.Buckets.FirstOrDefault(each => each.Bucket == bucket && each.State != LinkStates.Following) is { } troubled
            ? ReplicationText.LineOf(link, troubled)
            : null;
    }
}
