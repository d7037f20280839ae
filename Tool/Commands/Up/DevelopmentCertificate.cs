namespace OrleansKv.Silo.Up;

/// <summary>The certificate for localhost that the .NET SDK makes for each developer. Kestrel finds it by itself.</summary>
internal static class DevelopmentCertificate
{
    /// <summary>How to have browsers and other programs of this user take it.</summary>
    public const string TrustCommand = "dotnet dev-certs https --trust";

    /// <summary>Makes it where it is missing. Returns whether this user's programs trust it.</summary>
    /// <exception cref="IOException">There is none, and none can be made; the message says why.</exception>
    public static async Task<bool> PrepareAsync(CancellationToken cancellationToken)
    {
        var (code, said) = await RunAsync([], cancellationToken);
        return code == 0
            ? (await RunAsync(["--check", "--trust"], cancellationToken)).Code == 0
            : throw new IOException(
                $"--https needs a certificate, and 'dotnet dev-certs https' could make none: {said} "
                + "docs/operate/tls.md tells how to use one of your own.");
    }

    private static Task<(int Code, string Said)> RunAsync(string[] arguments, CancellationToken cancellationToken) =>
        Programs.RunAsync(Programs.Piped("dotnet", ["dev-certs", "https", .. arguments]), cancellationToken);
}
