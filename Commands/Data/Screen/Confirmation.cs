namespace OrleansKv.Commands.Data.Screen;

/// <summary>Asks before a command does what cannot be undone.</summary>
internal static class Confirmation
{
    /// <exception cref="CommandException">There is no terminal to ask at.</exception>
    public static async Task<bool> ConfirmAsync(this DataConsole console, string action, CancellationToken cancellationToken)
    {
        if (!console.IsInputTerminal) throw new CommandException($"This would {action}. Add --yes to do it.", ExitCode.WrongCommandLine);
        await console.Error.WriteAsync($"{char.ToUpperInvariant(action[0])}{action[1..]}? This cannot be undone. [y/N] ");
        using var input = new StreamReader(console.Input, leaveOpen: true);
        // A read of the terminal ignores the token.
        var answer = await input.ReadLineAsync(cancellationToken).AsTask().WaitAsync(cancellationToken);
        return answer?.Trim().ToLowerInvariant() is "y" or "yes";
    }
}
