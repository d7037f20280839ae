namespace OrleansKv.Commands.Data.FromRedis;

/// <summary>A server to import from. Neither its text nor its errors have the user or the password.</summary>
internal sealed partial record RedisUrl(bool IsTls, string Host, int Port, int? Database, string? User, string? Password)
{
    public const string PasswordVariable = "REDISCLI_AUTH";

    /// <summary>Whether an argument is meant as a URL, even a mistyped one.</summary>
    public static bool IsMeant(string text) => Meant().IsMatch(text) && !File.Exists(text);

    /// <param name="text">The URL.</param>
    /// <param name="password">The password, if the URL has none.</param>
    public static RedisUrl Parse(string text, string? password)
    {
        var match = Form().Match(text);
        if (!match.Success || NumberOf("port") is 0 or > IPEndPoint.MaxPort)
            throw new CommandException(
                "A URL must be redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE], or rediss://… for TLS.", ExitCode.WrongCommandLine);
        var user = TextOf("user");
        password = TextOf("password") ?? (password is "" ? null : password);
        // As in redis-cli, a single word is the password.
        if (password is null && !match.Groups["password"].Success) (user, password) = (null, user);
        return new(match.Groups["tls"].Success, match.Groups["host"].Value, NumberOf("port") ?? 6379, NumberOf("database"), user, password);

        string? TextOf(string name) => match.Groups[name].Length > 0 ? Uri.UnescapeDataString(match.Groups[name].Value) : null;

        int? NumberOf(string name) => TextOf(name) is { } digits ? int.Parse(digits, CultureInfo.InvariantCulture) : null;
    }

    /// <summary>Takes the credentials out of what a server said.</summary>
    public string Redact(string text) => new[] { Password, User }.OfType<string>()
        .Aggregate(text, static (rest, secret) => Regex.Replace(rest, $@"(?<!\w){Regex.Escape(secret)}(?!\w)", "***"));

    public override string ToString() => $"redis{(IsTls ? "s" : "")}://{Host}:{Port}{(Database is null ? "" : "/")}{Database}";

    [GeneratedRegex(@"://|^(redis|valkey)s?:|(?<!^[a-z]):.*@", RegexOptions.IgnoreCase)]
    private static partial Regex Meant();

    /// <summary>Not by <see cref="Uri"/>, which would take a part of a password with / or # for the host.</summary>
    [GeneratedRegex(
        @"^(redis|valkey)(?<tls>s)?://((?<user>[^:?]*)(:(?<password>.*))?@)?(?<host>[\w.-]{1,253}|\[[0-9a-f:.]{2,45}\])"
        + @"(:(?<port>[0-9]{1,5}))?(/(?<database>[0-9]{1,9})?)?\z",
        RegexOptions.IgnoreCase)]
    private static partial Regex Form();
}
