using OrleansKv.Access;

namespace OrleansKv.Commands.Data.Access;

/// <summary>
/// The access key that commands send: that of a file, or of a variable. It is no argument itself, because all users of a machine can read
/// those.
/// </summary>
internal static class ToolKey
{
    /// <summary>The variable with the key.</summary>
    public const string Variable = "KV_KEY";

    public static Option<FileInfo?> FileOption() => new("--key-file")
    {
        Description = $"A file with the access key; when left out that of the variable {Variable}.",
        HelpName = "FILE",
        Recursive = true,
    };

    /// <summary>Reads the key; null for none.</summary>
    /// <exception cref="CommandException">It is none; the message does not have it.</exception>
    public static string? Read(FileInfo? file, string option = "--key-file", string variable = Variable)
    {
        var text = (file is null ? Environment.GetEnvironmentVariable(variable) : TextOf(file, option))?.Trim();
        if (string.IsNullOrEmpty(text) && file is null) return null;
        return text is not null && AccessKeyText.IsKey(text) ? text : throw new CommandException(
            $"{(file is null ? $"The variable {variable}" : StandardStreams.PathOf(file) ?? "Standard input")} has no access key: "
            + $"it is {AccessKeyText.MinLength} to {AccessKeyText.MaxLength} characters without spaces.",
            ExitCode.WrongCommandLine);
    }

    private static string TextOf(FileInfo file, string option)
    {
        try
        {
            return LimitedInput.ReadText(StandardStreams.PathOf(file) ?? StandardStreams.Dash);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CommandException($"{option}: {exception.Message}", ExitCode.WrongCommandLine);
        }
    }
}
