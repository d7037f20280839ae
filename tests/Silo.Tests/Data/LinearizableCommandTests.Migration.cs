using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Storage;
using OrleansKv.Client;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Buckets;
using OrleansKv.Commands.Data.Screen;

namespace OrleansKv.Silo.Data;

public sealed partial class LinearizableCommandTests
{
    private string Target => $"{_name}-new";

    [Fact]
    public async Task A_migration_copies_what_grains_read_and_a_rerun_never_undoes_a_write()
    {
        using var silo = await SiloAsync();
        var client = silo.Services.GetRequiredService<IKvClient>();
        await ReplaceAsync(silo, _name, "a", 1);
        await ReplaceAsync(silo, _name, "a", 2);
        var loser = new KvPutOptions { ContentType = $"application/x-grain-state;write=1-{Guid.AllBitsSet:N}" };
        await client.PutAsync(_name, "shop/s/g/a", "99"u8.ToArray(), loser);
        await ReplaceAsync(silo, _name, "b", 1);
        await ReplaceAsync(silo, _name, "cleared", null);
        Assert.Contains(", 3 copied", (await MigrateAsync(0)).Text);
        Assert.True((await client.GetAsync(_name, "shop/s/g/a")).HasSiblings);
        Assert.NotNull((await client.GetAsync(Target, "shop/s/g/cleared")).Value!.ExpiresAt);
        Assert.Null(await ReplaceAsync(silo, Target, "cleared", 1));

        Assert.Equal(2, await ReplaceAsync(silo, Target, "a", 3));
        await ReplaceAsync(silo, _name, "b", 2);
        Assert.Contains(", 1 copied", (await MigrateAsync(0)).Text);
        Assert.Equal(2, await ReplaceAsync(silo, Target, "b", 3));
        Assert.Equal(3, await ReplaceAsync(silo, Target, "a", 4));

        await ReplaceAsync(silo, _name, "a", 50);
        Assert.Contains("shop/s/g/a was written in both buckets", (await MigrateAsync(1)).Error);
        Assert.Equal(4, await ReplaceAsync(silo, Target, "a", 5));
        await client.DeleteAsync(_name, "shop/s/g/a");
        Assert.Contains(", 0 copied", (await MigrateAsync(0)).Text);
    }

    [Fact]
    public async Task A_migration_fails_while_grains_still_write()
    {
        using var silo = await SiloAsync();
        var (network, url) = (new FaultyHandler(), new Uri(nodes.Up.Url));
        for (var i = 0; i < 100; i++) network.Meanwhile.Enqueue(() => ReplaceAsync(silo, _name, "a", 1));
        await using var lists = new KvClient(new KvClientOptions { Endpoints = [url], CreateHttpHandler = () => network });
        await using var cluster = new Cluster(new Door(url));
        var console = new DataConsole { Output = Stream.Null, Error = TextWriter.Null };
        var migration = new MigrateCommand(cluster, lists, _name, Target, console);
        Assert.StartsWith("Grains still write", (await Assert.ThrowsAsync<CommandException>(() => migration.RunAsync(default))).Message);
    }

    [Fact]
    public async Task A_migration_refuses_an_empty_source_a_target_in_use_and_foreign_siblings()
    {
        using var silo = await SiloAsync();
        await MigrateAsync(3);
        await EndsWithAsync(2, "migrate-grain-state", _name, _name);
        foreach (var value in new byte[] { 1, 2 })
            await silo.Services.GetRequiredService<IKvClient>().PutAsync(_name, "k", new[] { value });
        await EndsWithAsync(0, "put", "in-use", "k", "v");
        Assert.Contains("has keys", (await EndsWithAsync(1, "migrate-grain-state", _name, "in-use")).Error);
        Assert.Contains("k has siblings that no grain wrote", (await MigrateAsync(1)).Error);
    }

    /// <summary>Writes or clears a state as a new activation, and returns the state that it read.</summary>
    private static async Task<int?> ReplaceAsync(IHost silo, string bucket, string key, int? value)
    {
        var storage = silo.Services.GetRequiredKeyedService<IGrainStorage>(bucket);
        var (grain, state) = (GrainId.Create("g", key), new GrainState<int>());
        await storage.ReadStateAsync("s", grain, state);
        int? before = state.RecordExists ? state.State : null;
        state.State = value ?? 0;
        await (value is null ? storage.ClearStateAsync("s", grain, state) : storage.WriteStateAsync("s", grain, state));
        return before;
    }

    private Task<CommandRun.Result> MigrateAsync(int code) => EndsWithAsync(code, "migrate-grain-state", _name, Target);

    private async Task<IHost> SiloAsync()
    {
        await EndsWithAsync(0, "bucket", _name, "consistency=strong");
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddOrleansKvHttp(options => options with { Endpoints = [new Uri(nodes.Up.Url)] });
        builder.UseOrleans(silo => silo.UseLocalhostClustering(serviceId: "shop")
            .AddOrleansKvGrainStorage(_name, options => (options.Bucket, options.AllowStrongBucket) = (_name, true))
            .AddOrleansKvGrainStorage(Target, options => options.Bucket = Target));
        return builder.Build();
    }
}
