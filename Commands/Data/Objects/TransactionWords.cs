using OrleansKv.Client;
using OrleansKv.Client.Transport;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Coordination;

namespace OrleansKv.Commands.Data.Objects;

/// <summary>Reads the operations of <c>kv txn</c> from its arguments. Each has a fixed number of words, so any word can be a key.</summary>
internal static class TransactionWords
{
    public const string Syntax =
        "get BUCKET KEY, put BUCKET KEY VALUE, delete BUCKET KEY, increment BUCKET KEY AMOUNT or check BUCKET KEY. "
        + "Conditions follow their operation: if-absent, if-present, if-revision=N, if-at-least=N, if-at-most=N. "
        + "A put also takes type=TYPE, and a put or an increment ttl=TIME. "
        + "Example: txn increment bank ada -5 if-at-least=5 increment bank bob 5";

    public static TransactionStep[] Read(ReadOnlySpan<string> words)
    {
        var steps = new List<TransactionStep>();
        while (!words.IsEmpty)
        {
            var action = EnumText.Find<StepAction>(words[0]) ?? throw Unexpected(words[0]);
            var operand = action switch { StepAction.Put => " VALUE", StepAction.Increment => " AMOUNT", _ => null };
            var length = operand is null ? 3 : 4;
            if (words.Length < length) throw Wrong($"{words[0]} needs BUCKET KEY{operand}.");
            var step = new TransactionStep(action, new(words[1], words[2]))
            {
                Value = action == StepAction.Put ? [.. Encoding.UTF8.GetBytes(words[3])] : [],
                Amount = action == StepAction.Increment ? NumberOf("AMOUNT", words[3]) : 0,
            };
            for (words = words[length..]; words is [var word, ..] && EnumText.Find<StepAction>(word) is null; words = words[1..])
                step = With(step, word);
            if (step is { Action: StepAction.Check, Condition: null, AtLeast: null, AtMost: null })
                throw Wrong("check needs a condition, such as if-present.");
            steps.Add(step);
        }

        return [.. steps];
    }

    /// <summary>A second word for the same setting is refused: it would silently replace the first.</summary>
    private static TransactionStep With(TransactionStep step, string word) => (word.Split('=', 2), step) switch
    {
        (["if-absent"], { Condition: null }) => step with { Condition = KvCondition.Absent },
        (["if-present"], { Condition: null }) => step with { Condition = KvCondition.Present },
        (["if-revision", var text], { Condition: null }) =>
            step with { Condition = KvCondition.HasRevision(NumberOf("if-revision", text)) },
        (["if-at-least", var text], { AtLeast: null }) => step with { AtLeast = NumberOf("if-at-least", text) },
        (["if-at-most", var text], { AtMost: null }) => step with { AtMost = NumberOf("if-at-most", text) },
        (["type", var text], { Action: StepAction.Put, ContentType: null }) => step with { ContentType = text },
        (["ttl", var text], { Action: StepAction.Put or StepAction.Increment, Ttl: null }) => step with { Ttl = TtlOf(text) },
        _ => throw Unexpected(word),
    };

    private static long NumberOf(string name, string text) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw Wrong($"{name} must be a whole number; it is '{text}'.");

    private static TimeSpan TtlOf(string text) => text == "none" ? TimeSpan.Zero
        : TtlText.TryParse(text, out var time) ? time : throw Wrong($"ttl must be none, or {TtlText.Rule}; it is '{text}'.");

    private static CommandException Unexpected(string word) =>
        Wrong($"'{TerminalText.Cut(word, 40)}' does not fit here. For JSON, use --file or standard input. An operation is {Syntax}");

    private static CommandException Wrong(string message) => new(message, ExitCode.WrongCommandLine);
}
