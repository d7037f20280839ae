namespace OrleansKv.Commands.Data;

/// <summary>Ends a command; the message says why, and what to do next.</summary>
internal sealed class CommandException(string message, int exitCode = ExitCode.Failed) : Exception(message)
{
    public int ExitCode { get; } = exitCode;
}

/// <summary>What the data commands end with, for scripts; docs/develop/command-line.md lists them.</summary>
internal static class ExitCode
{
    public const int Done = 0;
    public const int Failed = 1;
    public const int WrongCommandLine = 2;

    /// <summary>The key has no value.</summary>
    public const int NotFound = 3;

    /// <summary>The key has several values, and somebody has to choose.</summary>
    public const int Siblings = 4;

    /// <summary>The condition of a write does not hold.</summary>
    public const int ConditionFailed = 5;

    /// <summary>The cluster could not be reached, or too little of it: another try may go well.</summary>
    public const int Unavailable = 6;

    /// <summary>A lock was lost, and its command was ended.</summary>
    public const int LockLost = 7;
}
