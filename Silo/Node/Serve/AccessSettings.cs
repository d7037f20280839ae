using OrleansKv.Access;

namespace OrleansKv.Silo.Serve;

/// <summary>The access key that the cluster begins with; the same on all nodes.</summary>
internal sealed record AccessSettings
{
    /// <summary>A secret key with all rights. 32 to 256 printable ASCII characters, no spaces; default none.</summary>
    public string? AdminKey { get; init; }

    /// <summary>A file that holds that key. Set only one of the two.</summary>
    public string? AdminKeyFile { get; init; }

    /// <summary>Reads it.</summary>
    /// <exception cref="ArgumentException">There are two, or the file cannot be read; the message has no key.</exception>
    public AccessOptions Read()
    {
        if (string.IsNullOrEmpty(AdminKeyFile)) return new AccessOptions { AdminKey = string.IsNullOrEmpty(AdminKey) ? null : AdminKey };
        if (!string.IsNullOrEmpty(AdminKey))
            throw new ArgumentException("Kv:Access:AdminKey and Kv:Access:AdminKeyFile exclude each other.");
        try
        {
            return new AccessOptions { AdminKey = LimitedInput.ReadText(AdminKeyFile).Trim() };
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new ArgumentException($"Kv:Access:AdminKeyFile cannot be read: {exception.Message}", exception);
        }
    }

    /// <summary>The settings without the key.</summary>
    public override string ToString() => $"{nameof(AccessSettings)} {{ {nameof(AdminKeyFile)} = {AdminKeyFile} }}";
}
