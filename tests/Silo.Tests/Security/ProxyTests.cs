using OrleansKv.Client;
using OrleansKv.Commands.Data;
using OrleansKv.Replication;
using OrleansKv.Silo.Data;
using OrleansKv.Silo.Export;
using OrleansKv.Silo.Replication;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Security;

/// <summary>Clients connect directly, unless one of their own options names a proxy.</summary>
public sealed class ProxyTests : IAsyncLifetime
{
    private TestProxy _proxy = null!;

    public async Task InitializeAsync() => _proxy = await TestProxy.StartAsync();

    public async Task DisposeAsync() => await _proxy.DisposeAsync();

    [Fact]
    [Trait("Part", "slow")]
    public async Task Commands_ignore_the_proxy_of_the_environment_and_use_KV_PROXY()
    {
        await using var region = await Region.StartAsync(hasKeys: true);
        using var folder = new DataDirectory();
        await Shell("kv put b k v; kv status; kv health; kv backup all.kvb; kv restore all.kvb").SucceedAsync();
        Assert.Empty(_proxy.Targets);

        Assert.Equal("v", await Shell($"KV_PROXY={_proxy.UrlWithPassword} kv get b k").SucceedAsync());
        Assert.Contains($"{region.Url}/v1/buckets/b/keys/k", _proxy.Targets);
        Assert.DoesNotContain("ada", await Shell($"KV_PROXY={_proxy.UrlWithPassword} kv get --help").SucceedAsync());

        ChildProgram Shell(string script) => new ChildProgram("bash", "-ec", $$"""kv() { dotnet "$KV" "$@"; }; {{script}}""")
        {
            Directory = folder.Info.FullName,
            Environment =
            {
                ["KV"] = Path.Combine(AppContext.BaseDirectory, "kv.dll"), ["KV_URL"] = region.Url, ["KV_KEY"] = region.Up.Key,
            },
        }.With(_proxy.Variables);
    }

    [Fact]
    public async Task Telemetry_goes_to_its_collector_past_the_proxy_of_the_environment()
    {
        await using var collector = await Collector.StartAsync();
        await using var up = KvProcess.Up(new Dictionary<string, string>(_proxy.Variables)
        {
            ["OTEL_EXPORTER_OTLP_ENDPOINT"] = collector.Url,
            ["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf",
            ["OTEL_METRIC_EXPORT_INTERVAL"] = "200",
        });

        await Eventually.TrueAsync(() => Task.FromResult(collector.Metrics.Any() || !_proxy.Targets.IsEmpty), "metrics are sent");

        Assert.Empty(_proxy.Targets);
    }

    [Theory]
    [InlineData("http", 502)]
    [InlineData("http", 403)]
    [InlineData("http", 404)]
    [InlineData("http", 407)]
    [InlineData("https", 502)]
    [InlineData("https", 407)]
    [InlineData("http", null)]
    public async Task A_failure_names_the_proxy_without_its_password(string scheme, int? status)
    {
        using var folder = new DataDirectory();
        _proxy.Status = status;
        var address = status is null ? $"http://127.0.0.1:{TestPorts.Free()}" : _proxy.Url;
        var proxy = _proxy.UrlWithPassword.Replace(new Uri(_proxy.Url).Authority, new Uri(address).Authority, StringComparison.Ordinal);
        string[][] commands =
            [["get", "b", "k"], ["put", "b", "k", "v"], ["status"], ["plan", "status"], ["backup", $"{folder.Info}/a.kvb"]];

        foreach (var command in commands)
        {
            var result = await CommandRun.RunAsync($"{scheme}://127.0.0.1:{TestPorts.Free()}", [], false, [.. command, "--proxy", proxy]);
            Assert.NotEqual(0, result.Code);
            Assert.Contains($"proxy {address}", result.Error);
            Assert.Contains($"{status}", result.Error);
            Assert.DoesNotContain("ss-of-the", result.Error);
        }
    }

    [Theory]
    [InlineData(407, true)]
    [InlineData(502, false)]
    [InlineData(0, false)]
    public async Task The_client_names_the_proxy_and_says_whether_a_write_may_have_passed_it(int status, bool isUndone)
    {
        _proxy.Status = status;
        await using var client = new KvClient(new KvClientOptions
        {
            ConnectionString = $"Endpoints=http://127.0.0.1:{TestPorts.Free()};Proxy={_proxy.UrlWithPassword};MaxRetries=0",
            AttemptTimeout = status == 0 ? TimeSpan.FromMilliseconds(200) : Eventually.Patience,
            Timeout = Eventually.Patience,
        });

        var failure = await Assert.ThrowsAsync<KvException>(() => client.PutAsync("b", "k", "v"u8.ToArray()));

        Assert.Contains($"proxy {_proxy.Url}", failure.Message);
        Assert.DoesNotContain("ss-of-the", failure.ToString());
        Assert.Equal(isUndone, failure.IsCertainlyUndone);
    }

    [Fact]
    public async Task A_handler_of_the_application_uses_only_a_proxy_that_it_names_itself()
    {
        using var plain = new SocketsHttpHandler();
        using var wrapped = new HttpClientHandler();
        using var named = new SocketsHttpHandler { Proxy = new System.Net.WebProxy(_proxy.Url) };

        foreach (var handler in new HttpMessageHandler[] { plain, new RateLimitHandler(wrapped), named })
            await new KvClient(new KvClientOptions { CreateHttpHandler = () => handler }).DisposeAsync();

        Assert.Equal((false, false, true), (plain.UseProxy, wrapped.UseProxy, named.UseProxy));
    }

    [Fact]
    public async Task Links_go_through_the_proxy_of_their_setting()
    {
        await using var source = await Region.StartAsync(links: new ReplicationOptions { Proxy = _proxy.UrlWithPassword });
        await using var target = await Region.StartAsync();
        _proxy.Status = 502;
        await source.RunAsync("put b k v");
        await source.RefusesAsync($"replicate add west --to {target.Url} --buckets b", $"The proxy {_proxy.Url} answered 502");

        _proxy.Status = null;
        await source.LinkAsync("west", target, "b");
        await source.CatchUpAsync("west");

        Assert.Equal("v", await target.RunAsync("get b k"));
    }

    [Theory]
    [InlineData("ada:secret@127.0.0.1:3128")]
    [InlineData("ftp://ada:secret@127.0.0.1")]
    [InlineData("http://ada:secret@127.0.0.1:3128/path")]
    [InlineData("http://ada:secret@127.0.0.1:99999")]
    public async Task A_malformed_proxy_is_refused_by_the_name_of_its_option_and_is_not_repeated(string proxy)
    {
        var command = await CommandRun.RunAsync(_proxy.Url, [], false, "status", "--proxy", proxy);
        var client = Assert.Throws<ArgumentException>(new KvClientOptions { Proxy = proxy }.Validate).Message;
        var links = Assert.Throws<ArgumentException>(new ReplicationOptions { Proxy = proxy }.Validate).Message;

        Assert.Equal(2, command.Code);
        Assert.Contains("--proxy must be", command.Error);
        Assert.Contains("KvClientOptions.Proxy must be", client);
        Assert.Contains("Replication.Proxy must be", links);
        Assert.DoesNotContain("secret", command.Error + client + links);
    }
}
