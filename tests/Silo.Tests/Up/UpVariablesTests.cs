using Microsoft.Extensions.Configuration;
using OrleansKv.Commands.Up;
using OrleansKv.Hosting;
using OrleansKv.Node.Stores;

namespace OrleansKv.Silo.Up;

public sealed class UpVariablesTests
{
    [Fact]
    public void Variables_reach_the_front_door_and_the_nodes()
    {
        Assert.Equal(20, Apply("Kv:Api:ClientRequestsPerSecond=20").Api!.ClientRequestsPerSecond);
        var larger = Apply("KV:COORDINATION:MaxValueBytes=2000000");
        Assert.Equal(2_000_000, larger.Api!.MaxValueBytes);
        Assert.Equal(2_000_000, larger.Configure!(new KvNodeOptions { Members = UpCluster.Members(3) }).Coordination.MaxValueBytes);
    }

    [Fact]
    public void Gossip_seeds_reach_the_nodes()
    {
        var options = Apply("Kv:Gossip:Seeds:0=node-2").Configure!(new KvNodeOptions { Members = UpCluster.Members(3) });
        Assert.Equal("node-2", Assert.Single(options.Gossip.Seeds));
    }

    [Theory]
    [InlineData("Kv:Store:Directory=s3cret", "Kv__Store__Directory")]
    [InlineData("Kv:Access:AdminKey=s3cret", "Kv__Access__AdminKey")]
    [InlineData("Kv:Api:Mistyped=1", "Mistyped")]
    [InlineData("Kv:Api:MaxConnections=0", "MaxConnections")]
    [InlineData("Kv:Coordination:MaxValueBytes=0", "MaxValueBytes")]
    public void A_variable_that_cannot_be_used_is_named(string setting, string name)
    {
        var message = Assert.ThrowsAny<SystemException>(() => Apply(setting)).Message;
        Assert.Contains(name, message, StringComparison.Ordinal);
        Assert.DoesNotContain("s3cret", message, StringComparison.Ordinal);
    }

    private static UpSettings Apply(string setting) => UpVariables.Apply(
        new UpSettings(3, 0, new StoreSettings(StoreKind.Memory)), new ConfigurationBuilder().AddCommandLine([setting]).Build());
}
