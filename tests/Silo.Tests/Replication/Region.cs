using System.Text.Json;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Up;
using OrleansKv.Hosting;
using OrleansKv.Node.Stores;
using OrleansKv.Replication;
using OrleansKv.Silo.Data;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Replication;

/// <summary>A cluster in this process that reaps within seconds, driven by commands.</summary>
internal sealed class Region(UpApplication up) : IAsyncDisposable
{
    private readonly DataDirectory _files = new();

    public UpApplication Up => up;

    public string Url => up.Url;

    public string Port => $"{new Uri(Url).Port}";

    public static async Task<Region> StartAsync(
        int nodes = 1, int ranges = 8, StoreSettings? store = null, bool hasKeys = false, int port = 0, ReplicationOptions? links = null,
        TimeSpan? grace = null)
    {
        var second = TimeSpan.FromSeconds(1);
        var settings = new UpSettings(nodes, port, store ?? StoreSettings.Memory) { HasKeys = hasKeys, Configure = Configure };
        return new Region(await UpApplication.StartAsync(settings, CancellationToken.None));

        KvNodeOptions Configure(KvNodeOptions node) => node with
        {
            Ring = node.Ring with { KeyRanges = ranges },
            Handoff = node.Handoff with { MaxAge = second },
            Reaping = node.Reaping with { Grace = grace ?? (2 * second), ConfirmedFor = second, Interval = second / 2 },
            Replication = links ?? node.Replication,
        };
    }

    public string FileWith(string text)
    {
        var path = Path.Combine(_files.Info.FullName, Path.GetRandomFileName());
        File.WriteAllText(path, text);
        return path;
    }

    public Task<CommandRun.Result> TryAsync(string line) =>
        CommandRun.RunAsync(Url, [], false, (up.Key is null ? line : $"{line} --key-file {FileWith(up.Key)}").Split(' '));

    /// <summary>Runs commands that must succeed, and returns the output of the last.</summary>
    public async Task<string> RunAsync(params string[] lines)
    {
        var output = "";
        foreach (var line in lines)
        {
            var result = await TryAsync(line);
            Assert.True(result.Code == 0, $"{line}: {result.Code} {result.Error}");
            output = result.Text.Trim();
        }

        return output;
    }

    public async Task RefusesAsync(string line, string reason)
    {
        var result = await TryAsync(line);
        Assert.True(result.Code != 0 && result.Error.Contains(reason, StringComparison.Ordinal), $"{line}: {result.Code} {result.Error}");
    }

    public Task<string[]> GetAsync(params string[] keys) => Task.WhenAll(keys.Select(key => RunAsync($"get {key}")));

    public async Task DiffersAsync(string link, string how)
    {
        var result = await TryAsync($"replicate verify {link}");
        Assert.True(result.Code == 1 && result.Text.Contains(how, StringComparison.Ordinal), $"{result.Code} {result.Text} {result.Error}");
    }

    public Task<string> LinkAsync(string name, Region to, string buckets) => RunAsync(
        $"replicate add {name} --to {to.Url} --buckets {buckets}{(to.Up.Key is { } key ? $" --to-key-file {FileWith(key)}" : "")}");

    public Task CatchUpAsync(string link) => RunAsync($"replicate wait {link} --timeout 60s");

    public async Task<LinkBucketView> StateAsync(string bucket) =>
        JsonSerializer.Deserialize<ReplicationView>(await RunAsync("replicate list --json"), JsonSerializerOptions.Web)!
            .Links.SelectMany(static link => link.Buckets).Single(each => each.Bucket == bucket);

    public Task AwaitAsync(string bucket, string state) =>
        Eventually.TrueAsync(async () => (await StateAsync(bucket)).State == state, $"{bucket} is {state}");

    public async Task<long> RevisionAsync(string bucket, string key) =>
        JsonElement.Parse(await RunAsync($"get {bucket} {key} --json")).GetProperty("revision").GetInt64();

    /// <summary>Whether a replica has a value or a tombstone.</summary>
    public async Task<bool> HoldsAsync(string bucket, string key)
    {
        using var http = new Door(new Uri(Url), Key: up.Key).Connect();
        var answer = await http.GetStringAsync($"v1/cluster/locate/{bucket}/{key}");
        return answer.Contains("\"deleted\"", StringComparison.Ordinal) || answer.Contains("\"present\"", StringComparison.Ordinal);
    }

    public async ValueTask DisposeAsync()
    {
        await up.DisposeAsync();
        _files.Dispose();
    }
}

/// <summary>A small open cluster, and a larger one with access keys and more key ranges.</summary>
public sealed class TwoRegions : IAsyncLifetime
{
    internal Region Small { get; private set; } = null!;

    internal Region Large { get; private set; } = null!;

    public async Task InitializeAsync() => (Small, Large) = (await Region.StartAsync(), await Region.StartAsync(3, 16, hasKeys: true));

    public async Task DisposeAsync()
    {
        await Small.DisposeAsync();
        await Large.DisposeAsync();
    }
}
