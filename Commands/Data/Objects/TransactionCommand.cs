using OrleansKv.Client;
using OrleansKv.Client.Api;
using OrleansKv.Client.Api.Transactions;
using OrleansKv.Client.Transport;
using OrleansKv.Commands.Data.Files;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Transactions;

namespace OrleansKv.Commands.Data.Objects;

/// <summary><c>kv txn</c>: runs operations on several keys, all or none.</summary>
internal static class TransactionCommand
{
    public static Command Create(DataConsole console)
    {
        var words = new Argument<string[]>("OPERATION") { Description = TransactionWords.Syntax, Arity = ArgumentArity.ZeroOrMore };
        var file = Symbols.Value<FileInfo?>(
            "--file", "FILE", "The operations as JSON; see docs/develop/transactions.md. Standard input when - or there is no OPERATION.");
        var id = Symbols.Value<string?>("--id", "ID", "An idempotency key: a repeat gets the first answer.");
        var json = DataCommand.Json();
        const string description = "Runs up to 100 operations on keys of linearizable buckets: all of them, or none.";
        return DataCommand.Create("txn", description, [words, file, id, json], console, async (parsed, cluster, cancellationToken) =>
        {
            var steps = (parsed.GetValue(words), parsed.GetValue(file)) switch
            {
                ([_, ..], not null) =>
                    throw new CommandException("The operations are given twice: use OPERATION or --file.", ExitCode.WrongCommandLine),
                (null or [] or [StandardStreams.Dash], var source) => Parse(await ReadAsync(source, console, cancellationToken)),
                (var typed, _) => TransactionWords.Read(typed),
            };
            var results = await SendAsync(cluster, steps, parsed.GetValue(id), cancellationToken);
            if (parsed.GetValue(json)) await console.WriteJsonAsync(JsonOf(steps, results), cancellationToken);
            else foreach (var line in steps.Zip(results, LineOf).OfType<string>()) await console.WriteLineAsync(line, cancellationToken);
            return ExitCode.Done;
        });
    }

    private static async Task<byte[]> ReadAsync(FileInfo? file, DataConsole console, CancellationToken cancellationToken)
    {
        if (StandardStreams.PathOf(file) is { } path) return LimitedInput.ReadFile(path, Cluster.MostValueMiB);
        if (console.IsInputTerminal) await console.SayAsync("kv: type the transaction as JSON, and end it with Ctrl-D. Or see --help.");
        return await Task.Run(() => LimitedInput.Read(console.Input, "Standard input", Cluster.MostValueMiB), cancellationToken);
    }

    private static TransactionStep[] Parse(byte[] saved)
    {
        var text = TextInput.Decode(saved)
            ?? throw new CommandException("The input is not Unicode text. Save it as UTF-8.", ExitCode.WrongCommandLine);
        try
        {
            return [.. TransactionReader.Read(Encoding.UTF8.GetBytes(text)).Select(StepOf)];
        }
        catch (BadInputException exception)
        {
            throw new CommandException(exception.Message, ExitCode.WrongCommandLine);
        }
    }

    private static TransactionStep StepOf(TransactionOperation operation) => new((StepAction)operation.Action, operation.Key)
    {
        Value = operation.Value,
        ContentType = operation.ContentType,
        Ttl = operation.Ttl,
        Amount = operation.Amount,
        AtLeast = operation.AtLeast,
        AtMost = operation.AtMost,
        Condition = operation.Condition switch
        {
            null => null,
            { MustBeAbsent: true } => KvCondition.Absent,
            { ETags: ["*"] } => KvCondition.Present,
            { ETags: var tags } => KvCondition.Matches(tags.AsSpan()),
        },
    };

    private static async Task<StepResult[]> SendAsync(
        Cluster cluster, TransactionStep[] steps, string? id, CancellationToken cancellationToken)
    {
        try
        {
            return await (steps.Any(static step => step.IsWrite)
                ? WriteOptions.TellOutcomeAsync(cluster, id, static () => true, SendUnderAsync)
                : SendUnderAsync(id));
        }
        catch (KvException refusal) when (steps.ElementAtOrDefault(refusal.FailedOperation ?? -1) is { } step)
        {
            throw new CommandException(
                $"{EnumText.Of(step.Action)} {NameOf(step)}: {refusal.Message} Nothing was written.", Failures.ExitCodeOf(refusal.Status));
        }

        Task<StepResult[]> SendUnderAsync(string? sent) => cluster.Client.SendAsync(steps, sent, cancellationToken);
    }

    private static string NameOf(TransactionStep step) => TerminalText.OneLine($"{step.Key.Bucket}/{step.Key.Key}");

    private static string? LineOf(TransactionStep step, StepResult result) => result switch
    {
        { Number: { } number } => string.Create(CultureInfo.InvariantCulture, $"{NameOf(step)}\t{number}"),
        { Value.Bytes: var bytes } =>
            $"{NameOf(step)}\t{TerminalText.OneLine(ValueText.Of(bytes) ?? $"({bytes.Length} bytes: use --json)")}",
        _ => step.Action == StepAction.Get ? NameOf(step) : null,
    };

    private static Action<Utf8JsonWriter> JsonOf(TransactionStep[] steps, StepResult[] results) => json =>
    {
        json.WriteStartObject();
        json.WriteStartArray("results");
        foreach (var (step, result) in steps.Zip(results)) ObjectJson.Of(step, result)(json);
        json.WriteEndArray();
        json.WriteEndObject();
    };
}
