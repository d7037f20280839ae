using System.Net;
using OrleansKv.Audit;
using OrleansKv.Catalog;
using OrleansKv.Coordination;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Replicas;
using OrleansKv.Services.Access;
using OrleansKv.Silo.Seeds;

namespace OrleansKv.Silo.Security;

/// <summary>The members <c>a</c>, <c>b</c> and <c>c</c> on real sockets and stores, and a fourth place for the node <c>d</c>.</summary>
public abstract class KeyedNodes : IAsyncLifetime
{
    protected const int Fourth = 3, PeerRefused = 1803, RefusedByPeer = 1804;

    protected static readonly string First = new('1', 32), Second = new('2', 32);
    protected static readonly int[] Members = [0, 1, 2];

    private int _writes;

    internal SeedNodes Nodes { get; } = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await Nodes.DisposeAsync();

    protected static string Admin(string key) => $"--Kv:Access:AdminKey={key}";

    protected string EmptyStore() => $"--Kv:Store:Directory={Nodes.Directory}/{Guid.NewGuid():N}";

    protected Task StartAsync(int place, params string[] settings) => Nodes.StartAsync(
        place, $"{(char)('a' + place)}",
        [
            $"--Kv:Clustering:Seeds={string.Join(',', Members.Select(each => new IPEndPoint(IPAddress.Loopback, Nodes.Ports[each].Silo)))}",
            "--Kv:Ring:KeyRanges=16", .. settings,
        ]);

    protected async Task StartAllAsync(params string[] settings)
    {
        await Task.WhenAll(Members.Select(place => StartAsync(place, settings)));
        await WritesReachAllAsync();
    }

    protected async Task RestartAsync(int place, params string[] settings)
    {
        await Nodes.StopAsync(place, isInOrder: true);
        await StartAsync(place, settings);
        await WritesReachAllAsync();
    }

    protected async Task<string> RefusalAsync(int place, params string[] settings) =>
        (await Assert.ThrowsAsync<OrleansConfigurationException>(() => StartAsync(place, [EmptyStore(), .. settings]))).Message;

    /// <summary>Waits until each member can write to all three, and all have the same catalog.</summary>
    protected async Task WritesReachAllAsync()
    {
        foreach (var place in Members)
        {
            var coordinator = Nodes.Service<ICoordinatorGrain>(place);
            await Eventually.TrueAsync(
                async () =>
                {
                    var put = new PutRequest(new ObjectKey("b", $"{_writes++}"), [1], null, null, null, 3, null, false);
                    return (await coordinator.PutAsync(put, CancellationToken.None)).Error is null;
                },
                $"node {place} writes to all");
        }

        await AllAsync(
            place => CatalogAt(place) is { Version: > 0 } state && state.Version == CatalogAt(0).Version
                && (state.Level < FeatureLevel.PeerProof || state.Members.Count == Members.Length),
            "the catalogs agree");
    }

    protected static Task AllAsync(Func<int, bool> holds, string what) =>
        Eventually.TrueAsync(() => Task.FromResult(Members.All(holds)), what);

    protected Task LogsAsync(int id) =>
        Eventually.TrueAsync(() => Task.FromResult(Nodes.Log.Entries.Any(each => each.Event.Id == id)), $"event {id} is logged");

    protected bool Takes(int place, string key) => Nodes.Service<AccessLookup>(place).KnownKey(key) is not null;

    protected async Task<string[]> AuditAsync() =>
        [.. (await Nodes.Service<IGrainFactory>(0).GetGrain<IAuditGrain>(0).GetAuditAsync(100)).Entries.Select(static each => each.Action)];

    internal CatalogState CatalogAt(int place) => Nodes.Service<NodeCatalog>(place).State;
}
