using System.Collections.Immutable;
using OrleansKv.Transactions;

namespace OrleansKv.Redis.Listener.Pipelines;

/// <summary>Commands that run as one atomic step of the store, on one key or on several.</summary>
/// <param name="Commands">Commands on keys, and scripts.</param>
/// <param name="Keys">Those that the commands name, each once. A script or a pattern of SORT may ask for more.</param>
/// <param name="IsResp3">The protocol of the replies.</param>
internal sealed record KeyBatch(ParsedCommand[] Commands, ScriptKey[] Keys, bool IsResp3)
{
    /// <summary>More than over HTTP, because cache libraries put their bulk writes into one MULTI.</summary>
    public const int MaxKeys = 1_000;

    public const string TooLargeStart = "the transaction exceeds ";

    public static readonly Reply TooManyKeys = Reply.Error($"ERR {TooLargeStart}{MaxKeys} keys");

    private static readonly Reply TooManyBytes = Reply.Error($"ERR {TooManyBytesOf(TransactionRequest.MaxBytes)}");

    /// <summary>The stamps that these keys must still have.</summary>
    public IReadOnlyDictionary<ScriptKey, long> Watched { get; init; } = ImmutableDictionary<ScriptKey, long>.Empty;

    /// <summary>It is a MULTI. If one of its commands meets a limit, none takes effect.</summary>
    public bool IsTransaction { get; init; }

    /// <summary>Its commands were sent one by one. It is rolled back if one meets a limit, which alone it might not.</summary>
    public bool IsChain { get; init; }

    /// <summary>False if one key's proposer can run it.</summary>
    public bool IsJoint => IsChain || KeysAndWatched().Length > 1 || !Array.TrueForAll(Commands, static each => each.StaysOnOneKey);

    public bool OnlyReads => Array.TrueForAll(Commands, static each => each.Effect == CommandEffect.Reads);

    public ScriptCall? FirstScript => Array.Find(Commands, static each => each.Script is not null)?.Script;

    public static string TooManyBytesOf(long limit) => $"{TooLargeStart}{limit} bytes of values on several keys";

    public ScriptKey[] KeysAndWatched() => Watched.Count == 0 ? Keys : [.. Keys.Union(Watched.Keys)];

    public long? StampOf(ScriptKey key) => Watched.Count > 0 && Watched.TryGetValue(key, out var stamp) ? stamp : null;

    /// <summary>Null if it is within the limits. What a script writes is checked when it has run.</summary>
    public Reply? Refusal() => KeysAndWatched().Length > MaxKeys ? TooManyKeys
        : Commands.Sum(ValueBytesOf) > TransactionRequest.MaxBytes ? TooManyBytes
        : null;

    private static long ValueBytesOf(ParsedCommand command) => command.Spec.IsWrite
        ? command.Words.Skip(1).Sum(static word => word.LongLength) - command.Names.Sum(static key => key.LongLength)
        : 0;
}
