using System.CommandLine;
using OrleansKv.Silo.Data.Access;

namespace OrleansKv.Silo.Data;

/// <summary>
/// The options with which each command names a front door, the authority that it trusts, and the access key. Some look for it on this
/// machine first.
/// </summary>
internal sealed class DoorOptions
{
    private readonly Option<int>? _port;
    private readonly Option<Uri?> _url;
    private readonly Option<string?> _authority = AuthorityOption.Create();
    private readonly Option<FileInfo?> _keyFile = ToolKey.FileOption();

    private DoorOptions(Command command, Option<Uri?> url, Option<int>? port)
    {
        (_url, _port) = (url, port);
        if (port is not null) command.Options.Add(port);
        command.Options.Add(url);
        command.Options.Add(_authority);
        command.Options.Add(_keyFile);
    }

    /// <summary>For a command that talks to any cluster: the one that <c>KV_URL</c> names, if none is given.</summary>
    public static DoorOptions OfCluster(Command command) => new(command, ClusterUrl.Option(), null);

    /// <summary>For a command and its steps that look on this machine, at a port, unless an address is given.</summary>
    public static DoorOptions OfMachine(Command command)
    {
        var port = new Option<int>("--port")
        {
            Description = "The front door's port on this machine.",
            DefaultValueFactory = static _ => Door.UsualPort,
            Recursive = true,
        };
        port.Validators.Add(static result =>
        {
            if (result.Tokens is [var token] && int.TryParse(token.Value, out var value) && value is < 1 or > 65535)
                result.AddError($"--port must be 1 to 65535; it is {token.Value}.");
        });
        var url = new Option<Uri?>("--url")
        {
            Description = "The front door's address, where it has https or is on another machine. Goes before --port.",
            HelpName = "URL",
            CustomParser = static result => ClusterUrl.Read(result.Tokens[0].Value, "--url", result.AddError),
            Recursive = true,
        };
        return new DoorOptions(command, url, port);
    }

    /// <summary>What they say.</summary>
    /// <exception cref="CommandException">There is something else in the place of the access key.</exception>
    public Door Read(ParseResult parsed) => new(
        parsed.GetValue(_url) ?? Door.OnPort(_port is null ? Door.UsualPort : parsed.GetValue(_port)).Url,
        parsed.GetValue(_authority),
        ToolKey.Read(parsed.GetValue(_keyFile)));
}
