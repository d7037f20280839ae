using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using OrleansKv.Commands.Backup;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Plans;

namespace OrleansKv.Silo.Data;

/// <summary>A front door at an address with a path, as behind a proxy that serves other things too.</summary>
public sealed class AddressPathTests
{
    [Fact]
    public async Task Plans_and_restores_go_to_where_the_address_says()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        await using var proxy = builder.Build();
        var plans = JsonSerializer.Serialize(new PlanList(7, []), PlanJson.Default.PlanList);
        proxy.MapGet("/kv/v1/cluster", static () => TypedResults.Text("""{"catalog":{"featureLevel":2}}"""));
        proxy.MapGet("/kv/v1/cluster/plans", () => TypedResults.Text(plans));
        proxy.MapGet("/kv/v1/redis", static () => TypedResults.Text(
            """{"bucketPrefix":"","databases":0,"maxValueBytes":0,"now":0}"""));
        await proxy.StartAsync();

        var door = new Door(new Uri($"{proxy.Urls.First()}/kv"));
        using var http = door.Connect();
        Assert.Equal(7, (await new PlanClient(http).ListAsync(CancellationToken.None)).RingVersion);
        using var restore = new RestoreClient(door);
        await restore.CheckAsync(CancellationToken.None);
    }
}
