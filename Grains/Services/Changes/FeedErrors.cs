namespace OrleansKv.Services.Changes;

internal static class FeedErrors
{
    public static readonly RequestError Off = new(
        KvErrorCode.ChangesOff, "The bucket has no change feed. Switch it on with \"changes\":true in the bucket's properties.");

    public static readonly RequestError Dropped = new(
        KvErrorCode.ChangesOff,
        "The bucket was dropped: its keys and its change feed are gone. A new bucket of this name has a feed only with \"changes\":true.");

    public static readonly RequestError Expired = new(
        KvErrorCode.CursorExpired,
        "Changes after this cursor are gone: it is too old, the feed was switched off, the bucket was dropped, "
        + "or too many nodes were replaced. Begin again without 'since'.");

    public static readonly RequestError BadCursor =
        RequestRules.Invalid("since must be 'now', or the cursor 'next' of an earlier page of this bucket's changes.");

    public static readonly RequestError OtherPrefix = RequestRules.Invalid("The cursor is still listing the keys of another prefix.");

    public static readonly RequestError TooFew =
        new(KvErrorCode.QuorumNotMet, "Too few replicas answered. The feed can go on later with the same cursor.");

    public static readonly RequestError Stopping =
        new(KvErrorCode.QuorumNotMet, "The node is stopping. The feed can go on at another one with the same cursor.");

    public static RequestError TooMany(int most) =>
        new(KvErrorCode.Overloaded, $"The node serves {most} requests for changes already, as many as it may. Try again later.");
}
