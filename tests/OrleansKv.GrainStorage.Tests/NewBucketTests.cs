using System.Net;
using Microsoft.Extensions.Logging;
using Orleans.Storage;
using OrleansKv.Client;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Coordination;
using OrleansKv.GrainStorage.States;

namespace OrleansKv.GrainStorage;

/// <summary>Which bucket the storage makes, and what a linearizable one adds.</summary>
public sealed class NewBucketTests(StorageCluster cluster) : IClassFixture<StorageCluster>
{
    private readonly string _name = Guid.NewGuid().ToString("N");
    private readonly RecordingLogger _log = new();

    private IKvClient Client => cluster.Kv.Client;

    [Fact]
    public void The_storage_also_implements_the_methods_that_its_oldest_orleans_lacks() => Assert.All(
        typeof(KvGrainStorage).GetInterfaceMap(typeof(IGrainStorage)).TargetMethods,
        static method => Assert.Equal(typeof(KvGrainStorage), method.DeclaringType));

    [Fact]
    public async Task Silos_that_start_at_once_make_one_linearizable_bucket()
    {
        await Task.WhenAll(cluster.Kv.Nodes.Concat(cluster.Kv.Nodes).Select(async node =>
        {
            Assert.True(await new StateBucket(cluster.Kv.ClientOf(node), _name, _log).PrepareAsync(default));
            Assert.NotNull((await Client.PutAsync(_name, node, default)).Revision);
        }));
        Assert.Empty(_log.Entries);
    }

    [Fact]
    public async Task A_bucket_with_keys_becomes_strong_with_a_warning_and_stays_so_without_one()
    {
        await Client.PutAsync(_name, "imported", default);
        for (var i = 0; i < 2; i++) Assert.False(await new StateBucket(Client, _name, _log).PrepareAsync(default));
        Assert.Equal(Consistency.Strong, (await Client.GetBucketAsync(_name)).Consistency);
        Assert.Equal([LogLevel.Warning, LogLevel.Information], _log.Entries.Select(static entry => entry.Level));
    }

    [Theory]
    [InlineData(HttpStatusCode.BadRequest, Consistency.Strong)]
    [InlineData(HttpStatusCode.Forbidden, Consistency.Eventual)]
    public async Task An_older_cluster_gets_a_strong_bucket_and_a_missing_right_changes_nothing(HttpStatusCode status, Consistency expected)
    {
        await using var client = new KvClient(
            new() { Endpoints = [cluster.Kv.Urls["node-1"]], CreateHttpHandler = () => new Refuses(status) });
        var failure = await Record.ExceptionAsync(() => new StateBucket(client, _name, _log).PrepareAsync(default));
        Assert.Equal(expected, (await Client.GetBucketAsync(_name)).Consistency);
        if (expected == Consistency.Strong) Assert.Equal((null, LogLevel.Warning), (failure, Assert.Single(_log.Entries).Level));
        else Assert.Contains($"kv bucket {_name} consistency=linearizable", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task The_majority_makes_the_bucket_and_a_node_that_is_cut_off_makes_no_weaker_one()
    {
        await using var client = new KvClient(new KvClientOptions { Endpoints = [cluster.Kv.Urls["node-3"]], MaxRetries = 0 });
        var bucket = new StateBucket(client, _name, _log);
        // A new cluster of three needs all its nodes to begin its catalog.
        Assert.True(await new StateBucket(cluster.Kv.ClientOf("node-3"), $"{_name}-first", _log).PrepareAsync(default));
        cluster.Kv.Cut("node-3");
        try
        {
            var failure = await Assert.ThrowsAsync<KvException>(() => bucket.PrepareAsync(default));
            Assert.Contains("tries again at its next use", failure.Message, StringComparison.Ordinal);
            Assert.True(await new StateBucket(cluster.Kv.ClientOf("node-1"), _name, _log).PrepareAsync(default));
        }
        finally
        {
            cluster.Kv.Heal();
        }

        await Eventually.TrueAsync(async () => await Record.ExceptionAsync(() => bucket.PrepareAsync(default)) is null, "it is made");
        Assert.Equal(Consistency.Linearizable, (await Client.GetBucketAsync(_name)).Consistency);
    }

    [Fact]
    public async Task A_write_that_may_have_been_stored_is_not_called_inconsistent()
    {
        var (network, grain, state) = (new FaultyHandler(), GrainId.Create("inventory", _name), new GrainState<Inventory>(new()));
        var storage = cluster.OverHttp(
            options => options with { Endpoints = [options.Endpoints[0]], CreateHttpHandler = () => network, MaxRetries = 0 },
            StorageCluster.New);
        await storage.WriteStateAsync("stock", grain, state);
        network.Expect(Fault.RequestIsLate);
        network.Meanwhile.Enqueue(async () =>
        {
            await network.ReleaseAsync();
            var (other, next) = (cluster.StorageOf("node-2", StorageCluster.New), new GrainState<Inventory>());
            await other.ReadStateAsync("stock", grain, next);
            await other.WriteStateAsync("stock", grain, next);
        });
        var failure = await Assert.ThrowsAsync<KvException>(() => storage.WriteStateAsync("stock", grain, state));
        Assert.Equal(FailureOutcome.Unknown, failure.Outcome);
        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.WriteStateAsync("stock", grain, state));
    }

    [Fact]
    public async Task An_edit_by_hand_is_not_overwritten()
    {
        var (grain, state) = (GrainId.Create("inventory", _name), new GrainState<Inventory>(new()));
        var storage = cluster.StorageOf("node-1", StorageCluster.New);
        await storage.WriteStateAsync("stock", grain, state);
        await Client.UpdateAsync(StorageCluster.New, $"{cluster.ServiceId}/stock/{grain}", static _ => "{}"u8.ToArray());
        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.WriteStateAsync("stock", grain, state));
    }

    private sealed class Refuses(HttpStatusCode status) : DelegatingHandler(new SocketsHttpHandler())
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            request.Content is { } body && (await body.ReadAsStringAsync(cancellationToken)).Contains("linearizable")
                ? new HttpResponseMessage(status)
                : await base.SendAsync(request, cancellationToken);
    }
}
