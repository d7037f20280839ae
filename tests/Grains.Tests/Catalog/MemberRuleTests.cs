using OrleansKv.Access;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Ring;
using OrleansKv.Services.Rebalancing;

namespace OrleansKv.Catalog;

public sealed class MemberRuleTests
{
    private static readonly DateTimeOffset Now = new(2026, 1, 2, 3, 4, 5, TimeSpan.Zero);
    private static readonly AccessKey First = KeyOf('1'), Second = KeyOf('2'), Third = KeyOf('3');

    private readonly Dictionary<string, NodeIntroduction> _answers = [];
    private string[] _members = ["a", "b", "c"];
    private CatalogState _state = CatalogState.Empty with { Cluster = "cluster", Version = 1, Level = FeatureLevel.Catalog };

    private IEnumerable<string> InForce => _state.Keys.Values.Where(static key => key.IsInForce(Now)).Select(static key => key.Id).Order();

    [Fact]
    public void The_level_rises_only_when_every_member_has_answered_and_allows_it_and_then_stays()
    {
        Say("a", First);
        Say("b", First);
        Assert.Equal(FeatureLevel.Catalog, Follow().Level);
        _answers["c"] = _answers["a"] with { ReleaseLevel = 2, AllowedLevel = 2, Credentials = null };
        Assert.Equal(FeatureLevel.Catalog, Follow().Level);
        Say("c", First, allowed: 2);
        Assert.Equal(FeatureLevel.Catalog, Follow().Level);
        Assert.Equal((0, null), (_state.Members.Count, _state.Keys[First.Id].Fingerprint));

        Say("c", First);
        Assert.Equal(FeatureLevel.PeerProof, Follow().Level);
        Assert.Equal(_members, _state.Members.Keys);
        Assert.Equal(First.Fingerprint, _state.Keys[First.Id].Fingerprint);
        Say("c", First, allowed: 2);
        Assert.Equal(FeatureLevel.PeerProof, Follow().Level);
    }

    [Fact]
    public void A_new_catalog_knows_its_founders_from_its_first_version_unless_one_holds_the_level()
    {
        Say("a", null);
        Say("b", First);
        var first = new CatalogChange().AsFirst(_answers, FeatureLevel.Latest);
        Assert.Equal((FeatureLevel.PeerProof, "a b"), (first.Level, string.Join(' ', first.Members.Select(static each => each.Node))));
        Say("c", null, allowed: 2);
        Assert.True(new CatalogChange().AsFirst(_answers, FeatureLevel.Latest) is { Level: FeatureLevel.Catalog, Members: [] });
    }

    [Fact]
    public void A_configured_key_works_until_no_member_has_it_and_again_when_one_has()
    {
        foreach (var node in _members) Say(node, First);
        Follow();
        _state = _state.Apply(_state.LimitKey(First.Id, new KeyLimits { RequestsPerSecond = 5 }).Change!);
        Say("a", Second);
        Say("b", Second);
        _answers.Remove("c");
        Follow();
        Assert.Equal(new[] { First.Id, Second.Id }.Order(), InForce);
        Assert.Equal(["a b", "c"], _state.ConfiguredKeys(_members).Select(static key => string.Join(' ', key.Nodes)));

        _members = ["a", "b"];
        Assert.Equal(_members, Follow().Members.Keys);
        Assert.Equal([Second.Id], InForce);
        Say("b", First);
        Assert.Equal((First.Hash, 5), (Follow().Keys[First.Id].Hash, _state.Keys[First.Id].Limits?.RequestsPerSecond));
    }

    [Fact]
    public void A_key_that_an_administrator_has_withdrawn_stays_so_although_it_is_configured()
    {
        foreach (var node in _members) Say(node, node == "a" ? First : Second);
        _state = Follow().Apply(_state.WithdrawKey(First.Id, Now).Change!);
        foreach (var node in _members) Say(node, First);
        Follow();
        Assert.Empty(InForce);
        Assert.NotEmpty(_state.Keys);
    }

    [Fact]
    public void A_key_that_no_member_has_any_more_can_still_be_withdrawn_for_good()
    {
        foreach (var node in _members) Say(node, First);
        Follow();
        foreach (var node in _members) Say(node, Second);
        _state = Follow().Apply(_state.WithdrawKey(First.Id, Now).Change!);
        Say("a", First);
        Follow();
        Assert.Equal([Second.Id], InForce);
    }

    [Fact]
    public void A_created_key_stays_when_no_member_has_it_configured_any_more()
    {
        _state = _state.Apply(_state.AddKey(First with { Name = "ops", MadeAt = Now }, Now).Change!);
        foreach (var node in _members) Say(node, First);
        Assert.Equal(("ops", First.Fingerprint), (Follow().Keys[First.Id].Name, _state.Keys[First.Id].Fingerprint));
        foreach (var node in _members) Say(node, null);
        Follow();
        Assert.Equal([First.Id], InForce);
    }

    [Fact]
    public void A_node_that_is_no_member_adds_no_key_and_a_former_one_is_known_only_while_it_runs_with_a_key_in_force()
    {
        foreach (var node in _members) Say(node, First);
        Say("spare", Second);
        Assert.Equal(_members, Follow().Members.Keys);
        Assert.Equal([First.Id], InForce);

        _members = ["a"];
        Assert.Equal(["a", "b"], Follow(stillRuns: "b").Members.Keys);
        Say("a", Third);
        Assert.Equal(["a"], Follow(stillRuns: "b").Members.Keys);
    }

    [Fact]
    public void After_any_restarts_the_keys_in_force_are_those_of_the_members_and_no_change_is_made_twice()
    {
        AccessKey?[] keys = [null, First, Second, Third];
        var (random, configured) = (new Random(1), new Dictionary<string, AccessKey?>());
        foreach (var node in _members) Say(node, configured[node] = null);
        for (var step = 0; step < 200; step++)
        {
            Follow();
            Assert.Null(_state.FollowMembers(_members, _answers, static _ => false, Now).Change);
            Assert.Equal(configured.Values.OfType<AccessKey>().Select(static key => key.Id).Distinct().Order(), InForce);
            _state = CatalogState.Empty.Apply(_state.Snapshot());
            _answers.Clear();
            foreach (var node in _members.Where(_ => random.Next(2) == 0)) Say(node, configured[node] = keys[random.Next(keys.Length)]);
        }
    }

    private static AccessKey KeyOf(char letter) => new AccessOptions { AdminKey = new string(letter, 32) }.Key!;

    private void Say(string node, AccessKey? key, int allowed = FeatureLevel.Latest) =>
        _answers[node] = new NodeIntroduction("c", 32, 16, 1.1, NodeFormat.Version, Now, node, 1, "z", false)
        {
            ReleaseLevel = FeatureLevel.Latest,
            AllowedLevel = allowed,
            Credentials = new($"{node} with {key?.Id}", key),
        };

    private CatalogState Follow(string? stillRuns = null) => _state =
        _state.FollowMembers(_members, _answers, node => node == stillRuns, Now).Change is { } change ? _state.Apply(change) : _state;
}
