using System.Text;
using OrleansKv.Coordination;

namespace OrleansKv.Redis.Listener;

/// <summary>
/// Errors of the store. Only <c>UNKNOWN</c> leaves open whether the command ran. None begins with a word of Redis on which clients retry,
/// such as TRYAGAIN, LOADING or READONLY. They repeat a whole pipeline then, and a node cannot tell which other commands belong to that.
/// </summary>
internal static class StoreErrors
{
    /// <summary>How the error of a batch ends that one of its commands has aborted.</summary>
    public const string AbortedEnd = " No key has changed.";

    private const string NothingChanged = "The command changed nothing. ";

    /// <summary>For a failure that cannot have changed anything, pass <see cref="RequestError.NotDone"/>.</summary>
    public static Reply ReplyOf(RequestError error) => Reply.Error(TextOf(error));

    public static string TextOf(RequestError error) => IsUnknown(error) ? Unknown(error.Detail) : error.Code switch
    {
        KvErrorCode.StoreFull => $"OOM {error.Detail}",
        KvErrorCode.ReadOnly => $"NOTWRITABLE {error.Detail}",
        _ when IsTemporary(error) => Unavailable(error.Detail),
        _ => $"ERR {error.Detail}",
    };

    public static string Unknown(string reason) => $"UNKNOWN The command may have taken effect. {reason}";

    public static string Unavailable(string reason) => $"UNAVAILABLE {NothingChanged}{reason}";

    /// <summary>Makes the encoded error of one command that of its whole batch.</summary>
    public static RequestError Aborted(byte[] cause)
    {
        var words = Encoding.UTF8.GetString(cause.AsSpan(1..^(ScriptRun.IsStop(cause) ? ScriptRun.StoppedEnd.Length : 2))).Split(' ', 2);
        var code = words[0] switch
        {
            "OOM" => KvErrorCode.StoreFull,
            "NOTWRITABLE" => KvErrorCode.ReadOnly,
            "UNAVAILABLE" => KvErrorCode.Overloaded,
            _ => KvErrorCode.InvalidArgument,
        };
        var reason = words[^1].Replace(NothingChanged, "", StringComparison.Ordinal).TrimEnd('.');
        return new RequestError(code, $"{reason}.{AbortedEnd}").NotDone();
    }

    public static bool IsTemporary(RequestError error) =>
        error.Code is KvErrorCode.QuorumNotMet or KvErrorCode.DeadlineExceeded or KvErrorCode.Overloaded;

    public static bool IsUnknown(RequestError error) => error.Outcome is { } outcome
        ? outcome != FailureOutcome.NotDone
        : error.Code is KvErrorCode.QuorumNotMet or KvErrorCode.DeadlineExceeded or KvErrorCode.PartlyDone || error.Needed > 0;
}
