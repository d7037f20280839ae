namespace OrleansKv.Primitives.Telemetry;

/// <summary>Why something failed, in a line.</summary>
internal static class FailureReason
{
    private const string Cause = " ---> ";

    /// <summary>An exception's message without what Orleans puts behind its own: the message and the trace of what caused it.</summary>
    public static string Reason(this Exception exception)
    {
        var text = exception.Message.AsSpan();
        if (text.IndexOfAny('\r', '\n') is >= 0 and var line) text = text[..line];
        if (text.IndexOf(Cause) is >= 0 and var cause) text = text[..cause];
        return text.TrimEnd().ToString();
    }
}
