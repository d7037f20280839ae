using System.Net;
using System.Net.Http.Json;
using OrleansKv.Cluster.Restarts;
using Xunit.Abstractions;

namespace OrleansKv.Cluster;

[Trait("Part", "slow")]
public sealed class SickNodeTests : IAsyncLifetime
{
    private const string Counters = "counters", Plain = "plain";

    /// <summary>So many that the sick node is the first replica of some.</summary>
    private const int Keys = 24;

    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("orleanskv-sick-");
    private readonly ITestOutputHelper _output;
    private readonly ServedNode[] _nodes;
    private readonly int[] _written = new int[2];
    private Task[] _writers = [];
    private volatile bool _isEnded;

    public SickNodeTests(ITestOutputHelper output)
    {
        var port = TestPorts.Free(ServedNode.Ports);
        _output = output;
        _nodes = [.. Enumerable.Range(0, ServedNode.Count).Select(index => new ServedNode(index, port, _data.FullName))];
    }

    private ServedNode Sick => _nodes[2];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _output.WriteLine(string.Join('\n', _nodes.SelectMany(static node => node.Log)));
        foreach (var node in _nodes) await node.DisposeAsync();
        _data.Delete(recursive: true);
    }

    [Fact]
    public async Task A_node_whose_disk_hangs_and_that_then_stutters_is_named_harms_no_write_and_gets_its_roles_back()
    {
        using var disk = new SlowDisk(SlowDisk.Compile(_data.FullName), Sick.Store);
        foreach (var (name, value) in disk.Variables) Sick.Settings[name] = value;
        await Task.WhenAll(_nodes.Select(static node => node.StartAsync()));
        await PrepareBucketsAsync();
        _writers = [WriteAsync(0, Plain), WriteAsync(1, Counters)];
        await AwaitWritesAsync();

        disk.Hang();
        await AwaitHandoverAsync("disk-writes", "disk-reads");
        disk.Heal();
        await AwaitHandbackAsync();

        using (new Stutter(Sick.ProcessId)) await AwaitHandoverAsync("stalls");
        await AwaitHandbackAsync();

        _isEnded = true;
        await Task.WhenAll(_writers);
        foreach (var key in Enumerable.Range(0, Keys))
        {
            await AssertHoldsAsync($"{Plain}/keys/{key}?r=all&sloppy=false", (_written[0] + Keys - 1 - key) / Keys);
            await AssertHoldsAsync($"{Counters}/keys/{key}", (_written[1] + Keys - 1 - key) / Keys);
        }
    }

    private async Task PrepareBucketsAsync()
    {
        await Eventually.TrueAsync(IsMadeAsync, "the bucket is made");
        foreach (var node in _nodes) await Eventually.TrueAsync(() => IsWholeAsync(node.Http), $"{node.Name} reaches all");

        async Task<bool> IsMadeAsync()
        {
            using var answer = await _nodes[0].Http.PutAsJsonAsync($"/v1/buckets/{Counters}", new { consistency = "linearizable" });
            return answer.IsSuccessStatusCode;
        }

        static async Task<bool> IsWholeAsync(HttpClient http)
        {
            using var plain = await http.GetAsync($"/v1/buckets/{Plain}/keys/none?r=all&sloppy=false");
            using var bucket = await http.GetAsync($"/v1/buckets/{Counters}");
            return plain.StatusCode == HttpStatusCode.NotFound && (await bucket.Content.ReadAsStringAsync()).Contains("linearizable");
        }
    }

    /// <summary>Raises the keys in turn, at the healthy nodes in turn. A condition makes each write need the first replica.</summary>
    private async Task WriteAsync(int writer, string bucket)
    {
        var versions = new string?[Keys];
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        for (var number = 0; !_isEnded && await pace.WaitForNextTickAsync(); Volatile.Write(ref _written[writer], ++number))
        {
            var (key, round) = (number % Keys, number / Keys);
            using var request = new HttpRequestMessage(HttpMethod.Put, $"/v1/buckets/{bucket}/keys/{key}?timeout=60s");
            request.Content = new StringContent($"{round + 1}");
            if (versions[key] is { } version) request.Headers.Add("If-Match", version);
            using var answer = await _nodes[(key + round) % 2].Http.SendAsync(request);
            Assert.True(answer.IsSuccessStatusCode, $"{bucket}/{key}: {await answer.Content.ReadAsStringAsync()}");
            versions[key] = answer.Headers.ETag!.Tag;
        }
    }

    private async Task AwaitHandoverAsync(params string[] causes)
    {
        await AwaitAsync(
            $"{Sick.Name} has handed over because of {string.Join(" or ", causes)}",
            async () => await ConditionAsync() is { HandedOver: true, Cause: { } cause } && causes.Contains(cause));
        await AwaitWritesAsync();
    }

    private async Task AwaitHandbackAsync()
    {
        await AwaitAsync($"{Sick.Name} has its roles back", async () => await ConditionAsync() is null);
        await AwaitWritesAsync();
    }

    private async Task<NodeCondition?> ConditionAsync() =>
        Array.Find(await NodeCondition.ReadAsync(_nodes[0].Http), condition => condition.Node == Sick.Name);

    private Task AwaitWritesAsync()
    {
        int[] before = [.. _written];
        return AwaitAsync("each key is written twice more", () =>
            Task.FromResult(_written.Zip(before).All(static writer => writer.First > writer.Second + (2 * Keys))));
    }

    /// <summary>Fails as soon as a write does.</summary>
    private Task AwaitAsync(string what, Func<Task<bool>> condition) => Eventually.TrueAsync(
        async () =>
        {
            foreach (var writer in _writers.Where(static writer => writer.IsFaulted)) await writer;
            return await condition();
        },
        what);

    private async Task AssertHoldsAsync(string path, int number)
    {
        using var answer = await Sick.Http.GetAsync($"/v1/buckets/{path}");
        Assert.Equal((path, HttpStatusCode.OK, $"{number}"), (path, answer.StatusCode, await answer.Content.ReadAsStringAsync()));
    }
}
