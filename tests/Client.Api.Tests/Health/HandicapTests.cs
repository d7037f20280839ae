using System.Net;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Membership;

namespace OrleansKv.Client.Api.Health;

public sealed class HandicapTests
{
    private static readonly NodeHealth Drained =
        new(IsWritable: true, HasMajority: true, IsFull: false) { Handicap = "This node is drained.", HasFitterPeer = true };

    [Theory]
    [InlineData("writable")]
    [InlineData("majority")]
    public async Task A_node_turns_load_balancers_away_only_while_it_reaches_a_fitter_one(string check)
    {
        await using var host = await ApiHost.StartAsync(kestrel: false, silo: new OwnSilo());
        host.Cluster.Health = static () => Drained;
        var refused = await host.Client.GetAsync($"/health/{check}");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, refused.StatusCode);
        Assert.Contains("This node is drained.", await refused.Content.ReadAsStringAsync());
        foreach (var other in new[] { "ready", "live" })
            Assert.Equal("""{"status":"ok"}""", await host.Client.GetStringAsync($"/health/{other}"));

        host.Cluster.Health = static () => Drained with { HasFitterPeer = false };
        Assert.Equal("""{"status":"degraded","reason":"This node is drained."}""", await host.Client.GetStringAsync($"/health/{check}"));
    }

    [Theory]
    [InlineData("writable")]
    [InlineData("majority")]
    public async Task A_standalone_front_door_passes_whichever_gateways_it_asks(string check)
    {
        var gateway = new FakeCluster { Health = static () => Drained };
        await using var host = await ApiHost.StartAsync(kestrel: false, getGrain: (_, _) => gateway, hasGateways: true);
        Assert.Equal("""{"status":"ok"}""", await host.Client.GetStringAsync($"/health/{check}"));
    }

    [Fact]
    public async Task Each_check_tells_its_own_trouble()
    {
        await using var host = await ApiHost.StartAsync(kestrel: false);
        host.Cluster.Health = static () => new(true, false, false) { WriteTrouble = "Some ranges.", MajorityTrouble = "No votes." };
        Assert.Equal("""{"status":"degraded","reason":"Some ranges."}""", await host.Client.GetStringAsync("/health/writable"));
        var refused = await host.Client.GetAsync("/health/majority");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, refused.StatusCode);
        Assert.Contains("No votes.", await refused.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task A_node_is_complete_unless_it_lacks_data_even_if_it_is_drained_and_has_no_quorum()
    {
        await using var host = await ApiHost.StartAsync(kestrel: false, silo: new OwnSilo());
        host.Cluster.Health = static () => Drained with { IsWritable = false, HasMajority = false };
        Assert.Equal(HttpStatusCode.OK, (await host.Client.GetAsync("/health/complete")).StatusCode);

        host.Cluster.Health = static () => new(true, true, false) { Lack = "It is empty." };
        var refused = await host.Client.GetAsync("/health/complete");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, refused.StatusCode);
        Assert.Contains("It is empty.", await refused.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task A_standalone_front_door_is_complete_beside_an_empty_node()
    {
        var gateway = new FakeCluster { Health = static () => new(true, true, false) { Lack = "It is empty." } };
        await using var host = await ApiHost.StartAsync(kestrel: false, getGrain: (_, _) => gateway, hasGateways: true);
        Assert.Equal("""{"status":"ok"}""", await host.Client.GetStringAsync("/health/complete"));
    }

    private sealed class OwnSilo : ILocalSiloDetails
    {
        public string Name => "n1";

        public string ClusterId => "test";

        public string DnsHostName => "localhost";

        public SiloAddress SiloAddress => throw new NotSupportedException();

        public SiloAddress GatewayAddress => throw new NotSupportedException();
    }
}
