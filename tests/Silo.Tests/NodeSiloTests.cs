using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Commands.Up;
using OrleansKv.Hosting;
using OrleansKv.Node.Hosting;

namespace OrleansKv.Silo;

public sealed class NodeSiloTests
{
    [Theory]
    [InlineData(128)]
    [InlineData(4_096)]
    public void The_cache_of_grain_addresses_holds_all_replicas_and_is_not_much_larger(int keyRanges)
    {
        var options = new KvNodeOptions { Members = UpCluster.Members(1), Ring = new() { KeyRanges = keyRanges } };
        var builder = Host.CreateEmptyApplicationBuilder(null).UseOrleans(silo =>
        {
            NodeSilo.Configure(silo, ("cluster", "service"), "node-1", static _ => { }, Assert.Fail);
            silo.AddOrleansKv(options);
        });
        using var services = builder.Services.BuildServiceProvider();

        var size = services.GetRequiredService<IOptions<GrainDirectoryOptions>>().Value.CacheSize;

        Assert.InRange(size, 5 * keyRanges, 100 * keyRanges);
    }
}
