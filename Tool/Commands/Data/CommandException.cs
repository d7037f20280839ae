namespace OrleansKv.Silo.Data;

/// <summary>Ends a command; the message says why, and what to do next.</summary>
internal sealed class CommandException(string message, int exitCode = ExitCode.Failed) : Exception(message)
{
    public int ExitCode { get; } = exitCode;
}
