using OrleansKv.Access;

namespace OrleansKv.Node.Serve;

/// <summary>Who may use the cluster; the same on all nodes.</summary>
internal sealed record AccessSettings
{
    /// <summary>A secret key with all rights. 32 to 256 printable ASCII characters, no spaces; default none.</summary>
    public string? AdminKey { get; init; }

    /// <summary>A file that holds that key. Set only one of the two.</summary>
    public string? AdminKeyFile { get; init; }

    /// <summary>
    /// A secret that nodes accept from each other, such as the former key during a rotation. 32 to 256 printable ASCII characters, no
    /// spaces; default none.
    /// </summary>
    public string? PeerKey { get; init; }

    /// <summary>A file that holds that key. Set only one of the two.</summary>
    public string? PeerKeyFile { get; init; }

    /// <summary>A secret key for metrics and status alone. 32 to 256 printable ASCII characters, no spaces; default none.</summary>
    public string? MonitorKey { get; init; }

    /// <summary>A file that holds that key. Set only one of the two.</summary>
    public string? MonitorKeyFile { get; init; }

    /// <summary>Lets anyone on the network read and change everything while the cluster has no access key. Default false.</summary>
    public bool OpenToAnyone { get; init; }

    /// <summary>Reads the keys.</summary>
    /// <exception cref="ArgumentException">A key is empty or set twice, or its file cannot be read; the message has no key.</exception>
    public AccessOptions Read() => new()
    {
        AdminKey = Read(nameof(AdminKey), AdminKey, AdminKeyFile),
        PeerKey = Read(nameof(PeerKey), PeerKey, PeerKeyFile),
        MonitorKey = Read(nameof(MonitorKey), MonitorKey, MonitorKeyFile),
        OpenToAnyone = OpenToAnyone,
    };

    /// <summary>The settings without the keys.</summary>
    public override string ToString() => $"{nameof(AccessSettings)} {{ {nameof(AdminKeyFile)} = {AdminKeyFile} }}";

    /// <summary>An empty value beside a key only takes back what a settings file has set.</summary>
    private static string? Read(string name, string? key, string? file)
    {
        var setting = $"Kv:Access:{name}";
        if (key is null && file is null) return null;
        if (string.IsNullOrEmpty(file))
        {
            return string.IsNullOrEmpty(key)
                ? throw new ArgumentException(
                    $"{setting}{(key is null ? "File" : "")} is empty, as from a variable that is not set. Give it a value, or remove it.")
                : key;
        }

        if (!string.IsNullOrEmpty(key)) throw new ArgumentException($"{setting} and {setting}File exclude each other.");
        try
        {
            return LimitedInput.ReadText(file).Trim() is { Length: > 0 } text
                ? text
                : throw new ArgumentException($"{setting}File names an empty file. 'openssl rand -hex 32' makes a key.");
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new ArgumentException($"{setting}File cannot be read: {exception.Message}", exception);
        }
    }
}
