using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Client;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Node.Serve;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Serve;

public sealed class SettingSlipsTests
{
    [Theory]
    [InlineData("Kv:AntiEntropy:Interval=30", "Kv:AntiEntropy:Interval is '30', which means 30 days. For 30 seconds, write 00:00:30.")]
    [InlineData("kv:handoff:removeafter=00:30", "means 30 minutes. For 30 seconds, write 00:00:30. To keep it, write 00:30:00.")]
    [InlineData("Kv:Reaping:Grace=24:00:00", "means 24 days. For 1 day, write 1.00:00:00. To keep it, write 24.00:00:00.")]
    [InlineData("Kv:Coordination:DefaultBucket:Ttl=3600", "means 3600 days. For 1 hour, write 01:00:00.")]
    [InlineData("KV_REDIS_PORT=6379", "write Kv:Redis:Port")]
    [InlineData("Redis:Port=6379", "write Kv:Redis:Port")]
    public void What_may_be_meant_gets_one_warning(string setting, string expected) =>
        Assert.Contains(expected, Assert.Single(WarningsOf(setting)));

    [Theory]
    [InlineData("Kv:Access:AdminKey", "Kv_Access_AdminKey", "KV_ACCESS_ADMINKEY", "KV_ACCESS_ADMIN_KEY", "kv.access.adminkey")]
    [InlineData("Kv:Access:AdminKey", "Kv_Access:AdminKey", "Kv__Access__AdminKey", "Kv-Access-AdminKey", "KvAccessAdminKey")]
    [InlineData("Kv:Access:AdminKey", "Access:AdminKey", "ACCESS_ADMIN_KEY", "Kw:Access:AdminKey", "KeyValue:Access:AdminKey")]
    [InlineData("Kv:Access:AdminKey", "ORLEANSKV_ACCESS_ADMINKEY", "Logging:Kv:Access:AdminKey", "KV_ACESS_ADMNKEY", " Kv:Access:AdminKey")]
    [InlineData("Kv:Access:AdminKeyFile", "Kv_Access_AdminKeyFile", "KV_ACCESS_ADMIN_KEY_FILE")]
    [InlineData("Kv:Access:MonitorKey", "KV_ACCESS_MONITOR_KEY")]
    [InlineData("Kv:Access:OpenToAnyone", "KV_ACCESS_OPEN_TO_ANYONE")]
    [InlineData("Kv:Tls:Certificate", "Kw:Tls:Certificate", "Vk:Tls:Certificate", "Tls:Certificate", "KV_TLS_CERTIFICATE")]
    [InlineData("Kv:Redis:Tls", "Kv_Redis_Tls", "KV_REDIS_TLS")]
    [InlineData("Kv:ClusterId", "OrleansKv:ClusterId", "KV_CLUSTER_ID")]
    [InlineData("Kv:Api:Meters", "KV_API_METERS_0")]
    [InlineData("Kv:Section:Name", "Kv_Stor_Directory", "KV_ACCESS_ADMIN_TOKEN")]
    public void A_near_miss_is_refused_also_when_empty_or_beside_the_right_name(string meant, params string[] slips)
    {
        foreach (var slip in slips)
        {
            string[][] cases = [[$"{slip}=s3cret"], [$"{slip}="], [$"{slip}=s3cret", $"{meant}=true"]];
            foreach (var refusal in cases.Select(static each => Assert.Throws<ArgumentException>(() => WarningsOf(each)).Message))
            {
                Assert.StartsWith(slip, refusal, StringComparison.Ordinal);
                Assert.Contains($"write {meant}, which is {meant.Replace(":", "__")}", refusal);
                Assert.DoesNotContain("s3cret", refusal);
            }
        }
    }

    [Theory]
    [InlineData("""{"Kv": {"Access": {"AdminKey": null}}}""", "Kv:Access:AdminKey is null")]
    [InlineData("""{"Kv": {"Access": {"AdminKeyFile": {}}}}""", "Kv:Access:AdminKeyFile is null")]
    [InlineData("""{"Kv": {"Access": {"AdminKey": ["s3cret"]}}}""", "Kv:Access:AdminKey must be one text")]
    [InlineData("""{"Kv": {"Access": {"AdminKey": {"s3cret": 1}}}}""", "Kv:Access:AdminKey must be one text")]
    [InlineData("""{"Kv": {"Access": "s3cret"}}""", "Kv:Access is a section")]
    [InlineData("""{"Kv": {"Versioning": {"ContextSecret": ""}}}""", "Kv:Versioning:ContextSecret is empty")]
    [InlineData("""{"Kv": {"Tls": true}}""", "Kv:Tls is a section")]
    [InlineData("""{"Kv": {}, "Access": {"AdminKey": null}}""", "write Kv:Access:AdminKey")]
    [InlineData("""{"AdminKey": "s3cret"}""", "write Kv:Access:AdminKey")]
    [InlineData("""{"OrleansKv": {"AdminKey": "s3cret"}}""", "write Kv:Access:AdminKey")]
    [InlineData("""{"KV_ADMIN_KEY": "s3cret"}""", "write Kv:Access:AdminKey")]
    public void A_setting_of_the_wrong_shape_or_in_the_wrong_place_is_refused(string json, string expected)
    {
        var configuration = new ConfigurationBuilder().AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(json))).Build();
        var refusal = Assert.Throws<ArgumentException>(() => SettingSlips.Check<ServeSettings>(configuration, TextWriter.Null));
        Assert.Contains(expected, refusal.Message);
        Assert.DoesNotContain("s3cret", refusal.Message);
    }

    [Theory]
    [InlineData("Kv:Reaping:Grace=23:59:59", "Kv:Changes:Retention=30.00:00:00", "Kv:Gossip:Interval=00:00:00.250")]
    [InlineData("Kv:Handoff:DropDelay=0", "Kv:Gossip:FanOut=3", "Kv:Reaping:Grace=1.12:00")]
    [InlineData("KV_REDIS_PORT=tcp://127.0.0.1:1", "KV_NODE_SILO_PORT=tcp://127.0.0.1:1", "KV_SERVICE_HOST=a", "KV_SERVICE_PORT=1")]
    [InlineData("KV_REDIS_PORT_6379_TCP_PORT=6379", "KV_NODE_SERVICE_PORT_GATEWAY=1", "KV_ACCESS_ADMIN_SERVICE_HOST=a")]
    [InlineData("KV_URL=a", "KV_KEY=a", "KV_CA=a", "KV_SILO=a", "KV_TEST_KEYS=1", "KV_TO_KEY=a", "KV_POSTGRES=a", "KV_CLIENT_API=a")]
    [InlineData("KV_MEMBERS=a", "Kv:Members=a", "KV_REDIS_PORT=1", "Kv:Redis:Port=1", "KV_PORT=1")]
    [InlineData("NODE_NAME=a", "K8S_NODE_NAME=a", "REDIS_PORT=1", "REDIS_TLS=1", "TLS_KEY=a", "CLUSTER_ID=a", "KV_CLUSTER_IP=a")]
    [InlineData("ADMIN_KEY=a", "AWS_ACCESS_KEY_ID=a", "ACCESS_KEY=a", "KV_ACCESS_KEY=a", "KV_REST_API_TOKEN=a", "AZURE_KV_CLUSTER_ID=a")]
    [InlineData("Orleans:ClusterId=a", "Orleans:Clustering:ConnectionString=a", "Shop:Store:Directory=a", "ConnectionStrings:kv=a")]
    [InlineData("ASPNETCORE_Kv:Access:AdminKey=a", "services:kv:http:0=a", "Logging:LogLevel:OrleansKv.Access=Debug")]
    [InlineData("KV_ADMIN_KEY=a", "Kv:Access:AdminKey=", "Kv:Access:AdminKeyFile=a")]
    public void Clear_settings_and_the_variables_of_others_pass_in_silence(params string[] settings) => Assert.Empty(WarningsOf(settings));

    [Theory]
    [InlineData("serve --name a --members a")]
    [InlineData("up")]
    [InlineData("cluster up")]
    public async Task A_command_with_a_near_miss_in_its_environment_creates_nothing(string command)
    {
        using var data = new DataDirectory();
        var program = new ChildProgram(["dotnet", Path.Combine(AppContext.BaseDirectory, "kv.dll"), .. command.Split(' ')])
        {
            Directory = data.Info.FullName,
            Timeout = Eventually.Patience,
            Environment = { ["Kv_Access_AdminKey"] = "s3cret" },
        };
        var (code, _, error) = await program.RunAsync();
        Assert.Equal(2, code);
        Assert.Contains("Kv_Access_AdminKey is not a setting", error);
        Assert.Empty(data.Info.GetFileSystemInfos());
    }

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
        SettingSlips.Check<ServeSettings>(Read(settings), warnings);
        return warnings.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}
