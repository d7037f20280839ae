using OrleansKv.Client;
using OrleansKv.Client.Api.DataTypes;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.DataTypes;

namespace OrleansKv.Commands.Data.Objects;

/// <summary><c>kv increment</c>, <c>add</c>, <c>remove</c> and <c>update</c>: change values that merge by themselves.</summary>
internal static class OperationCommands
{
    /// <summary>Less than for a value: parsed JSON takes many times the memory of its text.</summary>
    private const int MostOperationMiB = 16;

    public static IEnumerable<Command> Create(DataConsole console)
    {
        var amount = new Argument<long>("AMOUNT")
        {
            Description = "The amount; may be negative.",
            Arity = ArgumentArity.ZeroOrOne,
            DefaultValueFactory = static _ => 1,
            CustomParser = static result =>
            {
                if (long.TryParse(result.Tokens[0].Value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number))
                    return number;
                result.AddError($"AMOUNT must be a whole number; it is '{result.Tokens[0].Value}'.");
                return 0;
            },
        };
        yield return Create(
            "increment", "Adds to a counter, and prints the result. Atomic in a linearizable bucket.", amount, console, isShown: true,
            (parsed, _) => Task.FromResult(KvOperation.Increment(parsed.GetValue(amount))));
        var added = Elements();
        yield return Create(
            "add", "Adds elements to a set.", added, console, isShown: false,
            (parsed, _) => Task.FromResult(KvOperation.Add(parsed.GetValue(added)!)));
        var removed = Elements();
        yield return Create(
            "remove", "Removes elements from a set.", removed, console, isShown: false,
            (parsed, _) => Task.FromResult(KvOperation.Remove(parsed.GetValue(removed)!)));
        var operation = Symbols.Optional(
            "OPERATION", "What to do, as JSON: docs/develop/data-types.md has all operations. Standard input when - or left out.");
        yield return Create(
            "update", "Changes a map, or any other value that merges by itself.", operation, console, isShown: false,
            async (parsed, cancellation) =>
                Read(await PutCommand.ReadTextAsync(
                    parsed.GetValue(operation) is not StandardStreams.Dash and var text ? text : null,
                    MostOperationMiB, console, cancellation)));
    }

    /// <summary>The same operation as the client makes it.</summary>
    public static KvOperation Of(DataOperation operation) => operation.Type switch
    {
        DataType.Counter => KvOperation.Increment(operation.Amount),
        DataType.Register => KvOperation.AssignJson(operation.Json!),
        DataType.Set => KvOperation.ChangeSet(operation.Add, operation.Remove),
        _ => KvOperation.UpdateMap(map =>
        {
            foreach (var field in operation.Fields) map.Update(field.Name, Of(field.Operation));
            foreach (var name in operation.Remove.Except(operation.Fields.Select(static field => field.Name))) map.RemoveField(name);
        }).Retyping(operation.Remove.Intersect(operation.Fields.Select(static field => field.Name))),
    };

    private static Argument<string[]> Elements() => new("ELEMENT") { Description = "The elements.", Arity = ArgumentArity.OneOrMore };

    private static KvOperation Read(ReadOnlyMemory<byte> json) => OperationReader.TryRead(json, out var operation, out var problem)
        ? Of(operation)
        : throw new CommandException(problem, ExitCode.WrongCommandLine);

    /// <remarks><paramref name="isShown"/>: whether it writes the value that it leads to.</remarks>
    private static Command Create(
        string name, string description, Argument what, DataConsole console, bool isShown,
        Func<ParseResult, CancellationToken, Task<KvOperation>> read)
    {
        var (bucket, key, json) = (DataCommand.Bucket(), DataCommand.Key(), DataCommand.Json());
        var id = Symbols.Value<string?>("--id", "ID", "An id for the operation: run again under the same one, it counts once.");
        var ttl = PutCommand.TtlOption("How long the value lives, such as 60s or 1d. Later operations do not prolong it.");
        Symbol[] symbols = name == "remove" ? [bucket, key, what, id, json] : [bucket, key, what, id, ttl, json];
        return DataCommand.Create(name, description, symbols, console, async (parsed, cluster, cancellationToken) =>
        {
            var (into, named, isJson) = (parsed.GetValue(bucket)!, parsed.GetValue(key)!, parsed.GetValue(json));
            var options = new KvUpdateOptions { ReturnValue = isShown || isJson, Ttl = parsed.GetValue(ttl) };
            options = options with { IsKeyNew = parsed.GetValue(id) is null };
            var operation = await read(parsed, cancellationToken);
            var result = await WriteOptions.TellOutcomeAsync(
                cluster, parsed.GetValue(id), static () => true,
                sent => cluster.Client.UpdateAsync(into, named, operation, options with { Id = sent }, cancellationToken));
            if (isJson) await console.WriteJsonAsync(ObjectJson.Of(into, named, result), cancellationToken);
            else if (isShown && result.Json is { } value) await console.WriteLineAsync(ValueText.Of(value)!, cancellationToken);
            return ExitCode.Done;
        });
    }
}
