using System.Diagnostics;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text;

namespace OrleansKv.Cluster;

/// <summary>Three nodes and a standalone front door. The third node and the door run under libfaketime.</summary>
public sealed class WrongClockTests : IDisposable
{
    private const int Wrong = 2, Door = 3, Keys = 12, Year = 365 * 86_400;

    private static readonly string Tool = ProcessCluster.Program("Tool", "kv");

    private readonly string _directory = Directory.CreateTempSubdirectory("kv-clock").FullName;
    private readonly int _port = TestPorts.Free(15);
    private readonly Process?[] _processes = new Process?[4];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    [Fact]
    [Trait("Part", "slow")]
    public async Task One_wrong_clock_fails_no_write_expires_nothing_and_is_named()
    {
        SetClock(3_600);
        await Task.WhenAll(Enumerable.Range(0, Door).Select(StartAsync));
        await PutAsync(Wrong, "lww", JsonContent.Create(new { conflict = "lww" }));
        await PutAsync(Wrong, "leases", JsonContent.Create(new { consistency = "linearizable" }));
        for (var i = 0; i < Keys; i++) await PutAsync(i % Door, $"leases/keys/k{i}?ttl=20m", new StringContent("held"));
        SetClock(-3_600);
        await StartAsync(Door);

        foreach (var seconds in new[] { -3_600, 3, -3, Year, -Year, 0, 3_600 })
        {
            SetClock(seconds);
            await AssertNoHarmAsync();
        }

        Assert.Contains("clock:   n2 is 60 min ahead of the cluster time", await StatusAsync(), StringComparison.Ordinal);
        Assert.Matches("""kv_clock_offset_seconds\{kv_node="n2".* (3599|3600)\b""", await _http.GetStringAsync(UrlOf(Wrong, "metrics")));
        Assert.Contains("The clock of node n2 is", await File.ReadAllTextAsync(PathOf($"{Wrong}.log")), StringComparison.Ordinal);

        Kill(Door);
        Kill(Wrong);
        SetClock(-Year);
        await StartAsync(Wrong);
        await AssertNoHarmAsync();
        Assert.Contains("clock:   n2 is 365 days behind the cluster time", await StatusAsync(), StringComparison.Ordinal);
    }

    public void Dispose()
    {
        for (var i = 0; i < _processes.Length; i++) Kill(i);
        _http.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private async Task AssertNoHarmAsync()
    {
        using var subscriber = new TcpClient("127.0.0.1", _port + 12);
        var channel = $"{Guid.NewGuid()}";
        await subscriber.GetStream().WriteAsync(Encoding.ASCII.GetBytes($"SUBSCRIBE {channel}\r\n"));
        await subscriber.GetStream().ReadExactlyAsync(new byte[1]);
        foreach (var at in Enumerable.Range(0, _processes.Length).Where(i => _processes[i] is not null))
        {
            for (var i = 0; i < Keys; i++)
            {
                var value = $"{Guid.NewGuid()}";
                await PutAsync(at, $"lww/keys/k{i}?ttl=1m", new StringContent(value));
                Assert.Equal(value, await _http.GetStringAsync(UrlOf((at + 1) % Door, $"v1/buckets/lww/keys/k{i}")));
                Assert.Equal("held", await _http.GetStringAsync(UrlOf(at, $"v1/buckets/leases/keys/k{i}")));
            }

            // The first listing needs a new activation, which Orleans schedules for collection by the machine's clock.
            Assert.Contains("k11", await _http.GetStringAsync(UrlOf(at, "v1/buckets/leases/keys")), StringComparison.Ordinal);
        }

        Assert.Equal(":1", await RedisPortTests.CallAsync(_port + 12 + Wrong, $"PUBLISH {channel} news"));
    }

    private async Task PutAsync(int at, string path, HttpContent content)
    {
        using var answer = await _http.PutAsync(UrlOf(at, $"v1/buckets/{path}"), content);
        Assert.True(answer.IsSuccessStatusCode, $"{path} at {at}: {await answer.Content.ReadAsStringAsync()}");
    }

    private Task<string> StatusAsync() => new ChildProgram("dotnet", Tool, "status", "--url", $"{UrlOf(0, "")}").SucceedAsync();

    private void SetClock(int seconds)
    {
        File.WriteAllText(PathOf("next"), FormattableString.Invariant($"{seconds:+0;-0}\n"));
        File.Move(PathOf("next"), PathOf("clock"), overwrite: true);
    }

    private Task StartAsync(int index)
    {
        string[] command = index == Door ? [ProcessCluster.Program("Client.Api", "OrleansKv.Client.Api")] :
        [
            Tool, "serve", "--name", $"n{index}", "--members", "n0,n1,n2", "--data", PathOf($"n{index}"),
            $"--Kv:Node:SiloPort={_port + 4 + index}", $"--Kv:Node:GatewayPort={_port + 8 + index}",
            $"--Kv:Redis:Port={_port + 12 + index}",
        ];
        var seeds = string.Join(',', Enumerable.Range(_port + 4, Door).Select(static port => $"127.0.0.1:{port}"));
        var program = new ChildProgram(["sh", "-c", """exec dotnet "$@" >>"$0" 2>&1""", PathOf($"{index}.log"), .. command])
        {
            Environment =
            {
                ["ASPNETCORE_URLS"] = $"{UrlOf(index, "")}",
                ["Kv__Clustering__Seeds"] = seeds,
                ["LD_PRELOAD"] = index < Wrong ? null : "/usr/$LIB/faketime/libfaketimeMT.so.1",
                ["FAKETIME_TIMESTAMP_FILE"] = PathOf("clock"),
                ["FAKETIME_NO_CACHE"] = "1",
                ["FAKETIME_DONT_FAKE_MONOTONIC"] = "1",
                ["FAKETIME_FORCE_MONOTONIC_FIX"] = "0",
            },
        };
        var process = _processes[index] = program.Start();
        return ProcessCluster.EventuallyAsync($"process {index} is ready", async () =>
        {
            if (process.HasExited) Assert.Fail(await File.ReadAllTextAsync(PathOf($"{index}.log")));
            Task ready = _http.GetStringAsync(UrlOf(index, "health/ready"));
            await Task.WhenAny(ready);
            return ready.Exception is null;
        });
    }

    private void Kill(int index)
    {
        using var process = _processes[index];
        process?.Kill();
        process?.WaitForExit();
        _processes[index] = null;
    }

    private Uri UrlOf(int index, string path) => new($"http://127.0.0.1:{_port + index}/{path}");

    private string PathOf(string name) => Path.Combine(_directory, name);
}
