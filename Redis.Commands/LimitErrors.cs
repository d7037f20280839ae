using OrleansKv.Redis.Commands.Scripts;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// Errors that Redis would not have given. Whoever wrote a transaction has not planned for its other commands to take effect without the
/// one that failed, so such an error aborts all of it.
/// </summary>
internal static class LimitErrors
{
    private static readonly byte[][] Starts =
    [
        [.. "-ERR value exceeds maximum allowed size"u8], [.. "-ERR too much work "u8], [.. "-ERR value is out of range, a reply "u8],
        [.. "-ERR the replies for one key "u8], [.. "-ERR the key exceeds "u8], [.. "-ERR a transaction may use "u8],
    ];

    /// <summary>For the reply of a command. A script can forge any error, so ask its <see cref="ScriptRun"/> instead.</summary>
    public static bool Has(byte[] reply)
    {
        if (reply is not [(byte)'-', ..]) return false;
        foreach (var start in Starts)
            if (reply.AsSpan().StartsWith(start)) return true;
        return false;
    }

    /// <summary>What a proposer answers for a transaction that it has aborted. No batch that ran has replies of this form.</summary>
    public static byte[][] Abort(byte[] error) => [[], error];

    /// <summary>The error in an <see cref="Abort"/>; null for other replies.</summary>
    public static byte[]? CauseOfAbort(byte[][] replies) => replies is [[], [_, ..] error] ? error : null;
}
