using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net.Http.Json;
using System.Text.RegularExpressions;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Replication;

/// <summary>Two clusters of processes, of three and of four nodes, with 80 ms between them.</summary>
[Trait("Part", "slow")]
public sealed class TwoRegionTests(ITestOutputHelper output) : IAsyncLifetime
{
    private readonly ProcessCluster[] _regions = [new() { Size = 3 }, new() { Size = 4 }];
    private readonly List<DistantDoor> _doors = [];
    private readonly ConcurrentDictionary<ProcessCluster, Queue<string>> _kept = [];
    private int _rounds;

    public async Task InitializeAsync()
    {
        foreach (var region in _regions) await region.InitializeAsync();
    }

    public async Task DisposeAsync()
    {
        foreach (var door in _doors) door.Dispose();
        await Task.WhenAll(_regions.Select(static region => region.DisposeAsync()));
    }

    [Fact]
    public async Task Clusters_that_are_cut_apart_for_two_minutes_serve_on_become_equal_and_go_quiet()
    {
        await RunAsync(_regions[0], "bucket visits conflict=merge type=counter");
        foreach (var (source, target) in _regions.Zip(_regions.Reverse()))
        {
            _doors.AddRange(Enumerable.Range(1, 2).Select(node => new DistantDoor(target.UrlOf(node), TimeSpan.FromMilliseconds(80))));
            await RunAsync(source, $"replicate add far --to {_doors[^2].Url},{_doors[^1].Url} --buckets orders,visits");
        }

        await LoadAsync(TimeSpan.FromSeconds(10));
        output.WriteLine($"Lag under load: {await LagAsync(_regions[0]):0.00} s.");
        _doors.ForEach(static door => door.IsCut = true);
        await LoadAsync(TimeSpan.FromMinutes(2));
        foreach (var region in _regions) Assert.InRange(await LagAsync(region), 110, 200);
        _doors.ForEach(static door => door.IsCut = false);
        var healed = Stopwatch.StartNew();
        await LoadAsync(TimeSpan.FromSeconds(3));
        await Task.WhenAll(_regions.Select(static region => RunAsync(region, "replicate wait far --timeout 2m")));
        output.WriteLine($"Caught up {healed.Elapsed.TotalSeconds:0.0} s after the cut, with {_rounds} increments and as many puts.");
        Assert.True(await HaveAllAsync());
        Assert.Equal(await LinesAsync(_regions[0], "export orders"), await LinesAsync(_regions[1], "export orders"));
        await ProcessCluster.EventuallyAsync("no byte crosses for ten seconds", async () =>
        {
            var before = _doors.Sum(static door => door.Bytes);
            await Task.Delay(TimeSpan.FromSeconds(10));
            return before == _doors.Sum(static door => door.Bytes);
        });

        foreach (var (i, region) in _regions.Index()) await region.DoAsync("kill", $"node-{i + 1}");
        await LoadAsync(TimeSpan.FromSeconds(5));
        await ProcessCluster.EventuallyAsync("the links work with a node down on each side", HaveAllAsync);
    }

    private static Task<string> RunAsync(ProcessCluster region, string line) =>
        new ChildProgram(["dotnet", ProcessCluster.Program("Tool", "kv"), .. line.Split(' '), "--url", $"{region.UrlOf(3)}"])
            .SucceedAsync();

    private static async Task<string[]> LinesAsync(ProcessCluster region, string line) =>
        [.. (await RunAsync(region, line)).Split('\n', StringSplitOptions.RemoveEmptyEntries).Order()];

    private static async Task<double> LagAsync(ProcessCluster region)
    {
        using var http = new HttpClient { BaseAddress = region.UrlOf(3) };
        var line = Regex.Match(await http.GetStringAsync("/metrics"), @"\nkv_replication_lag_seconds\S* (\S+)");
        return double.Parse(line.Groups[1].Value, CultureInfo.InvariantCulture);
    }

    private async Task<bool> HaveAllAsync()
    {
        foreach (var region in _regions)
        {
            if ((await RunAsync(region, "get visits home")).Trim() != $"{_rounds}") return false;
            if (!(await LinesAsync(region, "ls orders")).SequenceEqual(_kept.Values.SelectMany(static keys => keys).Order())) return false;
        }

        return true;
    }

    /// <summary>Clients do not retry, so any error fails the test. Each deletes some keys, also of the time before the cut.</summary>
    private Task LoadAsync(TimeSpan time) => Task.WhenAll(_regions.Select(async region =>
    {
        using var http = new HttpClient { BaseAddress = new Uri(region.UrlOf(3), "/v1/buckets/") };
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        var own = _kept.GetOrAdd(region, static _ => new());
        for (var watch = Stopwatch.StartNew(); watch.Elapsed < time; await pace.WaitForNextTickAsync())
        {
            var round = Interlocked.Increment(ref _rounds);
            await SucceedAsync(http.PostAsJsonAsync("visits/keys/home", new { increment = 1 }));
            await SucceedAsync(http.PutAsJsonAsync($"orders/keys/{round}", round));
            own.Enqueue($"{round}");
            if (round % 3 == 0) await SucceedAsync(http.DeleteAsync($"orders/keys/{own.Dequeue()}"));
        }
    }));

    private static async Task SucceedAsync(Task<HttpResponseMessage> request)
    {
        using var response = await request;
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
    }
}
