using System.Buffers;
using System.IO.Pipelines;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection.Extensions;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Membership;
using OrleansKv.Security;

namespace OrleansKv.Client.Api.Hosting;

/// <summary>
/// HTTPS at the front door, by Kestrel's own settings. What this adds: the default certificate is renewed without a new start, what is
/// wrong with it is told by the name of the setting, and who types http where it must be https is told so.
/// </summary>
internal static class DoorHttps
{
    private const string Section = "Kestrel:Certificates:Default";

    private static readonly ReadOnlyMemory<byte> Explanation = Explain();

    /// <summary>Sets it up where an address begins with https. Its addresses must be known by then.</summary>
    /// <returns>Whether a certificate is configured; without one Kestrel takes .NET's development certificate.</returns>
    /// <exception cref="ArgumentException">The certificate cannot be used; the message names the setting.</exception>
    public static bool Add(WebApplicationBuilder builder)
    {
        if (!IsConfigured(builder.Configuration)) return false;
        var hasCertificate = AddCertificate(builder);
        builder.Services.AddOptions<KestrelServerOptions>().Configure<IServiceProvider>((server, provider) =>
        {
            var certificate = provider.GetService<RenewedCertificate>();
            // Kestrel is not to read the default certificate itself: for a new one it would close the addresses, and all connections.
            if (certificate is not null) server.Configure(WithoutDefault(builder.Configuration), reloadOnChange: false);
            server.ConfigureHttpsDefaults(https => Configure(https, certificate));
            // An address is known to have HTTPS only when all is set up, and says so by its text alone.
            server.ConfigureEndpointDefaults(static listen => listen.Use(
                next => listen.ToString()?.StartsWith("https:", StringComparison.Ordinal) == true ? AnswerPlain(next) : next));
        });
        return hasCertificate;
    }

    /// <summary>Whether an address begins with https.</summary>
    public static bool IsConfigured(IConfiguration configuration) =>
        Addresses(configuration).Any(static address => address.Contains("https:", StringComparison.OrdinalIgnoreCase));

    /// <summary>Adds the default certificate as a <see cref="RenewedCertificate"/>. False if none is configured.</summary>
    /// <exception cref="ArgumentException">It cannot be used; the message names the setting.</exception>
    public static bool AddCertificate(WebApplicationBuilder builder)
    {
        if (ReaderOf(builder.Configuration.GetSection(Section), builder.Environment.ContentRootPath) is not { } read) return false;
        read();
        builder.Services.TryAddSingleton(provider => new RenewedCertificate(
            IShownCertificate.Https, read, provider.GetRequiredService<ILogger<RenewedCertificate>>(),
            provider.GetRequiredService<TimeProvider>()));
        builder.Services.AddSingleton<IShownCertificate>(static provider => provider.GetRequiredService<RenewedCertificate>());
        return true;
    }

    private static ConnectionDelegate AnswerPlain(ConnectionDelegate next) => connection =>
    {
        var transport = connection.Transport;
        var input = new HeardReader(transport.Input, first => FirstBytes.AreTls(first) ? default : AnswerAsync(transport.Output));
        connection.Transport = new DuplexPipe(input, transport.Output);
        return next(connection);
    };

    private static IEnumerable<string> Addresses(IConfiguration configuration) =>
    [
        configuration["urls"] ?? "",
        string.IsNullOrEmpty(configuration["https_ports"]) ? "" : "https:",
        .. configuration.GetSection("Kestrel:Endpoints").GetChildren().Select(static endpoint => endpoint["Url"] ?? ""),
    ];

    /// <summary>What reads the certificate that is configured; null when none is.</summary>
    private static Func<HeldCertificate>? ReaderOf(IConfigurationSection settings, string directory)
    {
        var (path, subject) = (settings["Path"], settings["Subject"]);
        if (!string.IsNullOrEmpty(path) && !string.IsNullOrEmpty(subject))
            throw new ArgumentException($"{Section} has a Path and a Subject: the certificate is in a file, or in a store.");
        if (!string.IsNullOrEmpty(subject)) return () => ReadStore(settings, subject);
        if (string.IsNullOrEmpty(path)) return null;
        var key = settings["KeyPath"] is { Length: > 0 } keyPath ? Path.Combine(directory, keyPath) : null;
        return new CertificateFile(
            Path.Combine(directory, path), key, settings["Password"], ($"{Section}:Path", $"{Section}:KeyPath", $"{Section}:Password"))
            .Read;
    }

    private static HeldCertificate ReadStore(IConfigurationSection settings, string subject)
    {
        var location = StoreLocation.CurrentUser;
        if (settings["Location"] is { Length: > 0 } text && !Enum.TryParse(text, ignoreCase: true, out location))
            throw new ArgumentException(
                $"{Section}:Location is '{text}'; it must be {string.Join(" or ", Enum.GetNames<StoreLocation>())}.");
        try
        {
            var (store, allowInvalid) = (settings["Store"] ?? nameof(StoreName.My), settings.GetValue("AllowInvalid", false));
            return new HeldCertificate(CertificateLoader.LoadFromStoreCert(subject, store, location, allowInvalid), []);
        }
        catch (InvalidOperationException exception)
        {
            throw new ArgumentException(
                $"{Section}:Subject is '{subject}', for which there is no certificate: {exception.Message}", exception);
        }
        catch (CryptographicException exception)
        {
            throw new ArgumentException($"{Section}:Location and Store name a store that cannot be read: {exception.Message}", exception);
        }
    }

    private static IConfigurationRoot WithoutDefault(IConfiguration configuration) =>
        new ConfigurationBuilder().AddConfiguration(configuration.GetSection("Kestrel"))
        .AddInMemoryCollection(
            new Dictionary<string, string?> { ["Certificates:Default:Path"] = "", ["Certificates:Default:Subject"] = "" }).Build();

    public static void Configure(HttpsConnectionAdapterOptions https, RenewedCertificate? certificate)
    {
        var first = certificate?.Current;
        if (first is not null) (https.ServerCertificate, https.ServerCertificateChain) = (first.Certificate, first.Chain);
        https.OnAuthenticate = (_, tls) =>
        {
            // An address may have a certificate of its own.
            if (first is not null && first.Certificate.Equals(tls.ServerCertificateContext?.TargetCertificate))
                tls.ServerCertificateContext = certificate!.Current.Context;
        };
    }

    private static async ValueTask AnswerAsync(PipeWriter output) => await output.WriteAsync(Explanation);

    private static byte[] Explain()
    {
        var kind = ProblemKind.InvalidArgument;
        const string Detail = "This address takes HTTPS only: write https:// instead of http://.";
        var body = $$"""{"type":"{{kind.Type}}","title":"{{kind.Title}}","status":{{kind.Status}},"detail":"{{Detail}}","code":"{{kind.Code}}"}""";
        return Encoding.ASCII.GetBytes(
            "HTTP/1.1 400 Bad Request\r\nContent-Type: application/problem+json\r\n"
            + $"Content-Length: {body.Length}\r\nConnection: close\r\n\r\n{body}");
    }
}

/// <summary>A reader that tells when the other side has first said something. Everything passes as it is.</summary>
/// <param name="input">The connection's reader.</param>
/// <param name="heard">Is given the first bytes, <see cref="FirstBytes.Needed"/> at least, before anybody else.</param>
internal sealed class HeardReader(PipeReader input, Func<ReadOnlySequence<byte>, ValueTask> heard) : DelegatingPipeReader(input)
{
    private Func<ReadOnlySequence<byte>, ValueTask>? _heard = heard;

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
        _heard is null ? base.ReadAsync(cancellationToken) : ReadFirstAsync(cancellationToken);

    public override bool TryRead(out ReadResult result)
    {
        // Whoever tries goes on to wait.
        result = default;
        return _heard is null && base.TryRead(out result);
    }

    private async ValueTask<ReadResult> ReadFirstAsync(CancellationToken cancellationToken)
    {
        var read = await base.ReadAsync(cancellationToken);
        if (read.Buffer.Length >= FirstBytes.Needed && Interlocked.Exchange(ref _heard, null) is { } heard) await heard(read.Buffer);
        return read;
    }
}
