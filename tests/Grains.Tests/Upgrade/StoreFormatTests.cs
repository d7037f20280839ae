using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Catalog;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Ring;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Log;
using OrleansKv.Storage.States;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Upgrade;

public sealed class StoreFormatTests
{
    [Theory]
    [InlineData(null, 2u)]
    [InlineData(FeatureLevel.Catalog, 2u)]
    [InlineData(FeatureLevel.PeerProof, 3u)]
    public async Task A_store_gets_the_format_of_the_level_in_its_catalog(int? level, uint format) =>
        Assert.Equal(format, await FormatWithAsync(new CatalogJournal.Kept { Record = RecordOf(level) }));

    [Theory]
    [InlineData(null, 1u)]
    [InlineData(FeatureLevel.Catalog, 1u)]
    [InlineData(FeatureLevel.PeerProof, 3u)]
    public async Task A_rise_to_level_3_raises_the_format_as_soon_as_the_node_accepts_or_learns_it(int? level, uint format)
    {
        Assert.Equal(format, await FormatWithAsync(new RingRecord { Catalog = RecordOf(level) }));
        var proposal = new RingState(1, [], [], [], []) { Catalog = RecordOf(level) };
        Assert.Equal(format, await FormatWithAsync(new RingRecord { Accepted = proposal }));
    }

    private static CatalogRecord RecordOf(int? level) =>
        new("cluster", 4, 5, CatalogChange.Write(new CatalogChange { LastBackup = 1 }, new CatalogChange { Level = level }));

    /// <summary>The format of a new store right after it took a state.</summary>
    private static async Task<uint> FormatWithAsync<T>(T state) where T : class, new()
    {
        var directory = new FakeDirectory();
        await using var store = await LogStores.OpenAsync(directory);
        var clock = new HybridLogicalClock(TimeProvider.System, TimeSpan.FromMinutes(1));
        var states = new NodeStates(store, clock, TimeProvider.System, NullLogger<NodeStates>.Instance);
        Assert.True(await states.KeeperOf<T>("state", GrainId.Create("ring", "n1")).SaveAsync(_ => state));
        var segments = directory.Names.Where(static name => Segment.NumberOf(name) is not null);
        return segments.Max(name => SegmentHeader.Read(directory[name], out _)!.Version);
    }
}
