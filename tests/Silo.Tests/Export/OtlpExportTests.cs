using System.Net;
using OrleansKv.Client;

namespace OrleansKv.Silo.Export;

/// <summary>The programs with the variables of OpenTelemetry, and a collector.</summary>
[Trait("Part", "long")]
public sealed class OtlpExportTests
{
    private const string Bucket = "secret-bucket";
    private const string Key = "secret-key";
    private const string Value = "secret-value";
    private const string Trace = "0123456789abcdef0123456789abcdef";

    [Fact]
    public async Task Traces_metrics_and_logs_of_a_cluster_go_to_the_collector_without_any_key_or_value()
    {
        await using var collector = await Collector.StartAsync();
        await using var up = KvProcess.Up(
            To(collector.Url, ("OTEL_SERVICE_NAME", "shop"), ("OTEL_RESOURCE_ATTRIBUTES", "service.instance.id=here")));
        await using (var client = new KvClient(new KvClientOptions { Endpoints = [await up.UrlAsync()] }))
        {
            await client.PutAsync(Bucket, Key, System.Text.Encoding.UTF8.GetBytes(Value));
            Assert.True((await client.GetAsync(Bucket, Key)).IsFound);
        }
        Assert.Equal(0, (await up.StopAsync()).Code);

        // What was left was sent with the stop.
        var put = Assert.Single(collector.Spans, static span => span.Name == "kv.put");
        var request = Assert.Single(collector.Spans, span => span.Id == put.Parent);
        const string Name = "PUT /v1/buckets/{bucket}/keys/{key}";
        Assert.Equal(new CollectedSpan("shop", "here", put.Trace, put.Parent, request.Parent, Name), request);
        Assert.Contains("kv.request.duration", collector.Metrics);
        Assert.Contains("dotnet.process.cpu.time", collector.Metrics);
        Assert.DoesNotContain("secret", collector.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("OpenTelemetry", up.Said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_request_is_one_trace_from_a_front_door_over_Orleans_to_a_node()
    {
        await using var collector = await Collector.StartAsync();
        var (silo, gateway) = (TestPorts.Free(), TestPorts.Free());
        var (node, door) = ($"http://127.0.0.1:{TestPorts.Free()}", $"http://127.0.0.1:{TestPorts.Free()}");
        await using var serving = KvProcess.Serve(
            To(collector.Url), "--Kv:Members=node-1", "--Kv:Node:Name=node-1", "--Kv:Store:Kind=Memory", $"--urls={node}",
            $"--Kv:Node:SiloPort={silo}", $"--Kv:Node:GatewayPort={gateway}", $"--Kv:Clustering:PrimaryPort={silo}");
        await using var fronting = KvProcess.FrontDoor(
            To(collector.Url, ("OTEL_SERVICE_NAME", "door")), $"--Kv:Gateways:0=127.0.0.1:{gateway}", $"--urls={door}");
        using var http = new HttpClient { BaseAddress = new Uri(door) };
        await Eventually.TrueAsync(() => IsReadyAsync(http), () => $"the front door is ready:\n{serving.Said}\n{fronting.Said}");

        using var request = new HttpRequestMessage(HttpMethod.Get, $"/v1/buckets/{Bucket}/keys/{Key}");
        request.Headers.Add("traceparent", $"00-{Trace}-0123456789abcdef-01");
        using var answer = await http.SendAsync(request);
        Assert.Equal(HttpStatusCode.NotFound, answer.StatusCode);

        CollectedSpan[] trace = [];
        await Eventually.TrueAsync(
            () => Task.FromResult((trace = [.. collector.Spans.Where(static span => span.Trace == Trace)]).Length == 2),
            () => $"both spans have come:\n{string.Join('\n', collector.Spans)}");
        var asked = Assert.Single(trace, static span => span.Parent == "0123456789abcdef");
        var coordinated = Assert.Single(trace, span => span.Parent == asked.Id);
        Assert.Equal(("door", "GET /v1/buckets/{bucket}/keys/{key}"), (asked.Service, asked.Name));
        Assert.Equal(("orleanskv", "node-1", "kv.get"), (coordinated.Service, coordinated.Instance, coordinated.Name));
    }

    [Fact]
    public async Task A_collector_that_is_away_is_told_once_and_holds_nothing_up()
    {
        await using var up = KvProcess.Up(To($"http://127.0.0.1:{TestPorts.Free()}"));
        await using (var client = new KvClient(new KvClientOptions { Endpoints = [await up.UrlAsync()] }))
        {
            await Eventually.TrueAsync(
                async () => (await client.GetAsync(Bucket, Key)).IsFound || up.Said.Contains("could not be sent", StringComparison.Ordinal),
                () => $"it says that nobody is there:\n{up.Said}");
        }
        var (code, idle) = await up.StopAsync();
        Assert.Equal(0, code);
        Assert.InRange(idle, TimeSpan.Zero, TimeSpan.FromSeconds(10));
        Assert.Single(up.Said.Split('\n'), static line => line.Contains("could not be sent", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Without_the_variable_nothing_of_it_is_even_loaded()
    {
        await using var up = KvProcess.Up(new Dictionary<string, string> { ["OTEL_SERVICE_NAME"] = "shop" });
        await up.UrlAsync();
        Assert.Contains("OrleansKv.Silo.dll", up.LoadedFiles, StringComparison.Ordinal);
        Assert.DoesNotContain("OpenTelemetry", up.LoadedFiles, StringComparison.Ordinal);
    }

    [Theory]
    [Trait("Part", "slow")]
    [InlineData("TRACES", false)]
    [InlineData("METRICS", false)]
    [InlineData("TRACES", true)]
    public async Task A_signal_goes_to_its_own_address_and_the_others_go_nowhere(string signal, bool areOthersTurnedOff)
    {
        await using var collector = await Collector.StartAsync();
        var own = ($"OTEL_EXPORTER_OTLP_{signal}_ENDPOINT", collector.Url + "/own");
        await using var up = KvProcess.Up(
            areOthersTurnedOff ? To(collector.Url, own, ("OTEL_METRICS_EXPORTER", "none"), ("OTEL_LOGS_EXPORTER", "none")) : To("", own));
        await using (var client = new KvClient(new KvClientOptions { Endpoints = [await up.UrlAsync()] }))
            await client.GetAsync(Bucket, Key);
        Assert.Equal(0, (await up.StopAsync()).Code);
        Assert.Equal(["/own"], collector.Paths);
        Assert.DoesNotContain("could not be sent", up.Said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_disabled_SDK_sends_nothing()
    {
        await using var collector = await Collector.StartAsync();
        await using var up = KvProcess.Up(To(collector.Url, ("OTEL_SDK_DISABLED", "true")));
        await using (var client = new KvClient(new KvClientOptions { Endpoints = [await up.UrlAsync()] }))
            await client.GetAsync(Bucket, Key);
        Assert.Equal(0, (await up.StopAsync()).Code);
        Assert.True(collector.IsEmpty);
    }

    [Fact]
    public async Task An_address_that_is_none_ends_the_start_with_a_sentence()
    {
        await using var up = KvProcess.Up(To("collector:4318"));
        Assert.Equal(2, (await up.StopAsync()).Code);
        Assert.Equal("OTEL_EXPORTER_OTLP_ENDPOINT is 'collector:4318'; it must be an address with http or https.", up.Said.Trim());
    }

    private static Dictionary<string, string> To(string url, params (string Name, string Value)[] more)
    {
        var environment = new Dictionary<string, string>
        {
            ["OTEL_EXPORTER_OTLP_ENDPOINT"] = url,
            ["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf",
            ["OTEL_BSP_SCHEDULE_DELAY"] = "100",
        };
        foreach (var (name, value) in more) environment[name] = value;
        return environment;
    }

    private static async Task<bool> IsReadyAsync(HttpClient http)
    {
        try
        {
            using var answer = await http.GetAsync("/health/ready");
            return answer.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
