using OrleansKv.AntiEntropy;
using OrleansKv.Pacing;
using OrleansKv.Primitives.Pacing;
using OrleansKv.Services.Transfer;

namespace OrleansKv.Transfer;

public sealed class TransferPaceTests
{
    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(2);
    private static readonly AntiEntropyOptions Options = new();
    private static readonly SliceCost Free = new(default, default, 1);
    private readonly ManualTime _time = new();
    private readonly ForegroundLatency _clients;
    private readonly TransferPace _pace;

    public TransferPaceTests() =>
        _pace = new(Options.MaxBatchKeys, Options.MaxSlowdown, Options.CallTimeout, _clients = new ForegroundLatency(_time), _time);

    [Theory]
    [InlineData(null, 1)]
    [InlineData(100, 1)]
    [InlineData(30, 0.3)]
    [InlineData(1, 0.01)]
    public void Slices_of_any_length_take_the_share_of_time_that_was_set(int? percent, double share)
    {
        _pace.Fix(percent);
        var (random, start, worked) = (new Random(1), _pace.Now, TimeSpan.Zero);
        for (var i = 0; i < 1_000; i++)
        {
            var slice = Slice * (10 * random.NextDouble());
            worked += slice;
            _time.Advance(Work(slice));
        }

        Assert.Equal(share, worked / (_pace.Now - start), 0.001);
    }

    [Fact]
    public void The_share_falls_as_clients_wait_longer_but_not_below_the_floor()
    {
        Foreground.Run(_clients, _time, Slice, TimeSpan.FromSeconds(5));
        Assert.Equal(ForegroundLatency.ShareWithClients, _pace.Share, 0.01);
        Foreground.Run(_clients, _time, 1.5 * ForegroundLatency.Tolerated * Slice, ForegroundLatency.Window);
        Assert.Equal(ForegroundLatency.ShareWithClients / 1.5, _pace.Share, 0.01);
        Foreground.Run(_clients, _time, 100 * Slice, ForegroundLatency.Window);
        Assert.Equal(1 / Options.MaxSlowdown, _pace.Share);
        _pace.Fix(90);
        Assert.Equal(0.9, _pace.Share);
    }

    [Fact]
    public void A_node_without_clients_rests_as_its_peer_asks_and_follows_its_share_for_a_while()
    {
        var resting = _pace.RestAsync(_pace.Now, 1, new SliceCost(default, 10 * Slice, 0.1), Free, default);
        _time.Advance(9 * Slice);
        Assert.Equal((false, 0.1), (resting.IsCompleted, _pace.Share));
        Assert.Equal(1, _pace.Spend(_pace.Now).Share);
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal((true, 1.0), (resting.IsCompleted, _pace.Share));
    }

    [Fact]
    public void Neither_a_stall_nor_a_caller_that_never_rests_stops_transfers_for_long()
    {
        _pace.Fix(25);
        Assert.InRange(Work(TimeSpan.FromMinutes(1)), TimeSpan.Zero, 3 * TransferPace.LongestSlice);
        for (var i = 0; i < 10_000; i++) Assert.InRange(Work(Slice).TotalSeconds, 0, 1);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(20)]
    [InlineData(5_000)]
    public async Task A_slice_has_as_many_keys_as_fit_into_a_short_turn(int microsecondsPerKey)
    {
        var perKey = TimeSpan.FromMicroseconds(microsecondsPerKey);
        for (var i = 0; i < 100; i++)
            await _pace.RestAsync(_pace.Now, _pace.SliceKeys, Free, Free with { Turn = perKey * _pace.SliceKeys }, default);
        var fitting = Math.Clamp(TransferPace.TargetTurn / perKey, TransferPace.LeastKeys, Options.MaxBatchKeys);
        Assert.InRange(_pace.SliceKeys / fitting, 0.85, 1.15);
    }

    [Fact]
    public async Task A_long_rest_ends_within_a_second_of_a_change_of_pace()
    {
        _pace.Fix(1);
        var resting = _pace.RestAsync(_pace.Now, 1, Free with { Rest = TimeSpan.FromSeconds(20) }, Free, default);
        _pace.Fix(100);
        _time.Advance(TimeSpan.FromSeconds(1));
        await resting.WaitAsync(TimeSpan.FromSeconds(30));
    }

    private TimeSpan Work(TimeSpan slice)
    {
        var begun = _pace.Now;
        _time.Advance(slice);
        return _pace.Spend(begun).Rest;
    }
}
