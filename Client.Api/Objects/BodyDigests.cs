using System.Security.Cryptography;

namespace OrleansKv.Client.Api.Objects;

/// <summary>Holds a body to the digests that its sender gives of it, as RFC 9530 has them: <c>Content-Digest: sha-256=:…:</c>. The digest of the representation is the same, as no body is encoded.</summary>
internal static class BodyDigests
{
    private static readonly string[] Names = ["Content-Digest", "Repr-Digest"];

    /// <summary>Refuses a body that is not the one that was sent. Digests of other kinds say nothing, as the RFC has it.</summary>
    public static void Check(IHeaderDictionary headers, byte[] body)
    {
        string? sha256 = null, sha512 = null;
        foreach (var name in Names)
        {
            foreach (var digest in headers.GetCommaSeparatedValues(name))
            {
                var kind = digest.Split('=')[0].Trim();
                var actual = kind switch
                {
                    "sha-256" => sha256 ??= Text(SHA256.HashData(body)),
                    "sha-512" => sha512 ??= Text(SHA512.HashData(body)),
                    _ => null,
                };
                if (actual is not null && ValueOf(digest) != actual)
                    throw new BadInputException($"The value does not have the {kind} digest that {name} gives.");
            }
        }
    }

    /// <summary>What stands between the colons; the padding at its end may be left out.</summary>
    private static string? ValueOf(string digest) => digest.Split(':') is [_, var value, _] ? value.TrimEnd('=') : null;

    private static string Text(byte[] hash) => Convert.ToBase64String(hash).TrimEnd('=');
}
