using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Storage;

namespace OrleansKv.GrainStorage;

public sealed class ConfigurationTests(StorageCluster cluster) : IClassFixture<StorageCluster>
{
    [Theory]
    [InlineData("", false)]
    [InlineData("a", true)]
    [InlineData("0123456789012345678901234567890123456789012345678901234567890123", true)]
    [InlineData("01234567890123456789012345678901234567890123456789012345678901234", false)]
    [InlineData("a/b", false)]
    public void A_bucket_has_the_bounds_of_the_store(string bucket, bool isValid) =>
        Check(new KvGrainStorageOptions { Bucket = bucket }, isValid);

    [Theory]
    [InlineData(59, false)]
    [InlineData(60, true)]
    [InlineData(3_650 * 86_400L, true)]
    [InlineData((3_650 * 86_400L) + 1, false)]
    public void A_cleared_state_is_remembered_for_a_minute_to_ten_years(long seconds, bool isValid) =>
        Check(new KvGrainStorageOptions { ClearedStateLifetime = TimeSpan.FromSeconds(seconds) }, isValid);

    [Fact]
    public async Task A_silo_that_has_no_way_to_the_store_does_not_start()
    {
        var failure = await FailureAsync(static silo => silo.AddOrleansKvGrainStorage("carts"));
        Assert.Contains("'carts' has no way to OrleansKv", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_silo_whose_storage_names_a_client_that_it_does_not_have_does_not_start()
    {
        var failure = await FailureAsync(static silo => silo.AddOrleansKvGrainStorage("carts", static options => options.Client = "shop"));
        Assert.Contains("'carts' is to use the client 'shop'", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_storage_can_name_the_client()
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleans(silo => silo.UseLocalhostClustering(serviceId: "named")
            .AddOrleansKvGrainStorageAsDefault(static options => (options.Client, options.AllowStrongBucket) = ("shop", true))
            .Services.AddKeyedSingleton("shop", cluster.Kv.Client));
        using var host = builder.Build();
        var grain = GrainId.Create("inventory", "1");
        await host.Services.GetRequiredService<IGrainStorage>().WriteStateAsync("stock", grain, new GrainState<Inventory>(new Inventory()));
        Assert.True((await cluster.Kv.Client.GetAsync("grain-state", $"named/stock/{grain}")).IsFound);
    }

    [Fact]
    public async Task A_silo_with_a_setting_that_is_out_of_its_bounds_does_not_start()
    {
        var failure = await FailureAsync(static silo => silo.AddOrleansKvGrainStorageAsDefault(static options => options.Bucket = "a b"));
        Assert.Contains("KvGrainStorageOptions.Bucket is 'a b'", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ServiceKey=shop")]
    [InlineData("ConnectionName=kv")]
    [InlineData("ConnectionString=URL")]
    public async Task Configuration_alone_adds_a_storage(string setting)
    {
        var (builder, url) = (Host.CreateEmptyApplicationBuilder(null), $"{cluster.Kv.Urls["node-1"]}");
        string[] settings = ["ProviderType=OrleansKv", "Bucket=configured", setting.Replace("URL", url, StringComparison.Ordinal)];
        builder.Configuration.AddCommandLine(
            [$"ConnectionStrings:kv={url}", .. settings.Select(static each => $"Orleans:GrainStorage:Default:{each}")]);
        builder.UseOrleans(silo => silo.UseLocalhostClustering(serviceId: "app").Services.AddKeyedSingleton("shop", cluster.Kv.Client));
        using var host = builder.Build();
        var grain = GrainId.Create("inventory", setting.Split('=')[0]);
        await host.Services.GetRequiredService<IGrainStorage>().WriteStateAsync("stock", grain, new GrainState<Inventory>(new Inventory()));
        Assert.True((await cluster.Kv.Client.GetAsync("configured", $"app/stock/{grain}")).IsFound);
    }

    [Fact]
    public async Task A_silo_does_not_start_on_a_bucket_that_has_keys_and_weaker_promises()
    {
        await cluster.Kv.Client.PutAsync("used", "imported", default);
        var failure = await FailureAsync(silo => silo
            .AddOrleansKvGrainStorageAsDefault(static options => options.Bucket = "used")
            .Services.AddSingleton(cluster.Kv.Client).AddSingleton<TimeProvider>(new ManualTime()));
        Assert.Contains("kv migrate-grain-state used", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_silo_does_not_start_on_a_strong_bucket_unless_that_is_allowed()
    {
        var failure = await FailureAsync(silo => silo.AddOrleansKvGrainStorageAsDefault()
            .Services.AddSingleton(cluster.Kv.Client).AddSingleton<TimeProvider>(new ManualTime()));
        Assert.Contains(nameof(KvGrainStorageOptions.AllowStrongBucket), failure.Message, StringComparison.Ordinal);
    }

    private static void Check(KvGrainStorageOptions options, bool isValid)
    {
        if (isValid)
            options.Validate();
        else
            Assert.Throws<OrleansConfigurationException>(options.Validate);
    }

    private static async Task<Exception> FailureAsync(Action<ISiloBuilder> configure)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleans(silo => configure(silo.UseLocalhostClustering(TestPorts.Free(), TestPorts.Free())));
        return await Assert.ThrowsAsync<OrleansConfigurationException>(async () =>
        {
            using var host = builder.Build();
            await host.StartAsync();
        });
    }
}
