using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Client;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Coordination;
using OrleansKv.Versioning;

namespace OrleansKv.AspNetCore.DataProtection;

/// <summary>Hosts of an application that keep the keys of data protection in one cluster.</summary>
public sealed class DataProtectionTests(WebCluster cluster) : IClassFixture<WebCluster>
{
    private readonly string _bucket = $"keys-{Guid.NewGuid():N}";

    [Fact]
    public async Task Hosts_that_start_at_once_lose_no_key_and_read_what_the_others_have_protected()
    {
        var hosts = Enumerable.Range(0, 6).Select(_ => Host()).ToArray();
        var texts = await Task.WhenAll(hosts.Select(static (host, i) => Task.Run(() => Protector(host).Protect($"of {i}"))));

        Assert.All(hosts, host => Assert.Equal(texts.Select(static (_, i) => $"of {i}"), texts.Select(Protector(host).Unprotect)));
        var kept = await CountAsync();
        Assert.InRange(kept, 1, hosts.Length);
        Assert.All(hosts, host => Assert.Equal(kept, host.GetRequiredService<IKeyManager>().GetAllKeys().Count));
        foreach (var host in hosts) await host.DisposeAsync();
    }

    [Fact]
    public async Task In_a_linearizable_bucket_only_an_element_that_was_read_is_deleted()
    {
        await using var client = new KvClient(cluster.Options(new KvClientOptions()));
        await client.PutBucketAsync(_bucket, await client.GetBucketAsync(_bucket) with { Consistency = Consistency.Linearizable });
        var repository = new KvXmlRepository(client, _bucket, NullLogger<KvXmlRepository>.Instance);
        repository.StoreElement(new XElement("old"), "key");
        var key = await client.ListKeysAsync(_bucket).SingleAsync();
        Assert.False(repository.DeleteElements(all =>
        {
            all.Single().DeletionOrder = 1;
            Replace();
        }));
        Assert.Equal("new", Assert.Single(repository.GetAllElements()).Name);
        Assert.True(repository.DeleteElements(static all => all.Single().DeletionOrder = 1));
        Assert.Empty(repository.GetAllElements());

        void Replace() => Task.Run(() => client.PutAsync(_bucket, key, "<new/>"u8.ToArray())).GetAwaiter().GetResult();
    }

    [Fact]
    public async Task The_bucket_becomes_strong_and_keeps_all_for_ever()
    {
        var usual = await cluster.Client.GetBucketAsync(_bucket);
        var one = new QuorumSize(QuorumKind.One, 0);
        var other = usual with { Conflict = ConflictPolicy.LastWriteWins, Ttl = TimeSpan.FromDays(1), R = one };
        await cluster.Client.PutBucketAsync(_bucket, other);
        await using (var host = Host()) Protector(host).Protect("anything");

        var properties = await cluster.Client.GetBucketAsync(_bucket);
        Assert.Equal(usual with { Consistency = Consistency.Strong }, properties);
    }

    [Fact]
    public async Task A_new_host_reads_the_keys_while_a_node_is_dead()
    {
        string text;
        await using (var first = Host()) text = Protector(first).Protect("before");
        await cluster.DoAsync("kill", "node-2");
        try
        {
            await using var second = Host();
            Assert.Equal("before", Protector(second).Unprotect(text));
            second.GetRequiredService<IKeyManager>().CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(90));
            Assert.Equal(2, await CountAsync());
        }
        finally
        {
            await cluster.DoAsync("restart", "node-2");
        }
    }

    [Fact]
    public async Task Keys_can_be_deleted()
    {
        await using var host = Host();
        var keys = Assert.IsType<XmlKeyManager>(host.GetRequiredService<IKeyManager>());
        Assert.True(keys.CanDeleteKeys);
        var now = DateTimeOffset.UtcNow;
        var (old, current) = (keys.CreateNewKey(now.AddDays(-9), now.AddDays(-1)), keys.CreateNewKey(now, now.AddDays(1)));

        Assert.True(keys.DeleteKeys(key => key.KeyId == old.KeyId));
        Assert.Equal([current.KeyId], keys.GetAllKeys().Select(static key => key.KeyId));
    }

    [Fact]
    public async Task A_key_is_kept_once_when_the_answer_to_its_write_is_lost()
    {
        var lost = 0;
        var options = new KvClientOptions { CreateHttpHandler = () => new LosesAnswer(() => Interlocked.Increment(ref lost) == 1) };
        await using var client = new KvClient(cluster.Options(options));
        var repository = new KvXmlRepository(client, _bucket, NullLogger<KvXmlRepository>.Instance);
        repository.StoreElement(new XElement("key", "of this host"), "key");

        Assert.InRange(lost, 2, int.MaxValue);
        Assert.Equal("of this host", Assert.Single(repository.GetAllElements()).Value);
    }

    [Fact]
    public async Task A_key_that_cannot_be_kept_is_an_error()
    {
        var options = new KvClientOptions { MaxRetries = 0, CreateHttpHandler = static () => new LosesAnswer(static () => true) };
        await using var client = new KvClient(cluster.Options(options));
        var repository = new KvXmlRepository(client, _bucket, NullLogger<KvXmlRepository>.Instance);
        var failure = Assert.Throws<KvException>(() => repository.StoreElement(new XElement("key"), "key"));
        Assert.Equal(KvCodes.ClusterUnavailable, failure.Code);
    }

    [Fact]
    public async Task When_the_cluster_is_away_an_application_starts_soon_and_says_so_and_has_its_keys_once_the_cluster_is_back()
    {
        var (log, isAway) = (new RecordingLogger(), true);
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Logging.AddProvider(log);
        builder.Services
            .AddOrleansKv(options => cluster.Options(options) with { CreateHttpHandler = () => new AwayHandler(() => isAway) })
            .AddDataProtection().PersistKeysToOrleansKv(_bucket);
        using var host = builder.Build();

        // A call of the client takes 15 s.
        var soon = TimeSpan.FromSeconds(10);
        await Task.Run(() => host.StartAsync()).WaitAsync(soon);
        // Not one after the other, though data protection has them wait for each other.
        var requests = Enumerable.Range(0, 8).Select(_ => Task.Run(() => Record.Exception(() => Protector(host.Services).Protect("text"))));
        Assert.All(await Task.WhenAll(requests).WaitAsync(soon), Assert.NotNull);
        var warning = Assert.Single(log.Entries, static entry => entry.Event.Id == 6201).Message;
        Assert.StartsWith("The cluster does not answer, so the keys of data protection cannot be read.", warning, StringComparison.Ordinal);

        isAway = false;
        await Eventually.TrueAsync(
            () => Task.FromResult(Record.Exception(() => Protector(host.Services).Protect("text")) is null), "the application has keys");
        Assert.Equal(1, await CountAsync());
        await host.StopAsync();
    }

    [Fact]
    public async Task An_application_can_name_the_client()
    {
        await using var client = new KvClient(cluster.Options(new KvClientOptions()));
        await using var host = new ServiceCollection().AddLogging().AddKeyedSingleton<IKvClient>("keys", client)
            .AddDataProtection().PersistKeysToOrleansKv(_bucket, client: "keys").Services.BuildServiceProvider();
        Protector(host).Protect("anything");
        Assert.Equal(1, await CountAsync());
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("k", true)]
    [InlineData("keys/of shop", false)]
    public void A_bucket_that_cannot_be_is_refused_at_the_start(string bucket, bool isGood)
    {
        var refusal = Record.Exception(() => new ServiceCollection().AddDataProtection().PersistKeysToOrleansKv(bucket));
        if (isGood) Assert.Null(refusal);
        else Assert.StartsWith($"The bucket is '{bucket}'; it must be 1 to 64 of", refusal!.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(64, true)]
    [InlineData(65, false)]
    public void A_buckets_name_has_up_to_64_characters(int length, bool isGood) =>
        A_bucket_that_cannot_be_is_refused_at_the_start(new string('k', length), isGood);

    private static IDataProtector Protector(IServiceProvider host) =>
        host.GetRequiredService<IDataProtectionProvider>().CreateProtector("tests");

    private ServiceProvider Host() =>
        cluster.Services().AddDataProtection().SetApplicationName("tests").PersistKeysToOrleansKv(_bucket).Services.BuildServiceProvider();

    private async Task<int> CountAsync()
    {
        // A node may just have died or come back: this client tries again.
        await using var patient = new KvClient(cluster.Options(new KvClientOptions()));
        return await patient.ListKeysAsync(_bucket).CountAsync();
    }

    /// <summary>Reaches nobody while a test says so.</summary>
    private sealed class AwayHandler(Func<bool> isAway) : DelegatingHandler(new SocketsHttpHandler { AllowAutoRedirect = false })
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            isAway() ? throw new HttpRequestException(HttpRequestError.ConnectionError) : base.SendAsync(request, cancellationToken);
    }
}
