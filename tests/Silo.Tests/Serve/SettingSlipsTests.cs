using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Client;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Client.Api.Hosting;

namespace OrleansKv.Silo.Serve;

public sealed class SettingSlipsTests
{
    [Theory]
    [InlineData("Kv:AntiEntropy:Interval=30", "Kv:AntiEntropy:Interval is '30', which means 30 days. For 30 seconds, write 00:00:30.")]
    [InlineData("kv:handoff:removeafter=00:30", "means 30 minutes. For 30 seconds, write 00:00:30. To keep it, write 00:30:00.")]
    [InlineData("Kv:Reaping:Grace=24:00:00", "means 24 days. For 1 day, write 1.00:00:00. To keep it, write 24.00:00:00.")]
    [InlineData("Kv:Coordination:DefaultBucket:Ttl=3600", "means 3600 days. For 1 hour, write 01:00:00.")]
    [InlineData("KV_ACCESS_ADMINKEY=s3cret", "KV_ACCESS_ADMINKEY has no effect. If it is meant for OrleansKv, write Kv:Access:AdminKey")]
    [InlineData("KV_ACCESS_ADMINKEY=s3cret", "or Kv__Access__AdminKey")]
    [InlineData("Kv_Access:AdminKey=s3cret", "has no effect")]
    [InlineData("Access:AdminKey=s3cret", "has no effect")]
    [InlineData("Kw:Tls:Certificate=a", "has no effect")]
    [InlineData("OrleansKv:ClusterId=a", "has no effect")]
    [InlineData("Kv:Access:AdminKey=", "is empty")]
    public void A_slip_gets_one_warning_without_secrets(string setting, string expected)
    {
        var warning = Assert.Single(WarningsOf(setting));
        Assert.Contains(expected, warning);
        Assert.DoesNotContain("s3cret", warning);
    }

    [Theory]
    [InlineData("Kv:Reaping:Grace=23:59:59", "Kv:Changes:Retention=30.00:00:00", "Kv:Gossip:Interval=00:00:00.250")]
    [InlineData("Kv:Handoff:DropDelay=0", "Kv:Gossip:FanOut=3", "Kv:Reaping:Grace=1.12:00")]
    [InlineData("KV_REDIS_PORT=tcp://127.0.0.1:1", "NODE_NAME=a", "KV_URL=a", "Orleans:ClusterId=a")]
    [InlineData("KV_NODE_NAME=a", "Kv:Node:Name=a", "Kv:Access:AdminKey=", "Kv:Access:AdminKeyFile=a")]
    public void Clear_settings_get_none(params string[] settings) => Assert.Empty(WarningsOf(settings));

    [Fact]
    public async Task A_front_door_explains_a_duration_that_it_refuses()
    {
        using var error = new StringWriter();
        Assert.Equal(2, await FrontDoorApplication.RunAsync(["--Kv:Failover:CallTimeout=10"], TextWriter.Null, error));
        Assert.Contains("which means 10 days", error.ToString());
    }

    [Theory]
    [InlineData("Store:Timeout=00:30", 1)]
    [InlineData("Store:ConnectionString=timeout=00:30;MaxRetries=3", 1)]
    [InlineData("Store:ConnectionString=Timeout=00:30:00;MaxRetries=3", 0)]
    [InlineData("Other:Timeout=00:30", 0)]
    public async Task The_client_warns_of_its_own_durations(string setting, int warnings)
    {
        using var log = new RecordingLogger();
        var configuration = Read("Store:Endpoints=http://127.0.0.1:1", setting);
        await using var services = new ServiceCollection().AddSingleton(configuration).AddLogging(logs => logs.AddProvider(log))
            .AddOrleansKvHttp().Configure<KvClientOptions>(configuration.GetSection("Store")).BuildServiceProvider();
        services.GetRequiredService<IKvClient>();
        Assert.Equal(warnings, log.Entries.Count(static entry => $"{entry}".Contains("which means", StringComparison.Ordinal)));
    }

    private static IConfiguration Read(params string[] settings) => new ConfigurationBuilder().AddCommandLine(settings).Build();

    private static string[] WarningsOf(params string[] settings)
    {
        using var warnings = new StringWriter();
        SettingSlips.Warn<ServeSettings>(Read(settings), warnings);
        return warnings.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}
