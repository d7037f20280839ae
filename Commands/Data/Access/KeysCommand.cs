using OrleansKv.Access;
using OrleansKv.Client.Api;
using OrleansKv.Client.Api.Access.Keys;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Coordination;
using Spectre.Console;

namespace OrleansKv.Commands.Data.Access;

/// <summary><c>kv keys</c>: makes, lists, limits and withdraws access keys.</summary>
internal static class KeysCommand
{
    private const string Path = "v1/keys";

    /// <summary>The options that grant rights on buckets, by the right's name in the API.</summary>
    private static readonly (string Option, string Right, string Description)[] Rights =
    [
        ("--read", "read", "Lets it read these buckets."),
        ("--write", "write", "Lets it write to them."),
        ("--delete", "delete", "Lets it delete keys of them."),
        ("--list", "list", "Lets it list their keys, and see them in the list of buckets."),
        ("--administer", "administer", "Lets it change their properties."),
    ];

    public static Command Create(DataConsole console) =>
        new("keys", "Makes, lists, limits and withdraws access keys.") { Add(console), List(console), Limit(console), Remove(console) };

    private static Command Add(DataConsole console)
    {
        var name = new Argument<string>("NAME") { Description = "What the key is called." };
        var grants = Rights.Select(static right => new Option<string[]>(right.Option)
        {
            Description = $"{right.Description} A name, 'prefix*' or '*'; repeatable.",
            HelpName = "BUCKETS",
        }).ToArray();
        var monitor = new Option<bool>("--monitor") { Description = "Lets it read metrics and status." };
        var admin = new Option<bool>("--admin")
        {
            Description = "Lets it administer the cluster. This amounts to all rights: it can back up and restore data, and make keys.",
        };
        var expires = Symbols.Value<string?>("--expires", "TIME", "How long it is valid, such as 90d; for ever when left out.");
        expires.Validators.Add(static result =>
        {
            if (result.Tokens is [var token] && !TtlText.TryParse(token.Value, out _))
                result.AddError($"--expires must be {TtlText.Rule}; it is '{token.Value}'.");
        });
        return DataCommand.Create(
            "add", "Makes a key, and shows it once.", [name, .. grants, monitor, admin, expires], console,
            async (parsed, cluster, cancellationToken) =>
            {
                var rights = Rights
                    .SelectMany((right, i) => (parsed.GetValue(grants[i]) ?? []).Select(buckets => (Buckets: buckets, right.Right)))
                    .GroupBy(static grant => grant.Buckets, static grant => grant.Right)
                    .Select(static same => new AccessGrantDocument(same.Key, [.. same.Distinct()]));
                if (parsed.GetValue(monitor)) rights = rights.Append(new AccessGrantDocument(null, ["monitor"]));
                if (parsed.GetValue(admin)) rights = rights.Append(new AccessGrantDocument(null, ["administer"]));
                var wanted = new NewKey(parsed.GetValue(name)!, parsed.GetValue(expires), [.. rights]);
                using var content = JsonContent.Create(wanted, KeysJson.Default.NewKey);
                var made = JsonSerializer.Deserialize(
                    await SendAsync(cluster.Http, HttpMethod.Post, Path, content, cancellationToken), ApiJson.Default.AccessKeyDocument);
                await ShowOrWithdrawAsync(made!, cluster.Http, console, cancellationToken);
                await console.SayAsync("kv: keep it in a safe place: nobody can show it again.");
                return ExitCode.Done;
            });
    }

    /// <summary>A key that nobody has seen must not stay in force.</summary>
    private static async Task ShowOrWithdrawAsync(
        AccessKeyDocument made, HttpClient http, DataConsole console, CancellationToken cancellationToken)
    {
        try
        {
            await console.WriteLineAsync(made.Key!, cancellationToken);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            await console.SayAsync($"kv: the key {made.Id} cannot be written to the output: {exception.Message}");
            // The first key cannot be withdrawn, and without it everybody would be locked out.
            if (http.DefaultRequestHeaders.Authorization is null)
                throw new CommandException($"It is the cluster's first key, and stays in force. Keep it in a safe place: {made.Key}");
            await SendAsync(http, HttpMethod.Delete, $"{Path}/{Uri.EscapeDataString(made.Id)}", null, cancellationToken);
            throw new CommandException("It was withdrawn.");
        }
    }

    private static Command List(DataConsole console)
    {
        var json = DataCommand.Json();
        const string description = "Lists the keys, without their secrets.";
        return DataCommand.Create("list", description, [json], console, async (parsed, cluster, cancellationToken) =>
        {
            var body = await SendAsync(cluster.Http, HttpMethod.Get, Path, null, cancellationToken);
            var keys = JsonSerializer.Deserialize(body, ApiJson.Default.AccessKeysDocument)!.Keys;
            if (parsed.GetValue(json)) await console.WriteJsonAsync(body, cancellationToken);
            else if (keys.IsEmpty) await console.SayAsync("kv: there are no access keys: everybody may do everything.");
            else await console.ShowAsync(screen => screen.Write(TableOf(keys)), cancellationToken);
            return ExitCode.Done;
        });
    }

    private static Command Remove(DataConsole console)
    {
        var name = new Argument<string>("NAME") { Description = "The key's name, or its id." };
        return DataCommand.Create("remove", "Withdraws a key for good.", [name], console, async (parsed, cluster, cancellationToken) =>
        {
            var key = await FindAsync(cluster.Http, parsed.GetValue(name)!, cancellationToken);
            await SendAsync(cluster.Http, HttpMethod.Delete, $"{Path}/{Uri.EscapeDataString(key.Id)}", null, cancellationToken);
            return ExitCode.Done;
        });
    }

    private static Command Limit(DataConsole console)
    {
        var name = new Argument<string>("NAME") { Description = "The key's name, or its id." };
        var requests = Symbols.Value<int?>("--requests", "N", "Requests a second, at each node; 0 for no limit.");
        var bytes = Symbols.Value<long?>("--bytes", "N", "Bytes of values a second, at each node; 0 for no limit.");
        const string description = "Changes what a key may send and get in a second. A limit that is left out stays.";
        return DataCommand.Create("limit", description, [name, requests, bytes], console, async (parsed, cluster, cancellationToken) =>
        {
            var (rate, volume) = (parsed.GetValue(requests), parsed.GetValue(bytes));
            if (rate is null && volume is null) throw new CommandException("Name --requests, --bytes or both.", ExitCode.WrongCommandLine);
            var key = await FindAsync(cluster.Http, parsed.GetValue(name)!, cancellationToken);
            var limits = new KeyLimits(
                rate == 0 ? null : rate ?? key.Limits?.RequestsPerSecond, volume == 0 ? null : volume ?? key.Limits?.BytesPerSecond);
            using var content = JsonContent.Create(limits, KeysJson.Default.KeyLimits);
            await SendAsync(cluster.Http, HttpMethod.Put, $"{Path}/{Uri.EscapeDataString(key.Id)}/limits", content, cancellationToken);
            await console.WriteLineAsync(TerminalText.OneLine($"{key.Name}: {TextOf(limits) ?? "no limits"}"), cancellationToken);
            return ExitCode.Done;
        });
    }

    private static async Task<AccessKeyDocument> FindAsync(HttpClient http, string wanted, CancellationToken cancellationToken)
    {
        var keys = JsonSerializer.Deserialize(
            await SendAsync(http, HttpMethod.Get, Path, null, cancellationToken), ApiJson.Default.AccessKeysDocument)!.Keys;
        return keys.Where(key => key.Id == wanted || key.Name == wanted).ToList() switch
        {
            [] => throw new CommandException($"There is no access key '{wanted}'.", ExitCode.NotFound),
            [var key] => key,
            var found => throw new CommandException($"{found.Count} keys are called '{wanted}': name the id, which 'keys list' shows."),
        };
    }

    private static string? TextOf(KeyLimits? limits) => limits switch
    {
        { RequestsPerSecond: { } requests, BytesPerSecond: { } bytes } => $"at most {requests} requests/s and {bytes} bytes/s",
        { RequestsPerSecond: { } requests } => $"at most {requests} requests/s",
        { BytesPerSecond: { } bytes } => $"at most {bytes} bytes/s",
        _ => null,
    };

    /// <summary>The body of an answer.</summary>
    /// <exception cref="CommandException">It was refused.</exception>
    internal static Task<string> SendAsync(
        HttpClient http, HttpMethod method, string path, HttpContent? content, CancellationToken token) =>
        http.CallAsync(new(method, path) { Content = content }, token, static status =>
            ($"The cluster answers {status}: does its release know access keys?", Failures.ExitCodeOf(status)));

    private static Table TableOf(ImmutableArray<AccessKeyDocument> keys)
    {
        var table = DataConsole.TableOf("name", "id", "expires", "may");
        foreach (var key in keys)
        {
            var may = key.Grants.Select(static grant => $"{string.Join(", ", grant.Rights)} {grant.Buckets ?? "the cluster"}");
            if (TextOf(key.Limits) is { } limits) may = may.Append(limits);
            table.AddRow(
                new Text(TerminalText.OneLine(key.Name)),
                new Text(TerminalText.OneLine(key.Id)),
                new Text(key.ExpiresAt?.UtcDateTime.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture) ?? "never"),
                new Text(TerminalText.OneLine(string.Join("; ", may))));
        }

        return table;
    }
}

/// <summary>A key to be made.</summary>
internal sealed record NewKey(string Name, string? Expires, ImmutableArray<AccessGrantDocument> Grants);

/// <summary>The serializer of new keys, made at build time.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(NewKey))]
[JsonSerializable(typeof(KeyLimits))]
internal sealed partial class KeysJson : JsonSerializerContext;
