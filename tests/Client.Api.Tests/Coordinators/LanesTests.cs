namespace OrleansKv.Client.Api.Coordinators;

public sealed class LanesTests
{
    private readonly Lanes _lanes = new(Lanes.ForManyGateways, TimeSpan.FromSeconds(10), new ManualTime());

    [Fact]
    public void Requests_that_met_the_same_silence_renew_the_keys_once()
    {
        var start = _lanes.Start;
        _lanes.Renew(start);
        var renewed = TakeAll();
        _lanes.Renew(start);
        Assert.Equal(renewed, TakeAll());
    }

    [Fact]
    public void What_happens_to_an_old_key_says_nothing_of_the_new_ones()
    {
        var old = _lanes.Next();
        _lanes.Renew(_lanes.Start);
        Assert.False(_lanes.Suspect(old));
        _lanes.Answered(old);
        Assert.Equal(Lanes.ForManyGateways, TakeAll().Count);
        Assert.Contains(_lanes.LastAnswered(), TakeAll());
    }

    [Fact]
    public void Each_renewal_changes_all_keys_but_that_for_administration_and_their_number_is_bounded()
    {
        for (var renewals = 0; renewals < 100; renewals++)
        {
            var before = TakeAll();
            _lanes.Renew(_lanes.Start);
            Assert.Empty(before.Intersect(TakeAll()));
            Assert.All(TakeAll(), key => Assert.InRange(key, 0, _lanes.KeyLimit - 1));
            Assert.Equal(0, _lanes.First());
        }
    }

    private HashSet<int> TakeAll() => [.. Enumerable.Range(0, Lanes.ForManyGateways).Select(_ => _lanes.Next())];
}
