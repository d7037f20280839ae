using System.Security.Authentication;
using OrleansKv.Client;
using OrleansKv.Silo.Data.Access;

namespace OrleansKv.Silo.Data;

/// <summary>Tells people why the cluster did not do something, and what to do next.</summary>
internal static class Failures
{
    /// <summary>The exit code for a status of the HTTP API.</summary>
    public static int ExitCodeOf(int status) => status switch
    {
        408 or 429 or 502 or 503 or 504 => ExitCode.Unavailable,
        412 => ExitCode.ConditionFailed,
        _ => ExitCode.Failed,
    };

    /// <summary>A message.</summary>
    public static string TextOf(KvException exception, Uri url) => exception.Code switch
    {
        KvCodes.ClusterUnavailable when exception.IsCertainlyUndone =>
            Unreachable(url, ReasonOf(exception.InnerException ?? exception)),
        KvCodes.Unauthorized => $"{exception.Message} Commands take it from the variable {ToolKey.Variable}, or from --key-file.",
        KvCodes.QuorumNotMet => $"{exception.Message} '{TypedCommand.Name} status' shows which nodes are down.",
        KvCodes.ValueTooLarge => $"{exception.Message} See \"Larger values\" in docs/reference/errors.md.",
        KvCodes.TooManySiblings => $"{exception.Message} '{TypedCommand.Name} get' shows its values, and how to make one of them.",
        _ => exception.Message,
    };

    /// <summary>Why there was no answer: the certificate, where that was not taken.</summary>
    public static string ReasonOf(Exception exception)
    {
        for (var inner = exception; inner is not null; inner = inner.InnerException)
        {
            if (inner is not AuthenticationException) continue;
            return $"{inner.Message} If an authority of your own signed its certificate, "
                + $"name that with --ca or the variable {AuthorityOption.Variable}.";
        }

        return exception.Message;
    }

    /// <summary>A message for a cluster that does not answer.</summary>
    public static string Unreachable(Uri url, string reason) =>
        $"No cluster answers at {url}: {reason}\n"
        + $"Start one with '{TypedCommand.Name} up', or name another one with --url or the variable {ClusterUrl.Variable}.";
}
