using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OrleansKv.Caching.Fixtures;
using OrleansKv.Client;
using OrleansKv.Client.Api.Fakes;

namespace OrleansKv.Caching;

[Collection(CacheClusterTests.Name)]
public sealed class ConfigurationTests(CacheCluster cluster)
{
    [Fact]
    public async Task Each_cache_takes_its_own_section_before_or_after_it_is_added()
    {
        await using var services = new ServiceCollection().AddSingleton<IKvClient>(cluster.Client)
            .Configure<KvCacheOptions>(KvCacheOptions.OutputCacheName, Section("KeyPrefix=bound-"))
            .AddOrleansKvOutputCache()
            .AddOrleansKvCache(static options => options with { KeyPrefix = "code-" })
            .Configure<KvCacheOptions>(Section("Bucket=bound"))
            .BuildServiceProvider();
        await services.GetRequiredService<IDistributedCache>().SetAsync("k", [1]);
        await services.GetRequiredService<IOutputCacheStore>().SetAsync("k", [1], null, TimeSpan.FromHours(1), default);
        Assert.Single(await cluster.Client.ListKeysAsync("bound", new KvListOptions { Prefix = "code-" }).ToListAsync());
        Assert.Single(await cluster.Client.ListKeysAsync("output-cache", new KvListOptions { Prefix = "bound-" }).ToListAsync());
    }

    [Fact]
    public void A_bound_value_is_checked_at_start()
    {
        using var services = new ServiceCollection().AddOrleansKvCache().Configure<KvCacheOptions>(Section("Bucket=a/b"))
            .BuildServiceProvider();
        var failure = Assert.Throws<OptionsValidationException>(services.GetRequiredService<IStartupValidator>().Validate);
        Assert.Contains("'a/b'", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Unnamed_options_cause_a_warning_unless_a_cache_reads_them(bool isRead)
    {
        using var log = new RecordingLogger();
        var collection = new ServiceCollection().AddSingleton<IKvClient>(cluster.Client).AddSingleton<ILoggerProvider>(log)
            .AddOrleansKvOutputCache().Configure<KvCacheOptions>(Section("Bucket=pages"));
        using var services = (isRead ? collection.AddOrleansKvCache() : collection).BuildServiceProvider();
        services.GetRequiredService<IOutputCacheStore>();
        Assert.Equal(!isRead, log.Entries.Any(static entry => entry.Message.Contains("'OutputCache'", StringComparison.Ordinal)));
    }

    private static IConfiguration Section(string setting) =>
        new ConfigurationBuilder().AddCommandLine([setting, "Timeout=00:00:30", "ThrowOnFailure=true"]).Build();
}
