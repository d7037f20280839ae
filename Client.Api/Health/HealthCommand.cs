using System.CommandLine;
using System.Security.Authentication;
using OrleansKv.Security;

namespace OrleansKv.Client.Api.Health;

/// <summary>The command <c>health</c> of both programs: asks a health check of the process that runs beside it.</summary>
internal static class HealthCommand
{
    public const string Name = "health";

    private const string DefaultUrl = "http://127.0.0.1:8080/health/live";

    /// <summary>Less than what the images' checks wait, so that the reason is told.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);

    /// <summary>Makes the command. It ends with 0 when the check passes and with 1 when not, the reason on <paramref name="error"/>.</summary>
    /// <param name="error">Takes the reason of a failure.</param>
    /// <param name="usualCluster">Names the cluster if <c>--url</c> is left out.</param>
    /// <param name="usualAuthority">Names the authority's file for https if <c>--ca</c> is left out.</param>
    /// <param name="proxy">The option that names a proxy; null where the check is always asked directly.</param>
    public static Command Create(
        TextWriter error, Func<Uri?>? usualCluster = null, Func<string?>? usualAuthority = null, Option<HttpRoute?>? proxy = null)
    {
        var url = new Option<Uri>("--url")
        {
            Description = "The check to ask, an http or https URL." + (usualCluster is null ? "" : " KV_URL replaces the default's host."),
            DefaultValueFactory = _ => new Uri(DefaultUrl),
            CustomParser = result =>
            {
                var text = result.Tokens.Count == 1 ? result.Tokens[0].Value : "";
                if (Uri.TryCreate(text, UriKind.Absolute, out var parsed) && (parsed.Scheme == Uri.UriSchemeHttp || parsed.Scheme == Uri.UriSchemeHttps))
                    return parsed;
                result.AddError($"--url must be an http or https URL; it is '{text}'.");
                return null;
            },
        };
        var authority = new Option<string?>("--ca")
        {
            Description = "The file with the certificate of the authority to trust with https; when left out, "
                + $"{(usualAuthority is null ? "" : "that of KV_CA, or ")}those that this machine trusts.",
            HelpName = "FILE",
            CustomParser = static result => CheckAuthority(result.Tokens[0].Value, "--ca", result.AddError),
        };
        var command =
            new Command(Name, "Asks a health check of a running process. Ends with 0 when it passes, with 1 when not.") { url, authority };
        if (proxy is not null) command.Options.Add(proxy);
        command.SetAction((parsed, cancellationToken) =>
        {
            var check = parsed.GetResult(url) is not { Implicit: false } && usualCluster?.Invoke() is { } cluster
                ? new Uri($"{cluster.AbsoluteUri.TrimEnd('/')}/health/live")
                : parsed.GetValue(url)!;
            var trusted = parsed.GetValue(authority) ?? (check.Scheme == Uri.UriSchemeHttps ? usualAuthority?.Invoke() : null);
            return HealthProbe.RunAsync(check, Timeout, error, cancellationToken, trusted, proxy is null ? null : parsed.GetValue(proxy));
        });
        return command;
    }

    /// <summary>Checks the value of an option that names an authority's file. Returns null after a failure.</summary>
    public static string? CheckAuthority(string file, string name, Action<string> fail)
    {
        try
        {
            AuthorityFile.Read(file, name);
            return file;
        }
        catch (ArgumentException exception)
        {
            fail(exception.Message);
            return null;
        }
    }
}

/// <summary>Asks one health check of a running process and turns its answer into an exit code, where a supervisor can only run a command: images have no curl.</summary>
internal static class HealthProbe
{
    /// <summary>Asks once. Returns 0 when the check passes, else 1, with the reason on <paramref name="error"/>.</summary>
    /// <param name="url">The check.</param>
    /// <param name="timeout">How long to wait for the answer.</param>
    /// <param name="error">Takes the reason of a failure, in one line.</param>
    /// <param name="cancellationToken">Ends the wait with an <see cref="OperationCanceledException"/>.</param>
    /// <param name="authority">The file with the authority of the process's certificate; null: one that this machine trusts.</param>
    /// <param name="route">The way to the process; null: direct.</param>
    public static async Task<int> RunAsync(
        Uri url, TimeSpan timeout, TextWriter error, CancellationToken cancellationToken, string? authority = null, HttpRoute? route = null)
    {
        route ??= HttpRoute.Direct;
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false, SslOptions = AuthorityFile.ForHttps(authority, "--ca") };
        using var client = new HttpClient(route.Apply(handler)) { Timeout = timeout };
        try
        {
            using var response = await client.GetAsync(url, cancellationToken);
            if (response.StatusCode == System.Net.HttpStatusCode.OK)
                return 0;
            await error.WriteLineAsync($"{url}{route.Through} answered {(int)response.StatusCode}.");
        }
        catch (HttpRequestException exception)
        {
            await error.WriteLineAsync(
                $"{url} did not answer: {(exception.InnerException as AuthenticationException)?.Message ?? exception.Message}");
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            await error.WriteLineAsync($"{url} did not answer{route.Through} within {timeout.TotalSeconds} s.");
        }
        return 1;
    }
}
