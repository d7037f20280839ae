using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv.Security;

/// <summary>Reads the certificates of a text in PEM.</summary>
internal static class PemCertificates
{
    private const string Begin = "-----BEGIN CERTIFICATE-----";

    /// <summary>Reads all of them. .NET alone leaves out one without an end, as in a file that is still being written.</summary>
    /// <exception cref="CryptographicException">One is damaged or not whole.</exception>
    public static X509Certificate2Collection Read(string text)
    {
        var found = new X509Certificate2Collection();
        found.ImportFromPem(text);
        var begun = text.Split(Begin).Length - 1;
        return found.Count >= begun ? found : throw new CryptographicException($"one of its {begun} certificates is not whole.");
    }
}
