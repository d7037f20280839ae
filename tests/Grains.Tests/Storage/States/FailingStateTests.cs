using OrleansKv.Primitives.Versioning;
using OrleansKv.Storage.Postgres;
using OrleansKv.Versioning;

namespace OrleansKv.Storage.States;

/// <summary>States in a store that fails, forgets and hangs.</summary>
public sealed class FailingStateTests
{
    private readonly ManualTime _time = new();
    private readonly FaultyNodeStore _store = new(new Actor("n1", 1));
    private readonly CollectingLogger<NodeStates> _log = new();
    private int _writes;

    public FailingStateTests() => _store.AfterWrite = _ =>
    {
        _writes++;
        return Task.CompletedTask;
    };

    [Fact]
    public async Task Nothing_is_written_when_nothing_changed()
    {
        var keeper = Open();
        await AddAsync(keeper, "a");
        Assert.True(await keeper.SaveAsync(static stored => stored));
        Assert.True(await keeper.SaveAsync(static stored => new Names { All = [.. stored.All] }));
        Assert.Equal(1, _writes);
    }

    [Fact]
    public async Task What_a_failing_store_did_not_take_is_tried_again_after_a_moment_and_told_once()
    {
        var keeper = Open();
        _store.BeforeWrite = static (_, _) => throw new IOException("No disk.");
        Assert.False(await AddAsync(keeper, "a"));
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.False(await AddAsync(keeper, "a"));
        _store.BeforeWrite = null;
        Assert.False(await AddAsync(keeper, "a"));
        Assert.True(keeper.HasFailed);
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.True(await AddAsync(keeper, "a"));
        Assert.False(keeper.HasFailed);
        Assert.Equal(["a"], (await Open().ReadAsync()).All);
        Assert.Contains("No disk.", Assert.Single(_log.Messages), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_write_that_was_kept_although_it_failed_is_no_end()
    {
        var keeper = Open();
        _store.AfterWrite = static _ => throw new IOException("who knows");
        Assert.False(await AddAsync(keeper, "a"));
        _store.AfterWrite = null;
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.True(await AddAsync(keeper, "b"));
        Assert.Equal(["a", "b"], (await Open().ReadAsync()).All);
    }

    [Fact]
    public async Task A_state_that_cannot_be_read_at_first_is_not_overwritten()
    {
        await AddAsync(Open(), "a");
        _store.BeforeRead = static _ => throw new IOException("No disk.");
        var keeper = Open();
        await Assert.ThrowsAsync<IOException>(keeper.ReadAsync);
        Assert.False(await AddAsync(keeper, "b"));
        _store.BeforeRead = null;
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.True(await AddAsync(keeper, "b"));
        Assert.Equal(["a", "b"], (await Open().ReadAsync()).All);
    }

    [Fact]
    public async Task A_damaged_state_is_told_and_a_new_one_begins()
    {
        await AddAsync(Open(), "a");
        _store.BeforeRead = static _ => throw new RecordDamagedException("damaged");
        var keeper = Open();
        Assert.True(await AddAsync(keeper, "b"));
        Assert.True(keeper.WasDamaged);
        _store.BeforeRead = null;
        Assert.Equal(["b"], (await Open().ReadAsync()).All);
        Assert.Single(_log.Messages);
    }

    [Fact]
    public async Task A_state_of_another_kind_counts_as_damaged()
    {
        await States.KeeperOf<List<string>>("names", Grain).SaveAsync(static _ => ["a"]);
        var keeper = Open();
        Assert.True(await AddAsync(keeper, "b"));
        Assert.True(keeper.WasDamaged);
        Assert.Equal(["b"], (await Open().ReadAsync()).All);
    }

    [Fact]
    public async Task Saves_at_once_leave_all_that_was_known()
    {
        var keeper = Open();
        await Task.WhenAll(Enumerable.Range(0, 20).Select(number => AddAsync(keeper, $"{number}")));
        Assert.Equal(20, (await Open().ReadAsync()).All.Length);
    }

    [Fact]
    public async Task Of_two_that_have_read_the_same_state_the_second_reads_again_before_it_writes()
    {
        var (first, second) = (Open(), Open());
        await first.ReadAsync();
        await second.ReadAsync();
        Assert.True(await AddAsync(first, "a"));
        Assert.False(await AddAsync(second, "b"));
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.True(await AddAsync(second, "b"));
        Assert.Equal(["a", "b"], (await Open().ReadAsync()).All);
    }

    private static GrainId Grain => GrainId.Create("ring", "n1");

    private NodeStates States => new(_store, new HybridLogicalClock(_time, TimeSpan.FromMinutes(1)), _time, _log);

    private StateKeeper<Names> Open() => States.KeeperOf<Names>("names", Grain);

    private static Task<bool> AddAsync(StateKeeper<Names> keeper, string name) => keeper.SaveAsync(stored => new Names { All = [.. stored.All.Union([name])] });

    internal sealed class Names
    {
        public string[] All { get; init; } = [];
    }
}
