using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using OrleansKv.Storage.Files;

namespace OrleansKv.Silo.Certificates;

/// <summary>
/// A directory with an authority, and a directory in it for each process, with the three files that it needs. They have the names that
/// cert-manager gives them: <c>tls.crt</c>, <c>tls.key</c> and <c>ca.crt</c>. Only their owner can read them.
/// </summary>
internal sealed class CertificateDirectory(DirectoryInfo directory, TimeProvider time)
{
    public const string Certificate = "tls.crt";
    public const string Key = "tls.key";
    public const string Authority = "ca.crt";
    private const string AuthorityKey = "ca.key";
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private static readonly TimeSpan AuthorityLifetime = TimeSpan.FromDays(3650);

    /// <summary>Whether there is an authority.</summary>
    public bool HasAuthority => File.Exists(PathOf(Authority)) || File.Exists(PathOf(AuthorityKey));

    /// <summary>
    /// Makes an authority. One that is there stays in the list of those that are trusted, so that nodes can change one by one.
    /// </summary>
    public void MakeAuthority()
    {
        using var made = CertificateAuthority.Create("OrleansKv cluster", time.GetUtcNow(), AuthorityLifetime);
        var former = File.Exists(PathOf(Authority)) ? File.ReadAllText(PathOf(Authority)) : "";
        DurableFiles.CreateDirectory(directory.FullName, isPrivate: true);
        Write(PathOf(AuthorityKey), KeyOf(made.Certificate));
        Write(PathOf(Authority), $"{made.Certificate.ExportCertificatePem()}\n{former}");
    }

    /// <summary>Makes the three files of a process, or makes them anew.</summary>
    /// <param name="name">Its name, and that of its directory.</param>
    /// <param name="addresses">The names and addresses at which others reach it.</param>
    /// <param name="lifetime">How long its certificate is valid.</param>
    /// <returns>When that expires.</returns>
    /// <exception cref="IOException">The authority cannot be used.</exception>
    public DateTimeOffset Issue(string name, IEnumerable<string> addresses, TimeSpan lifetime)
    {
        using var authority = ReadAuthority();
        using var issued = authority.Issue(name, addresses, time.GetUtcNow(), lifetime);
        var own = Path.Combine(directory.FullName, name);
        DurableFiles.CreateDirectory(own, isPrivate: true);
        Write(Path.Combine(own, Authority), File.ReadAllText(PathOf(Authority)));
        Write(Path.Combine(own, Key), KeyOf(issued));
        Write(Path.Combine(own, Certificate), issued.ExportCertificatePem() + "\n");
        return issued.NotAfter;
    }

    private CertificateAuthority ReadAuthority()
    {
        try
        {
            return new CertificateAuthority(X509Certificate2.CreateFromPemFile(PathOf(Authority), PathOf(AuthorityKey)));
        }
        catch (Exception exception) when (exception is CryptographicException or ArgumentException or FileNotFoundException)
        {
            throw new IOException(
                $"{PathOf(Authority)} and {PathOf(AuthorityKey)} are not an authority and its key: {exception.Message}", exception);
        }
    }

    private string PathOf(string file) => Path.Combine(directory.FullName, file);

    private static string KeyOf(X509Certificate2 certificate)
    {
        using var key = certificate.GetECDsaPrivateKey()!;
        return key.ExportPkcs8PrivateKeyPem() + "\n";
    }

    /// <summary>Whoever reads it has the old content or the new one.</summary>
    private static void Write(string path, string text)
    {
        var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = OwnerOnly;
        File.Delete(path + ".new");
        using (var writer = new StreamWriter(path + ".new", options)) writer.Write(text);
        DurableFiles.Rename(path + ".new", path, overwrite: true);
    }
}
