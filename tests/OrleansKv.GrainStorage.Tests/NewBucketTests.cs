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
    public async Task A_bucket_with_keys_is_refused_until_it_is_made_strong_and_that_is_allowed()
    {
        await Client.PutAsync(_name, "imported", default);
        var bucket = new StateBucket(Client, _name, _log);
        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => bucket.PrepareAsync(default));
        Assert.Contains($"kv bucket {_name} consistency=strong", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(Consistency.Eventual, (await Client.GetBucketAsync(_name)).Consistency);
        await Client.UpdateBucketAsync(_name, static found => found with { Consistency = Consistency.Strong });
        refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => bucket.PrepareAsync(default));
        Assert.Contains(nameof(KvGrainStorageOptions.AllowStrongBucket), refusal.Message, StringComparison.Ordinal);
        Assert.False(await new StateBucket(Client, _name, _log, allowsStrong: true).PrepareAsync(default));
        Assert.Equal(LogLevel.Information, Assert.Single(_log.Entries).Level);
    }

    [Theory]
    [InlineData(HttpStatusCode.BadRequest, "consistency=strong")]
    [InlineData(HttpStatusCode.Forbidden, "consistency=linearizable")]
    public async Task An_older_cluster_or_a_missing_right_changes_nothing(HttpStatusCode status, string advice)
    {
        await using var client = new KvClient(
            new() { Endpoints = [cluster.Kv.Urls["node-1"]], CreateHttpHandler = () => new Refuses(status) });
        var failure = await Record.ExceptionAsync(() => new StateBucket(client, _name, _log).PrepareAsync(default));
        Assert.Equal(Consistency.Eventual, (await Client.GetBucketAsync(_name)).Consistency);
        Assert.Contains($"kv bucket {_name} {advice}", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_state_that_would_not_survive_a_read_is_refused_and_computed_properties_are_fine()
    {
        var (grain, storage) = (GrainId.Create("inventory", _name), cluster.StorageOf("node-1", StorageCluster.New));
        await RefusesAsync(new Lossy().Count(), nameof(Lossy.Counted));
        await RefusesAsync(new Lossy { IsOn = false }, nameof(Lossy.IsOn));
        await RefusesAsync(new Doubling(), nameof(Doubling.Items));
        Assert.False((await Client.GetAsync(StorageCluster.New, $"{cluster.ServiceId}/stock/{grain}")).IsFound);
        await storage.WriteStateAsync("stock", grain, new GrainState<Lossy>(new() { Items = { 1 }, Bag = { 1, 2, 3 } }));

        async Task RefusesAsync<T>(T state, string member)
        {
            var refusal = await Assert.ThrowsAsync<InvalidOperationException>(
                () => storage.WriteStateAsync("stock", grain, new GrainState<T>(state)));
            Assert.Contains($"'{member}'", refusal.Message, StringComparison.Ordinal);
        }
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
