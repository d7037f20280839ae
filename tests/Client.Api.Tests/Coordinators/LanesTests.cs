namespace OrleansKv.Client.Api.Coordinators;

public sealed class LanesTests
{
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(3);
    private readonly ManualTime _time = new();
    private readonly Lanes _lanes;

    public LanesTests() => _lanes = new(Lanes.ForManyGateways, TimeSpan.FromSeconds(10), _time);

    [Fact]
    public void A_long_silence_changes_all_keys_once_also_that_for_administration()
    {
        var before = TakeAll();
        _lanes.BeginSilence();
        _time.Advance(Longest);
        _lanes.LeaveSilence(Longest);
        Assert.Equal(before, TakeAll());
        _time.Advance(TimeSpan.FromMilliseconds(1));
        _lanes.LeaveSilence(Longest);
        var after = TakeAll();
        Assert.Empty(before.Intersect(after));
        Assert.Contains(_lanes.First(), after);
        _lanes.LeaveSilence(Longest);
        Assert.Equal(after, TakeAll());
    }

    [Fact]
    public void What_happens_to_an_old_key_says_nothing_of_the_new_ones()
    {
        var old = _lanes.Next();
        _lanes.Spread();
        Assert.False(_lanes.Suspect(old));
        _lanes.Answered(old);
        Assert.Equal(Lanes.ForManyGateways, TakeAll().Count);
        Assert.Contains(_lanes.LastAnswered(), TakeAll());
    }

    [Fact]
    public void Spreading_changes_all_keys_but_that_for_administration_and_their_number_is_bounded()
    {
        for (var times = 0; times < 100; times++)
        {
            var before = TakeAll();
            _lanes.Spread();
            Assert.Empty(before.Intersect(TakeAll()));
            Assert.All(TakeAll(), key => Assert.InRange(key, 0, _lanes.KeyLimit - 1));
            Assert.Equal(0, _lanes.First());
        }
    }

    private HashSet<int> TakeAll() => [.. Enumerable.Range(0, Lanes.ForManyGateways).Select(_ => _lanes.Next())];
}
