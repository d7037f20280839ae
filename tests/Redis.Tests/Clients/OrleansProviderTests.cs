using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Configuration;
using Orleans.GrainDirectory;
using Orleans.Storage;
using OrleansKv.Redis.Commands.Values;
using StackExchange.Redis;

namespace OrleansKv.Redis.Clients;

/// <summary>Orleans' own Redis providers, in two silos at different nodes.</summary>
[Collection(RedisCluster.Name)]
public sealed class OrleansProviderTests(RedisCluster cluster)
{
    private const string Provider = "redis";

    private static readonly GrainId Grain = GrainId.Create("counter", "one");

    private readonly string _service = RedisCluster.NewKey();

    [Fact]
    public async Task Persistence_loses_no_update_and_refuses_a_stale_one()
    {
        using IHost one = BuildSilo(0), other = BuildSilo(1);
        IGrainStorage[] stores = [await StartStorageAsync(one), await StartStorageAsync(other)];
        await Task.WhenAll(stores.Concat(stores).Select(async store =>
        {
            for (var done = 0; done < 10;)
            {
                var state = await ReadAsync(store);
                state.State!.Add(done);
                if (await Record.ExceptionAsync(() => store.WriteStateAsync("state", Grain, state)) is not { } conflict) done++;
                else Assert.IsType<InconsistentStateException>(conflict);
            }
        }));

        var stale = await ReadAsync(stores[0]);
        Assert.Equal(40, stale.State!.Count);
        foreach (var store in stores)
        {
            await store.ClearStateAsync("state", Grain, await ReadAsync(store));
            await Assert.ThrowsAsync<InconsistentStateException>(() => store.WriteStateAsync("state", Grain, stale));
            Assert.False((await ReadAsync(store)).RecordExists);
        }
    }

    [Fact, Trait("Part", "slow")]
    public async Task Silos_form_a_cluster_and_share_reminders_and_a_grain_directory()
    {
        using IHost one = BuildSilo(0), other = BuildSilo(1);
        IHost[] silos = [one, other];
        await Task.WhenAll(silos.Select(static silo => silo.StartAsync()));
        var members = (await one.Services.GetRequiredService<IMembershipTable>().ReadAllAsync(default)).Members;
        Assert.Equal([SiloStatus.Active, SiloStatus.Active], members.Select(static member => member.Item1.Status));

        var tables = Array.ConvertAll(silos, static silo => silo.Services.GetRequiredService<IReminderTable>());
        var tags = await Task.WhenAll(Enumerable.Range(0, 20).Select(i => tables[i % 2].UpsertRow(
            new() { GrainId = Grain, ReminderName = $"r{i}", StartAt = DateTime.UtcNow.AddDays(1), Period = TimeSpan.FromDays(1) })));
        Assert.True(await tables[1].RemoveRow(Grain, "r0", tags[0]!));
        Assert.Equal(19, (await tables[0].ReadRows(Grain)).Reminders.Count);

        var directories = Array.ConvertAll(silos, static silo => silo.Services.GetRequiredKeyedService<IGrainDirectory>(Provider));
        var winners = await Task.WhenAll(Enumerable.Range(0, 20).Select(i => directories[i % 2].Register(
            new() { GrainId = Grain, ActivationId = ActivationId.NewId(), SiloAddress = members[i % 2].Item1.SiloAddress })));
        await directories[0].Unregister(Assert.Single(winners.Distinct())!);
        Assert.Null(await directories[1].Lookup(Grain));
        foreach (var silo in silos) await silo.StopAsync();
    }

    private static async Task<GrainState<List<int>>> ReadAsync(IGrainStorage store)
    {
        var state = new GrainState<List<int>>([]);
        await store.ReadStateAsync("state", Grain, state);
        return state;
    }

    /// <summary>Starts the provider alone, which is quicker than its silo.</summary>
    private static async Task<IGrainStorage> StartStorageAsync(IHost silo)
    {
        var store = silo.Services.GetRequiredKeyedService<IGrainStorage>(Provider);
        var lifecycle = new SiloLifecycleSubject(NullLogger<SiloLifecycleSubject>.Instance);
        ((ILifecycleParticipant<ISiloLifecycle>)store).Participate(lifecycle);
        await lifecycle.OnStart();
        return store;
    }

    private IHost BuildSilo(int node)
    {
        var redis = ConfigurationOptions.Parse(cluster.ConfigurationOf(node));
        return new HostBuilder().UseOrleans(silo => silo
            .Configure<ClusterOptions>(options => options.ClusterId = options.ServiceId = _service)
            .ConfigureEndpoints(IPAddress.Loopback, TestPorts.Free(), gatewayPort: 0)
            .UseRedisClustering(options => options.ConfigurationOptions = redis)
            .UseRedisReminderService(options => options.ConfigurationOptions = redis)
            .AddRedisGrainDirectory(Provider, options => options.ConfigurationOptions = redis)
            .AddRedisGrainStorage(Provider, options => (options.ConfigurationOptions, options.DeleteStateOnClear) = (redis, node == 1)))
            .Build();
    }
}
