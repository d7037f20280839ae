using OrleansKv.Commands.Data.Access;
using OrleansKv.Security;
using static OrleansKv.Client.Api.Health.HealthCommand;

namespace OrleansKv.Commands.Data;

/// <summary>
/// The options with which each command names a front door, the authority that it trusts, the access key and a proxy. Some look for it on
/// this machine first.
/// </summary>
internal sealed class DoorOptions
{
    private readonly Option<int>? _port;
    private readonly Option<Uri?> _url;
    private readonly Option<string?> _authority = AuthorityOption.Create();
    private readonly Option<FileInfo?> _keyFile = ToolKey.FileOption();
    private readonly Option<HttpRoute?> _proxy = ProxyOption.Create();

    private DoorOptions(Command command, Option<Uri?> url, Option<int>? port)
    {
        (_url, _port) = (url, port);
        if (port is not null) command.Options.Add(port);
        command.Options.Add(url);
        command.Options.Add(_authority);
        command.Options.Add(_keyFile);
        command.Options.Add(_proxy);
    }

    /// <summary>For a command that talks to any cluster: the one that <c>KV_URL</c> names, if none is given.</summary>
    public static DoorOptions OfCluster(Command command) => new(command, ClusterUrl.Option(), null);

    /// <summary>For a command and its steps that take a port of this machine, or an address. Both go before <c>KV_URL</c>.</summary>
    public static DoorOptions OfMachine(Command command)
    {
        var port = Symbols.Number("--port", "The front door's port on this machine.", Door.UsualPort, 1, 65535);
        port.Recursive = true;
        var url = new Option<Uri?>("--url")
        {
            Description = $"The front door's address. Overrides --port. Without either, that of the variable {ClusterUrl.Variable}.",
            HelpName = "URL",
            CustomParser = static result => ClusterUrl.Read(result.Tokens[0].Value, "--url", result.AddError),
            Recursive = true,
        };
        return new DoorOptions(command, url, port);
    }

    /// <summary>As <see cref="OfCluster"/>, for a command that also has <c>--port</c>. That goes before <c>KV_URL</c>.</summary>
    public static DoorOptions OfClusterOrPort(Command command)
    {
        var port = Symbols.Number("--port", "The front door's port on this machine.", Door.UsualPort, 1, 65535);
        return new DoorOptions(command, ClusterUrl.Option(), port);
    }

    /// <summary>What they say.</summary>
    /// <exception cref="CommandException">There is something else in the place of the address or the access key.</exception>
    public Door Read(ParseResult parsed) => new(
        (HasOnlyPort(parsed) ? null : parsed.GetValue(_url) ?? ClusterUrl.OfVariable())
            ?? Door.OnPort(_port is null ? Door.UsualPort : parsed.GetValue(_port)).Url,
        parsed.GetValue(_authority),
        ToolKey.Read(parsed.GetValue(_keyFile)))
    {
        Route = parsed.GetValue(_proxy) ?? HttpRoute.Direct,
    };

    private bool HasOnlyPort(ParseResult parsed) =>
        _port is not null && parsed.GetResult(_port) is { Implicit: false } && parsed.GetResult(_url) is not { Implicit: false };
}

/// <summary>The option that names the cluster: the address of a front door.</summary>
internal static class ClusterUrl
{
    /// <summary>The variable that names the cluster where the option is left out.</summary>
    public const string Variable = "KV_URL";

    private const string Usual = "http://127.0.0.1:8080";

    public static Option<Uri?> Option() => new("--url")
    {
        Description = $"The cluster's address; when left out that of the variable {Variable}, or {Usual}.",
        HelpName = "URL",
        DefaultValueFactory = static result =>
            Read(Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } text ? text : Usual, Variable, result.AddError),
        CustomParser = static result => Read(result.Tokens[0].Value, "--url", result.AddError),
    };

    /// <summary>The address in the variable; null if it is not set.</summary>
    /// <exception cref="CommandException">It holds no address.</exception>
    public static Uri? OfVariable() => Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } text
        ? Read(text, Variable, static reason => throw new CommandException(reason, ExitCode.WrongCommandLine))
        : null;

    /// <summary>Reads an address as people type it.</summary>
    public static Uri? Read(string text, string name, Action<string> fail)
    {
        var whole = text.Contains("://", StringComparison.Ordinal) ? text : $"http://{text}";
        if (Uri.TryCreate(whole, UriKind.Absolute, out var url)
            && url is { Scheme: "http" or "https", Query: "", Fragment: "", UserInfo: "" }) return url;
        fail($"{name} must be an address such as {Usual}; it is '{text}'.");
        return null;
    }
}

/// <summary>The option that names the authority whose certificates are taken of a front door with https.</summary>
internal static class AuthorityOption
{
    /// <summary>The variable that names it where the option is left out.</summary>
    public const string Variable = "KV_CA";

    /// <summary>The file in the variable; null if it is not set.</summary>
    /// <exception cref="CommandException">It holds no authority.</exception>
    public static string? OfVariable() => Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } file
        ? CheckAuthority(file, Variable, static reason => throw new CommandException(reason, ExitCode.WrongCommandLine))
        : null;

    public static Option<string?> Create() => new("--ca")
    {
        Description = "The file with the certificate of the authority to trust with https; "
            + $"when left out that of the variable {Variable}, or those that this machine trusts.",
        HelpName = "FILE",
        Recursive = true,
        DefaultValueFactory = static result =>
            Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } file ? CheckAuthority(file, Variable, result.AddError) : null,
        CustomParser = static result => CheckAuthority(result.Tokens[0].Value, "--ca", result.AddError),
    };
}

/// <summary>The option that names a proxy. Without it, commands connect directly.</summary>
internal static class ProxyOption
{
    /// <summary>The variable that names it where the option is left out.</summary>
    public const string Variable = "KV_PROXY";

    public static Option<HttpRoute?> Create() => new("--proxy")
    {
        Description = $"The proxy to connect through; when left out that of the variable {Variable}, or none. http_proxy is ignored.",
        HelpName = "URL",
        Recursive = true,
        DefaultValueFactory = static result =>
            Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } text ? Read(text, Variable, result.AddError) : null,
        CustomParser = static result => Read(result.Tokens[0].Value, "--proxy", result.AddError),
    };

    private static HttpRoute? Read(string text, string name, Action<string> fail)
    {
        try
        {
            return HttpRoute.Of(text, name);
        }
        catch (ArgumentException exception)
        {
            fail(exception.Message);
            return null;
        }
    }
}
