using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Primitives.Versioning;

namespace OrleansKv.Storage.States;

/// <summary>States in a node's own store.</summary>
public abstract class StateKeeperTests : ReopenedStoreTests
{
    private protected static readonly GrainId Grain = GrainId.Create("ring", "n1");

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_state_outlives_the_process(bool inOrder)
    {
        var keeper = KeeperOf(await OpenAsync());
        Assert.Equal(0, (await keeper.ReadAsync()).Version);
        Assert.True(await keeper.SaveAsync(static _ => new History { Version = 7, Members = ["n1", "n2"] }));

        keeper = KeeperOf(await OpenAsync(inOrder));
        var found = await keeper.ReadAsync();
        Assert.Equal(7, found.Version);
        Assert.Equal(["n1", "n2"], found.Members);
        Assert.True(await keeper.SaveAsync(static stored => new History { Version = stored.Version + 1 }));
        Assert.Equal(8, (await KeeperOf(await OpenAsync(inOrder)).ReadAsync()).Version);
    }

    [Fact]
    public async Task States_of_many_grains_are_written_at_once()
    {
        var states = StatesOf(await OpenAsync());
        var grains = Enumerable.Range(0, 100).Select(static number => GrainId.Create("ring", $"{number}")).ToArray();
        await Task.WhenAll(grains.Select((grain, number) => states.KeeperOf<History>("history", grain).SaveAsync(_ => new History { Version = number })));
        states = StatesOf(await OpenAsync(inOrder: false));
        for (var number = 0; number < grains.Length; number++)
            Assert.Equal(number, (await states.KeeperOf<History>("history", grains[number]).ReadAsync()).Version);
    }

    [Fact]
    public async Task States_of_other_names_and_grains_are_others()
    {
        var states = StatesOf(await OpenAsync());
        await states.KeeperOf<History>("history", Grain).SaveAsync(static _ => new History { Version = 1 });
        Assert.Equal(0, (await states.KeeperOf<History>("other", Grain).ReadAsync()).Version);
        Assert.Equal(0, (await states.KeeperOf<History>("history", GrainId.Create("ring", "n2")).ReadAsync()).Version);
    }

    private protected static NodeStates StatesOf(INodeStore store) =>
        new(store, new HybridLogicalClock(TimeProvider.System, TimeSpan.FromMinutes(1)), TimeProvider.System, NullLogger<NodeStates>.Instance);

    private protected static StateKeeper<History> KeeperOf(INodeStore store) => StatesOf(store).KeeperOf<History>("history", Grain);

    internal sealed class History
    {
        public int Version { get; set; }

        public List<string> Members { get; set; } = [];
    }
}
