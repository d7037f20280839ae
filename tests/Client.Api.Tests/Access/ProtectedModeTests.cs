using System.Net;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting.Internal;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Access;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Client.Api.Hosting;

namespace OrleansKv.Client.Api.Access;

public sealed class ProtectedModeTests
{
    private const string Stranger = "192.0.2.1", Value = "/v1/buckets/b/keys/k";

    private static readonly AccessAnswer OpenNodes = new(AccessState.Off, null) { IsOpenToAnyone = true };

    [Theory]
    [InlineData(Stranger, Value, 403)]
    [InlineData("::ffff:192.0.2.1", Value, 403)]
    [InlineData("2001:db8::1", "/metrics", 403)]
    [InlineData(Stranger, "/health/live", 200)]
    [InlineData("127.0.0.2", Value, 404)]
    [InlineData("::ffff:127.0.0.2", Value, 404)]
    [InlineData("::1", Value, 404)]
    public async Task Without_keys_only_this_machine_is_served(string address, string path, int status)
    {
        await using var host = await ApiHost.StartAsync(kestrel: false);
        var (actual, body) = await GetAsync(host, address, path);
        Assert.Equal(status, actual);
        Assert.Equal(status == 403, body.Contains("Kv:Access:AdminKey") && body.Contains("Kv:Access:OpenToAnyone=true"));
    }

    [Fact]
    public async Task The_nodes_or_the_door_can_name_the_risk_and_that_opens_no_cluster_with_keys()
    {
        await using var byNodes = await ApiHost.StartAsync(kestrel: false);
        byNodes.Cluster.AccessFault = static () => new(OpenNodes);
        Assert.Equal(404, (await GetAsync(byNodes, Stranger, Value)).Status);

        await using var byDoor = await ApiHost.StartAsync(
            kestrel: false, configure: static services => services.AddSingleton(new DoorAccessSettings { OpenToAnyone = true }));
        Assert.Equal(404, (await GetAsync(byDoor, Stranger, Value)).Status);

        byDoor.Cluster.Keys = GateTests.KeyOf(new AccessGrant("b", AccessRights.Read));
        byDoor.Services.GetRequiredService<AccessAnswers>().Forget();
        Assert.Equal(401, (await GetAsync(byDoor, Stranger, Value)).Status);
    }

    [Fact]
    public async Task A_door_before_a_cluster_without_keys_does_not_start()
    {
        using var door = DoorOf(new FakeCluster(), new(NullLogger<ApplicationLifetime>.Instance));
        Assert.Equal("No.", (await Assert.ThrowsAsync<OrleansConfigurationException>(() => door.StartAsync(default))).Message);
    }

    [Theory]
    [InlineData(AccessState.Off, false, true)]
    [InlineData(AccessState.Off, true, false)]
    [InlineData(AccessState.On, false, false)]
    public async Task A_door_that_starts_before_its_cluster_can_tell_goes_by_the_later_answer(AccessState state, bool isOpen, bool stops)
    {
        var answers = new Queue<AccessAnswer?>([null, new(AccessState.Unknown, null), new(state, null) { IsOpenToAnyone = isOpen }]);
        var cluster = new FakeCluster { AccessFault = () => new(answers.Dequeue() ?? throw new TimeoutException()) };
        var lifetime = new ApplicationLifetime(NullLogger<ApplicationLifetime>.Instance);
        using var door = DoorOf(cluster, lifetime);
        await door.StartAsync(default);
        await door.ExecuteTask!.WaitAsync(Eventually.Patience);
        Assert.Equal((stops, stops), (lifetime.ApplicationStopping.IsCancellationRequested, door.Refusal is not null));
    }

    private static ProtectedDoor DoorOf(FakeCluster cluster, ApplicationLifetime lifetime) =>
        new("No.", AccessAnswersTests.AnswersOf(cluster, TimeProvider.System), lifetime, new HastyTime());

    private static async Task<(int Status, string Body)> GetAsync(ApiHost host, string address, string path)
    {
        var context = await ((TestServer)host.Services.GetRequiredService<IServer>()).SendAsync(context =>
            (context.Request.Path, context.Connection.RemoteIpAddress) = (path, IPAddress.Parse(address)));
        using var body = new StreamReader(context.Response.Body);
        return (context.Response.StatusCode, await body.ReadToEndAsync());
    }

    /// <summary>Its timers run out at once.</summary>
    private sealed class HastyTime : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, TimeSpan.Zero, Timeout.InfiniteTimeSpan);
    }
}
