using OrleansKv.Client;
using OrleansKv.Commands.Data.Screen;

namespace OrleansKv.Commands.Data.Objects;

/// <summary><c>kv put</c>: writes a value in the place of the one that the key has.</summary>
internal static class PutCommand
{
    private const string ForEver = "none";

    public static Command Create(DataConsole console)
    {
        var (bucket, key, json) = (DataCommand.Bucket(), DataCommand.Key(), DataCommand.Json());
        var value = Symbols.Optional("VALUE", "The value; standard input when left out.");
        var file = Symbols.Value<FileInfo?>("--file", "FILE", "Writes what this file has; - is standard input.");
        var choose = Symbols.Value<string?>("--choose", "ID", "Writes this one of the key's values; needs --context.");
        var context = ContextOption();
        var absent = new Option<bool>("--if-absent") { Description = "Writes only if the key has no value." };
        var type = Symbols.Value<string?>("--type", "TYPE", "The value's media type, such as text/plain.");
        var ttl = TtlOption("How long the value lives, such as 90s or 30d; none: for ever. When left out as the bucket says.");
        var write = new WriteOptions();
        var command = DataCommand.Create(
            "put", "Writes a value, replacing the current one.",
            [bucket, key, value, file, choose, context, absent, write.Revision, write.Id, type, ttl, json], console,
            async (parsed, cluster, cancellationToken) =>
            {
                var (into, name) = (parsed.GetValue(bucket)!, parsed.GetValue(key)!);
                var options = new KvPutOptions
                {
                    ContentType = parsed.GetValue(type),
                    Ttl = parsed.GetValue(ttl),
                    Context = parsed.GetValue(context),
                    IsKeyNew = parsed.GetValue(write.Id) is null,
                };
                ReadOnlyMemory<byte> bytes;
                if (parsed.GetValue(choose) is { } id)
                {
                    var read = await cluster.Client.GetAsync(into, name, null, cancellationToken);
                    var chosen = Siblings.Find(read.Siblings, id);
                    var left = LeftOf(chosen, read.ReadAt ?? DateTimeOffset.UtcNow);
                    bytes = chosen.Bytes;
                    options = options with { ContentType = options.ContentType ?? chosen.ContentType, Ttl = options.Ttl ?? left };
                }
                else
                {
                    bytes = StandardStreams.PathOf(parsed.GetValue(file)) is { } source
                        ? LimitedInput.ReadFile(source, Cluster.MostValueMiB)
                        : await ReadTextAsync(parsed.GetValue(value), Cluster.MostValueMiB, console, cancellationToken);
                }

                if (parsed.GetValue(absent)) options = options with { Condition = KvCondition.Absent };
                else if (options.Context is null && parsed.GetValue(write.Revision) is null)
                    options = options with { Context = await ReplacedAsync(cluster.Client, into, name, console, cancellationToken) };
                var written = await write.RunAsync(
                    parsed, cluster, into, name,
                    (sent, condition) => cluster.Client.PutAsync(
                        into, name, bytes, options with { IdempotencyKey = sent, Condition = condition ?? options.Condition },
                        cancellationToken),
                    cancellationToken);
                if (parsed.GetValue(json))
                    await console.WriteJsonAsync(ObjectJson.Of(into, name, written), cancellationToken);
                return ExitCode.Done;
            });
        command.Validators.Add(result =>
        {
            var given = new[]
            {
                result.GetResult(value) is { Tokens.Count: > 0 }, result.GetResult(file) is not null, result.GetResult(choose) is not null,
            };
            if (given.Count(static isGiven => isGiven) > 1)
                result.AddError("The value is given twice: use one of VALUE, --file and --choose.");
            if (result.GetResult(choose) is not null && result.GetResult(context) is null)
                result.AddError($"--choose needs the --context that '{TypedCommand.Name} get' shows with the values: it says which ones are to go.");
            if (result.GetResult(absent) is not null && result.GetResult(context) is not null)
                result.AddError("--if-absent and --context exclude each other: a context replaces values.");
            if (result.GetResult(absent) is not null && result.GetResult(write.Revision) is not null)
                result.AddError("--if-absent and --if-revision exclude each other.");
        });
        return command;
    }

    /// <summary>The option for what was read before.</summary>
    public static Option<string?> ContextOption() =>
        Symbols.Value<string?>("--context", "CONTEXT", $"What '{TypedCommand.Name} get' showed: its values are replaced, and no others.");

    /// <summary>The option for how long a value lives; none is zero.</summary>
    public static Option<TimeSpan?> TtlOption(string description) => Symbols.Duration("--ttl", description, zero: ForEver);

    /// <summary>The context of the one value that is there. To replace several, somebody must have seen them.</summary>
    private static async Task<string?> ReplacedAsync(
        KvClient client, string bucket, string key, DataConsole console, CancellationToken cancellationToken)
    {
        var read = await client.GetAsync(bucket, key, null, cancellationToken);
        if (!read.HasSiblings) return read.Context;
        await Siblings.ShowAsync(bucket, key, read, console);
        throw new CommandException(
            "Nothing was written: look at the values first, and name with --context the ones that are to go.", ExitCode.Siblings);
    }

    /// <summary>What is left of a value's life, so that it does not begin anew.</summary>
    private static TimeSpan LeftOf(KvValue value, DateTimeOffset now) =>
        value.ExpiresAt is not { } expires ? TimeSpan.Zero
            : TimeSpan.FromSeconds(Math.Max(1, Math.Ceiling((expires - now).TotalSeconds)));

    /// <summary>What stands on the command line, or else on standard input.</summary>
    public static async Task<ReadOnlyMemory<byte>> ReadTextAsync(
        string? text, int limitMiB, DataConsole console, CancellationToken cancellationToken)
    {
        if (text is not null) return Encoding.UTF8.GetBytes(text);
        if (console.IsInputTerminal) await console.SayAsync("kv: type the value, and end it with Ctrl-D on a line of its own.");
        return await Task.Run(() => LimitedInput.Read(console.Input, "Standard input", limitMiB), cancellationToken);
    }
}

/// <summary><c>kv delete</c>: deletes what a key has.</summary>
internal static class DeleteCommand
{
    public static Command Create(DataConsole console)
    {
        var (bucket, key, context, json) = (DataCommand.Bucket(), DataCommand.Key(), PutCommand.ContextOption(), DataCommand.Json());
        var write = new WriteOptions();
        const string description = "Deletes a key with all its siblings. A missing key is no error.";
        return DataCommand.Create(
            "delete", description, [bucket, key, context, write.Revision, write.Id, json], console,
            async (parsed, cluster, cancellationToken) =>
        {
            var (from, name) = (parsed.GetValue(bucket)!, parsed.GetValue(key)!);
            var options = new KvDeleteOptions { Context = parsed.GetValue(context), IsKeyNew = parsed.GetValue(write.Id) is null };
            var deleted = await write.RunAsync(
                parsed, cluster, from, name,
                (id, condition) =>
                    cluster.Client.DeleteAsync(from, name, options with { IdempotencyKey = id, Condition = condition }, cancellationToken),
                cancellationToken);
            if (parsed.GetValue(json))
                await console.WriteJsonAsync(ObjectJson.Of(from, name, deleted), cancellationToken);
            return ExitCode.Done;
        });
    }
}

/// <summary><c>kv touch</c>: renews how long a value lives.</summary>
internal static class TouchCommand
{
    public static Command Create(DataConsole console)
    {
        var (bucket, key, json) = (DataCommand.Bucket(), DataCommand.Key(), DataCommand.Json());
        var ttl = PutCommand.TtlOption("How long the value is to live from now on, such as 90s or 30d; none: for ever.");
        ttl.Required = true;
        var write = new WriteOptions();
        const string description = "Renews how long a value lives, in a bucket with conflict=lww or a linearizable one.";
        return DataCommand.Create(
            "touch", description, [bucket, key, ttl, write.Id, json], console, async (parsed, cluster, cancellationToken) =>
        {
            var (from, name) = (parsed.GetValue(bucket)!, parsed.GetValue(key)!);
            var life = parsed.GetValue(ttl)!.Value;
            var touched = await write.RunAsync(
                parsed, cluster, from, name,
                (id, _) => cluster.Client.TouchAsync(from, name, life, new KvTouchOptions { IdempotencyKey = id }, cancellationToken),
                cancellationToken)
                ?? throw new CommandException($"{from}/{TerminalText.OneLine(name)} has no value.", ExitCode.NotFound);
            if (parsed.GetValue(json))
                await console.WriteJsonAsync(ObjectJson.Of(from, name, touched), cancellationToken);
            return ExitCode.Done;
        });
    }
}
