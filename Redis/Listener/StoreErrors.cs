using OrleansKv.Coordination;

namespace OrleansKv.Redis;

/// <summary>Errors of the store. Only <c>UNKNOWN</c> leaves open whether the command ran, and no client retries it.</summary>
internal static class StoreErrors
{
    /// <summary>For a failure that cannot have changed anything, pass <see cref="RequestError.NotDone"/>.</summary>
    public static Reply ReplyOf(RequestError error) => Reply.Error(TextOf(error));

    public static string TextOf(RequestError error) => IsUnknown(error) ? Unknown(error.Detail) : error.Code switch
    {
        KvErrorCode.StoreFull => $"OOM {error.Detail}",
        KvErrorCode.ReadOnly => $"READONLY {error.Detail}",
        _ when IsTemporary(error) => TryAgain(error.Detail),
        _ => $"ERR {error.Detail}",
    };

    public static string Unknown(string reason) => $"UNKNOWN The command may have taken effect. {reason}";

    public static string TryAgain(string reason) => $"TRYAGAIN The command changed nothing. {reason}";

    public static bool IsTemporary(RequestError error) =>
        error.Code is KvErrorCode.QuorumNotMet or KvErrorCode.DeadlineExceeded or KvErrorCode.Overloaded;

    public static bool IsUnknown(RequestError error) => error.Outcome is { } outcome
        ? outcome != FailureOutcome.NotDone
        : error.Code is KvErrorCode.QuorumNotMet or KvErrorCode.DeadlineExceeded or KvErrorCode.PartlyDone || error.Needed > 0;
}
