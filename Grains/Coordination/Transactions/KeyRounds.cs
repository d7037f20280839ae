using OrleansKv.Coordination.Consensus;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Transactions;

/// <summary>Sends a transaction's operations to all its keys at once.</summary>
internal static class KeyRounds
{
    /// <summary>Each key first gets an equal share of the room. Those that need more are asked again, if all answers fit.</summary>
    /// <param name="count">The number of keys.</param>
    /// <param name="maxBytes">Room for all answers.</param>
    /// <param name="run">Asks the key with this index, with so much room.</param>
    public static async Task<RegisterResult[]> RunAsync(int count, long maxBytes, Func<int, long, Task<RegisterResult>> run)
    {
        var calls = new Task<RegisterResult>[count];
        for (var i = 0; i < count; i++) calls[i] = run(i, maxBytes / count);
        while (true)
        {
            var results = await Task.WhenAll(calls);
            var (lacking, spare) = (results.Count(NeedsRoom), maxBytes - BytesOf(results));
            if (lacking == 0 || spare < 0 || Array.Exists(results, static result => result.Error is not null)) return results;
            for (var i = 0; i < count; i++)
                if (NeedsRoom(results[i])) calls[i] = run(i, results[i].Answer!.Number + (spare / lacking));
        }
    }

    /// <summary>What the results mean for the transaction. Null if it should try again.</summary>
    public static PlanResult? ResultOf(RegisterResult[] results, long maxBytes)
    {
        ImmutableArray<RegisterAnswer?> answers = [.. results.Select(static result => IsFailure(result) ? null : result.Answer)];
        // One failed condition is a correct answer by itself, whatever the other keys hold.
        if (Array.Find(results, static result => result.Error is not null && !IsFailure(result)).Error is { } refusal)
            return new(refusal.NotDone(), answers);
        if (Array.Find(results, static result => result.Error?.Outcome == FailureOutcome.NotDone).Error is { } failure)
            return new(failure, []);
        if (Array.Exists(results, static result => result.Error is not null || result.Answer?.Kind == AnswerKind.Outdated)) return null;
        if (!Array.Exists(results, NeedsRoom) && BytesOf(results) <= maxBytes) return new(Error: null, answers);
        var detail = $"The transaction would read {BytesOf(results)} bytes, and the limit is {maxBytes}.";
        return new(new RequestError(KvErrorCode.ValueTooLarge, detail).NotDone(), []) { NeededBytes = BytesOf(results) };
    }

    private static bool IsFailure(RegisterResult result) => result.Answer is null or { Kind: AnswerKind.Unknown };

    private static bool NeedsRoom(RegisterResult result) => result.Answer?.Kind == AnswerKind.NeedsRoom;

    private static long BytesOf(RegisterResult[] results) =>
        results.Sum(static result => NeedsRoom(result) ? result.Answer!.Number : result.Answer?.Bytes() ?? 0);
}
