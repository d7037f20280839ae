using System.Diagnostics;
using System.Net;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using OrleansKv.Access;
using OrleansKv.Client;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Commands.Data;
using OrleansKv.Infra.Compose;
using OrleansKv.Infra.Kubernetes;
using OrleansKv.Infra.Yaml;
using OrleansKv.Silo;
using OrleansKv.Silo.Export;
using OrleansKv.Storage.Postgres;

namespace OrleansKv.Infra.Settings;

/// <summary>
/// Two nodes and a front door as processes on this machine, with TLS, access keys and all other settings that their containers have, and the samples of the client library against
/// them. Only what a container has of its own is replaced: its names, its addresses and its mounted directories.
/// </summary>
public sealed partial class SecuredProcessesTests : IAsyncLifetime
{
    private const string Seeds = "Kv__Clustering__Seeds";
    private static readonly string[] Names = ["node-1", "node-2", "front-door-1"];

    /// <summary>These need a pod, so the tests that have a control plane cover them.</summary>
    private static readonly string[] PodVariables =
    [
        "Kv__Node__AdvertisedUrl", "Kv__Node__AutoJoin", "Kv__Node__Zone", "Kv__Node__ZoneFile", "Kv__Access__MonitorKey",
        "KV_URL", "KV_CA", "KV_KEY",
    ];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("kv-infra-");
    private readonly int[] _ports = [.. Enumerable.Range(TestPorts.Free(10), 10)];
    private readonly string _key = AccessKeyText.Create();

    private string Authority => Path.Combine(_directory.FullName, "ca.crt");

    private string DoorUrl => $"https://localhost:{_ports[2]}";

    public async Task InitializeAsync()
    {
        using var error = new StringWriter();
        Assert.True(await KvCommandLine.RunAsync(["certs", _directory.FullName, "--nodes", string.Join(',', Names)], TextWriter.Null, error) == 0, error.ToString());
        await File.WriteAllTextAsync(Path.Combine(_directory.FullName, "admin-key"), $"{_key}\n");
    }

    public Task DisposeAsync()
    {
        _directory.Delete(recursive: true);
        return Task.CompletedTask;
    }

    [Fact]
    [Trait("Part", "slow")]
    public Task The_samples_work_against_processes_with_the_settings_of_the_compose_file() =>
        RunSamplesAsync(index => SettingsOf(index, OfCompose));

    /// <summary>So one run of the samples counts for both.</summary>
    [Fact]
    public void The_manifests_give_the_processes_the_same_settings() =>
        Assert.All(Names, (_, index) => Assert.Equal(SettingsOf(index, OfCompose), SettingsOf(index, OfManifests)));

    [Fact]
    [Trait("Part", "slow")]
    public async Task The_samples_also_work_with_a_database_in_the_place_of_seeds()
    {
        await using var database = await PostgresServer.StartPrivateAsync("fsync = off");
        await RunSamplesAsync(index => new(SettingsOf(index, OfManifests).Where(static setting => setting.Key != Seeds))
        {
            ["Kv__Clustering__Kind"] = "adonet",
            ["Kv__Clustering__ConnectionString"] = database.ConnectionString,
        });
    }

    private static Dictionary<string, string> OfCompose(string name) => ComposeFile.Load().Texts($"services.{name}.environment");

    private static Dictionary<string, string> OfManifests(string name)
    {
        var objects = KubernetesFiles.Load();
        return name.StartsWith("node", StringComparison.Ordinal)
            ? KubernetesFiles.EnvironmentOf(objects, KubernetesCheck.Find(objects, "StatefulSet", "node")!, name)
            : KubernetesFiles.EnvironmentOf(objects, KubernetesCheck.Find(objects, "Deployment", "front-door")!, name);
    }

    private async Task RunSamplesAsync(Func<int, Dictionary<string, string>> settings)
    {
        await using var first = KvProcess.Serve(settings(0));
        await using var second = KvProcess.Serve(settings(1));
        await using var door = KvProcess.FrontDoor(settings(2));
        foreach (var (process, port) in new[] { (first, _ports[0]), (second, _ports[1]), (door, _ports[2]) })
        {
            // As the containers' own checks ask.
            await Eventually.TrueAsync(
                async () => await KvCommandLine.RunAsync(["health", "--url", $"https://localhost:{port}/health/ready", "--ca", Authority], TextWriter.Null, TextWriter.Null) == 0,
                () => $"a process is ready:\n{process.Said}");
        }

        foreach (var (key, status) in new[] { ((string?)null, HttpStatusCode.Unauthorized), (_key, HttpStatusCode.OK) })
        {
            // As Prometheus does.
            using var figures = new Door(new Uri(DoorUrl), Authority, key).Connect();
            using var answer = await figures.GetAsync("metrics");
            Assert.Equal(status, answer.StatusCode);
        }

        await AssertRedisAsync(_ports[8], "NOAUTH", "GET", "greeting");
        await AssertRedisAsync(_ports[8], "OK", "-a", _key, "SET", "greeting", "hello");
        await AssertRedisAsync(_ports[9], "hello", "-a", _key, "GET", "greeting");
        await AssertImportAsync();
        await AssertDiscoveryAsync();

        Assert.Contains("after: False", await RunAsync("Console", DoorUrl), StringComparison.Ordinal);

        var url = $"http://127.0.0.1:{_ports[3]}";
        using var shop = Start("AspNet", $"--urls={url}", $"--OrleansKv={DoorUrl}");
        try
        {
            using var http = new HttpClient();
            await Eventually.TrueAsync(async () => await StatusAsync(http, HttpMethod.Put, $"{url}/carts/ada/milk") == HttpStatusCode.OK, "the shop takes milk");
            Assert.Contains("milk", await http.GetStringAsync($"{url}/carts/ada"), StringComparison.Ordinal);
        }
        finally
        {
            shop.Kill();
            await shop.WaitForExitAsync();
        }
    }

    /// <summary>The nodes derive their URLs, and the client trusts them by the same authority as the front door.</summary>
    private async Task AssertDiscoveryAsync()
    {
        var log = new RecordingLogger();
        using var logs = new LoggerFactory([log]);
        var connection = $"Endpoints={DoorUrl};AuthorityFile={Authority};AccessKey={_key};DiscoverNodes=true;RingRefresh=00:00:01";
        await using var client = new KvHttpClient(new KvClientOptions { ConnectionString = connection }, logs.CreateLogger<KvHttpClient>());
        var expected = Names[..2].Select((node, index) => $"Node {node} gets requests at 'https://127.0.0.1:{_ports[index]}'.");
        await Eventually.TrueAsync(
            async () => !(await client.GetAsync("b", "k")).IsFound && !expected.Except(log.Entries.Select(static at => at.Message)).Any(),
            () => $"both nodes are discovered:\n{string.Join('\n', log.Entries)}");
    }

    /// <summary>Unlike a node's own front door, this one has to serialize the keys.</summary>
    private async Task AssertImportAsync()
    {
        var (dump, key) = (Path.Combine(_directory.FullName, "dump.rdb"), Path.Combine(_directory.FullName, "admin-key"));
        byte[] bytes = [.. "REDIS0009"u8, 0, 3, .. "old"u8, 5, .. "moved"u8, 0xFF, .. new byte[8]];
        await File.WriteAllBytesAsync(dump, bytes);
        using var said = new StringWriter();
        var code = await KvCommandLine.RunAsync(["import", dump, "--url", DoorUrl, "--ca", Authority, "--key-file", key], said, said);
        Assert.True(code == 0, $"The import ended with {code}: {said}");
        await AssertRedisAsync(_ports[9], "moved", "-a", _key, "GET", "old");
    }

    /// <summary>Tries again, because a ready node may not have a majority yet.</summary>
    private Task AssertRedisAsync(int port, string reply, params string[] arguments)
    {
        var client = new ChildProgram(["redis-cli", "-p", $"{port}", "--tls", "--cacert", Authority, .. arguments]);
        (int Code, string Output, string Error) last = default;
        return Eventually.TrueAsync(
            async () => (last = await client.RunAsync()).Output.StartsWith(reply, StringComparison.Ordinal),
            () => $"the Redis port answers {reply}: {last}");
    }

    /// <summary>The settings of a container, with what differs on this machine.</summary>
    private Dictionary<string, string> SettingsOf(int index, Func<string, Dictionary<string, string>> settings)
    {
        var (name, isNode) = (Names[index], index < 2);
        var variables = settings(name).ToDictionary(static pair => pair.Key, pair => pair.Value.Replace("/tls/", $"{Path.Combine(_directory.FullName, name)}/", StringComparison.Ordinal)
            .Replace("/access/", $"{_directory.FullName}/", StringComparison.Ordinal));
        Assert.Equal("https://0.0.0.0:8080", variables["ASPNETCORE_URLS"]);
        Assert.Contains("Kv__Tls__Authority", variables.Keys);
        variables["ASPNETCORE_URLS"] = $"https://127.0.0.1:{_ports[index]}";
        Assert.Equal(settings(Names[0])["Kv__ClusterId"], variables["Kv__ClusterId"]);
        variables["Kv__ClusterId"] = "secured";
        // As in the containers, nodes ask at silo ports and the front door at gateway ports.
        variables[Seeds] = string.Join(',', (isNode ? _ports[4..6] : _ports[6..8]).Select(static port => $"localhost:{port}"));
        if (!isNode) return variables;
        Assert.Equal(Path.Combine(_directory.FullName, "admin-key"), variables["Kv__Access__AdminKeyFile"]);
        variables["Kv__Members"] = "node-1,node-2";
        variables["Kv__Node__AdvertisedAddress"] = variables["Kv__Node__BindAddress"] = "127.0.0.1";
        foreach (var variable in PodVariables) variables.Remove(variable);
        (variables["Kv__Node__SiloPort"], variables["Kv__Node__GatewayPort"]) = ($"{_ports[4 + index]}", $"{_ports[6 + index]}");
        Assert.Equal("0.0.0.0", variables["Kv__Redis__Address"]);
        (variables["Kv__Redis__Address"], variables["Kv__Redis__Port"]) = ("127.0.0.1", $"{_ports[8 + index]}");
        variables["Kv__Store__Directory"] = Path.Combine(_directory.FullName, name, "data");
        return variables;
    }

    private static async Task<HttpStatusCode?> StatusAsync(HttpClient http, HttpMethod method, string url)
    {
        try
        {
            using var request = new HttpRequestMessage(method, url);
            using var answer = await http.SendAsync(request);
            return answer.StatusCode;
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    private async Task<string> RunAsync(string sample, params string[] arguments)
    {
        using var process = Start(sample, arguments);
        var errors = process.StandardError.ReadToEndAsync();
        var said = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return said + await errors;
    }

    private Process Start(string sample, params string[] arguments)
    {
        // Built with these tests, to the folder beside theirs.
        var program = OwnFolder().Replace(AppContext.BaseDirectory, $"/{sample}Sample/release/OrleansKv.Samples.{sample}.dll");
        return new ChildProgram(["dotnet", program, .. arguments]) { Environment = { ["KV_CA"] = Authority, ["KV_KEY"] = _key } }.Start();
    }

    [GeneratedRegex("/Infra.Tests/release/?$")]
    private static partial Regex OwnFolder();
}
