using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Membership;

namespace OrleansKv.Commands.Data;

/// <summary>A front door's certificate has expired. .NET's own refusal says neither whose it is, nor since when.</summary>
internal sealed class ExpiredCertificateException(string owner, NodeTrouble trouble)
    : AuthenticationException($"{owner}: {trouble.Detail}. Renew it.")
{
    /// <summary>The name in the certificate. In those of <c>kv certs</c>, it is the node's.</summary>
    public string Owner => owner;

    public NodeTrouble Trouble => trouble;

    /// <summary>The one that has caused a failure; null if none has.</summary>
    public static ExpiredCertificateException? In(Exception? failure) =>
        failure is null ? null : failure as ExpiredCertificateException ?? In(failure.InnerException);

    /// <summary>Has a client throw this. It takes and refuses the same certificates as before.</summary>
    public static SslClientAuthenticationOptions AddTo(SslClientAuthenticationOptions options)
    {
        var check = options.RemoteCertificateValidationCallback;
        options.RemoteCertificateValidationCallback = (sender, shown, chain, errors) =>
        {
            if (errors == SslPolicyErrors.None) return check?.Invoke(sender, shown, chain, errors) ?? true;
            if (shown is X509Certificate2 own && EndOf(own, chain) is var end && end < DateTimeOffset.UtcNow)
            {
                var name = TerminalText.OneLine(own.GetNameInfo(X509NameType.SimpleName, forIssuer: false));
                throw new ExpiredCertificateException(name, NodeTrouble.OfCertificate(IShownCertificate.Https, end));
            }

            var faults = string.Join(", ", (chain?.ChainStatus ?? []).Select(static each => $"{each.Status}").Prepend($"{errors}"));
            return check?.Invoke(sender, shown, chain, errors)
                ?? throw new AuthenticationException($"The remote certificate is invalid: {faults}.");
        };
        return options;
    }

    private static DateTimeOffset EndOf(X509Certificate2 own, X509Chain? chain) =>
        new(chain?.ChainElements.Min(static each => (DateTime?)each.Certificate.NotAfter) ?? own.NotAfter);
}
