using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Reflection;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Metadata;
using OrleansKv.Access;
using OrleansKv.Coordination;
using OrleansKv.Hosting;
using OrleansKv.Infra;
using OrleansKv.Redis;
using OrleansKv.Seeds;
using OrleansKv.Silo.Seeds;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Security;

/// <summary>A real node with an access key, and a caller who has none.</summary>
public sealed partial class EveryPortTests : IAsyncLifetime
{
    private readonly DataDirectory _data = new();
    private readonly int _first = TestPorts.Free(4);
    private readonly SemaphoreSlim _cutOff = new(0);
    private Process _node = null!;
    private HttpClient _http = null!;

    private int RedisPort => _first + 1;

    private int GatewayPort => _first + 2;

    private int SiloPort => _first + 3;

    public async Task InitializeAsync()
    {
        _http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://127.0.0.1:{_first}") };
        _node = new ChildProgram(
            "dotnet", typeof(KvCommandLine).Assembly.Location, "serve", "--name", "a", "--members", "a", "--data", _data.Info.FullName,
            "--seeds", $"127.0.0.1:{SiloPort}", $"--urls={_http.BaseAddress}", $"--Kv:Redis:Port={RedisPort}",
            $"--Kv:Node:GatewayPort={GatewayPort}", $"--Kv:Node:SiloPort={SiloPort}", $"--Kv:Access:AdminKey={new string('k', 32)}")
            .Start(pipeError: false);
        _node.BeginOutputReadLine();
        await Eventually.TrueAsync(
            async () => await Record.ExceptionAsync(() => _http.GetStringAsync("/health/writable")) is null, "the node serves");
    }

    public async Task DisposeAsync()
    {
        _node.Kill();
        await _node.WaitForExitAsync();
        _node.Dispose();
        _http.Dispose();
        _data.Dispose();
    }

    [Fact]
    public async Task Every_port_of_the_manual_refuses_a_caller_without_a_key()
    {
        var tries = new Dictionary<string, Func<Task>>
        {
            ["HTTP"] = TryRoutesAsync,
            ["Redis"] = TryCommandsAsync,
            ["gateway"] = TryGrainsAsync,
            ["silo"] = TryToJoinAsync,
        };
        var rows = PortRow().Matches(RepositoryFiles.Read("docs/operate/security.md"));
        Assert.Equal(tries.Keys, rows.Select(static row => row.Groups[1].Value));
        foreach (var tryPort in tries.Values) await tryPort();
    }

    [GeneratedRegex(@"^\| \[?(\w+)[^|]*\| (?:\d+|off) \| loopback only \|", RegexOptions.Multiline)]
    private static partial Regex PortRow();

    [GeneratedRegex(@"^\| `([A-Z]+) (/[^`]*)` \| ([^|]+) \|", RegexOptions.Multiline)]
    private static partial Regex RouteRow();

    /// <summary>Another test compares that table with the routes that there are.</summary>
    private async Task TryRoutesAsync()
    {
        var rows = RouteRow().Matches(RepositoryFiles.Read("docs/reference/permissions.md"))
            .ToLookup(static row => row.Groups[3].Value.StartsWith("nothing", StringComparison.Ordinal));
        Assert.All(rows[true], static row => Assert.Matches("^GET /(health|openapi)/", $"{row.Groups[1]} {row.Groups[2]}"));
        Assert.NotEmpty(rows[false]);
        foreach (var row in rows[false])
        {
            var path = row.Groups[2].Value.Replace("{", "", StringComparison.Ordinal).Replace("}", "", StringComparison.Ordinal);
            using var answer = await _http.SendAsync(new HttpRequestMessage(HttpMethod.Parse(row.Groups[1].Value), path));
            Assert.Equal((row.Value, HttpStatusCode.Unauthorized), (row.Value, answer.StatusCode));
        }
    }

    private async Task TryCommandsAsync()
    {
        using var client = await RespClient.ConnectAsync(RedisPort);
        string[] commands = ["PING", "GET k", "SET k v", "KEYS *", "INFO", "SUBSCRIBE c", "EVAL return 0", "CONFIG GET *", "FLUSHALL"];
        foreach (var command in commands) Assert.StartsWith("-NOAUTH", await client.RunAsync(command));
    }

    private async Task TryGrainsAsync()
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleansClient(client => client.UseKvSeeds($"127.0.0.1:{SiloPort}")
            .Configure<ClusterOptions>(static cluster => cluster.ClusterId = cluster.ServiceId = "orleanskv")
            .Configure<ClientMessagingOptions>(static messaging => messaging.ResponseTimeout = Eventually.Patience)
            .AddClusterConnectionLostHandler((_, _) => _cutOff.Release()));
        using var host = builder.Build();
        await host.StartAsync();
        var (grains, types) = (host.Services.GetRequiredService<IGrainFactory>(), host.Services.GetRequiredService<GrainTypeResolver>());
        var interfaces =
            from grain in typeof(RingGrain).Assembly.GetTypes()
            where !grain.IsAbstract && grain.IsAssignableTo(typeof(Grain))
            from type in grain.GetInterfaces()
            where type.Assembly == typeof(IAccessGrain).Assembly && type.IsAssignableTo(typeof(IGrain))
            select (Grain: grain, Type: type);
        Assert.NotEmpty(interfaces);
        foreach (var (grain, type) in interfaces)
        {
            var alias = GrainInterfaceType.Create(type.GetCustomAttribute<AliasAttribute>()!.Alias);
            if (grain.IsAssignableTo(typeof(IOpenToClients)))
            {
                var reference = grains.GetGrain(GrainId.Create(types.GetGrainType(grain), GrainIdKeyExtensions.CreateIntegerKey(0)), alias);
                foreach (var method in type.GetMethods().Where(static each => !NeedsNothing(each)))
                    await Assert.ThrowsAsync<AccessRefusedException>(() => CallAsync(reference, method));
            }
            else
            {
                var call = CallAsync(grains.GetGrain(GrainId.Create(types.GetGrainType(grain), "a"), alias), type.GetMethods()[0]);
                Assert.True(await _cutOff.WaitAsync(Eventually.Patience), $"A call of {type.Name} did not cut the client off.");
                Assert.False(call.IsCompletedSuccessfully && !IsOneWay(type.GetMethods()[0]), $"{type.Name} has answered.");
                await Eventually.TrueAsync(
                    async () => await Record.ExceptionAsync(async () => await grains.GetGrain<IAccessGrain>(0).CheckAsync(null)) is null,
                    "the client is connected again");
            }
        }

        await host.StopAsync();
    }

    private static bool NeedsNothing(MethodInfo method) => method.GetCustomAttribute<AllowClientsAttribute>()?.Need == AccessNeed.Nothing;

    private static bool IsOneWay(MethodInfo method) => method.GetCustomAttribute<Orleans.Concurrency.OneWayAttribute>() is not null;

    private static Task CallAsync(IAddressable grain, MethodInfo method)
    {
        var types = method.GetParameters().Select(static parameter => parameter.ParameterType);
        var answer = method.Invoke(grain, [.. types.Select(static type => type.IsValueType ? Activator.CreateInstance(type) : null)])!;
        return answer as Task ?? (Task)answer.GetType().GetMethod(nameof(ValueTask.AsTask))!.Invoke(answer, null)!;
    }

    private async Task TryToJoinAsync()
    {
        await using var services = new ServiceCollection().BuildServiceProvider();
        var silo = new IPEndPoint(IPAddress.Loopback, SiloPort);
        var joining = new AddressMessage(new ClusterIdentity("orleanskv"), AddressBookTests.At("b", RedisPort));
        var reply = await new AddressWire(services, static _ => { }).AskAsync(silo, joining, CancellationToken.None);
        Assert.Contains("offers no proof", reply.Refusal);
        Assert.Empty(reply.Addresses);

        // Orleans would send its own greeting at once, and then wait for the rest of this one.
        using var caller = new TcpClient();
        await caller.ConnectAsync(silo);
        await caller.GetStream().WriteAsync(new byte[] { 100, 0, 0, 0 });
        Assert.Equal(0, await caller.GetStream().ReadAsync(new byte[1]).AsTask().WaitAsync(Eventually.Patience));
    }
}
