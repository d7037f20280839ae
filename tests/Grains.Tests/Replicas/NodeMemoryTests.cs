using OrleansKv.Primitives.Versioning;
using OrleansKv.Storage.Postgres;

namespace OrleansKv.Replicas;

public sealed class NodeMemoryTests
{
    private readonly FakeHeap _heap = new();
    private readonly ManualTime _time = new();
    private readonly CollectingLogger<NodeMemory> _log = new();
    private readonly NodeMemory _memory;

    public NodeMemoryTests() => _memory = new NodeMemory(new(), _heap, _time, _log);

    [Fact]
    public void A_level_begins_at_its_threshold_and_ends_well_below_with_one_warning()
    {
        long[] used = [649, 650, 605, 765, 766, 713, 712, 604, 649];

        Assert.Equal([0, 1, 1, 1, 2, 2, 1, 0, 0], used.Select(bytes => (int)Check(bytes)).ToArray());
        Assert.Equal(["1110", "1111"], _log.Messages.Select(static line => line.Split(' ')[1]));
    }

    [Theory]
    [InlineData(100, 549, 0)]
    [InlineData(100, 550, 1)]
    [InlineData(649, 19, 0)]
    [InlineData(649, 20, 1)]
    public void Garbage_refuses_nothing_and_is_collected_when_it_could_hide_a_full_heap(int live, int garbage, int collections)
    {
        _heap.Garbage = garbage;

        Assert.Equal(MemoryLevel.Normal, Check(live));
        Assert.Equal(collections, _heap.Collections);
    }

    [Fact]
    public void A_full_node_looks_for_freed_memory_every_ten_seconds()
    {
        for (var second = 0; second < 29; second++) Check(700);

        Assert.Equal(2, _heap.Collections);
    }

    [Fact]
    public void Many_new_keys_bring_a_check()
    {
        _heap.LiveBytes = 700;

        var admitted = Enumerable.Range(0, 5_000).Count(_ => _memory.Admits(new("b", "k"), mayUseReserve: false));

        Assert.Equal(NodeMemory.KeysPerCheck - 1, admitted);
    }

    [Fact]
    public void A_full_node_looks_at_once_after_reaping()
    {
        Check(700);
        Assert.Equal(0, _heap.Collections);

        _memory.Freed(new("b", "k"));
        Check(700);

        Assert.Equal(1, _heap.Collections);
    }

    [Theory]
    [InlineData(5_000_000, 2_000)]
    [InlineData(59_000_000, 200)]
    public void Short_lived_keys_are_slowed_down_by_the_memory_that_is_left(long live, int perSecond)
    {
        var kilobyte = new ObjectKey("b", new string('k', 436));
        _heap.LimitBytes = 100_000_000;
        Check(live);
        var now = _time.GetUtcNow().ToUnixTimeMilliseconds();

        Assert.Equal(0, Create(2 * perSecond, now + 30_001));
        Assert.Equal(0, Create(perSecond, now + 30_000));
        Assert.Equal(100, Create(perSecond / 10, now + 30_000));
        Assert.Equal(250, Create(perSecond, now + 30_000));
        Assert.Equal(40, _memory.PauseBefore(now + 80).TotalMilliseconds);

        double Create(int keys, long expiry)
        {
            for (var i = 0; i < keys; i++) _memory.Created(kilobyte, ValueChecksum.Create([], null, expiry));
            return _memory.PauseBefore(long.MaxValue).TotalMilliseconds;
        }
    }

    private MemoryLevel Check(long live)
    {
        _heap.LiveBytes = live;
        _time.Advance(TimeSpan.FromSeconds(1));
        _memory.Check();
        return _memory.Level;
    }
}
