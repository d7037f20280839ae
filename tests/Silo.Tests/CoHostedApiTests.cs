using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OrleansKv.Client;
using OrleansKv.Client.Api;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Commands.Up;
using OrleansKv.Hosting;
using OrleansKv.Node.Hosting;
using OrleansKv.Node.Seeds;

namespace OrleansKv.Silo;

/// <summary>The front door's endpoints mapped into a silo's own process, where they call the grains as the silo does.</summary>
public sealed class CoHostedApiTests
{
    [Fact]
    public async Task The_endpoints_work_in_a_silo_s_own_web_application()
    {
        var options = new KvNodeOptions { Members = UpCluster.Members(1) };
        var ports = NodePorts.Find(1)[0];
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.UseOrleans(silo =>
        {
            NodeSilo.Configure(silo, (UpCluster.ClusterName, UpCluster.ClusterName), "node-1", endpoints => NodeSilo.OnLoopback(endpoints, ports.Silo, ports.Gateway), Assert.Fail);
            SeedClustering.AddTo(silo, static _ => new RunSeeds([], "alone"), Assert.Fail);
            silo.AddOrleansKv(options);
        });
        builder.Services.AddKvApi(new ApiOptions());
        await using var app = builder.Build();
        app.MapGroup("/kv").MapKvApi();
        await app.StartAsync();

        using var http = new HttpClient { BaseAddress = new Uri(app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First()) };
        using var value = new StringContent("here");
        using var put = await http.PutAsync("/kv/v1/buckets/b/keys/k", value);
        Assert.Equal(HttpStatusCode.NoContent, put.StatusCode);
        Assert.Equal("here", await http.GetStringAsync("/kv/v1/buckets/b/keys/k"));

        await using var client = new KvClient(new KvClientOptions { Endpoints = [new Uri(http.BaseAddress, "/kv")] });
        Assert.True((await client.GetAsync("b", "k")).IsFound);
    }
}
