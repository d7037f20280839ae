using FsCheck;
using FsCheck.Fluent;
using OrleansKv.Access;
using OrleansKv.Admission.Load;
using OrleansKv.Client.Api.Fakes;

namespace OrleansKv.Client.Api.Access;

public sealed class HotKeysTests : ApiTest
{
    [Fact]
    public void No_count_is_too_low_and_none_is_further_off_than_it_says() => Prop.ForAll(
        Gen.Choose(0, 12).ArrayOf().ToArbitrary(),
        static things =>
        {
            var items = new FrequentItems<int>(4);
            foreach (var thing in things) items.Add(thing);
            var top = items.Top(4);
            var counts = things.CountBy(static thing => thing).ToDictionary();
            return top.All(entry => entry.Least <= counts[entry.Item] && counts[entry.Item] <= entry.Most)
                && counts.Where(entry => entry.Value > things.Length / 4).All(entry => top.Any(shown => shown.Item == entry.Key));
        }).QuickCheckThrowOnFailure();

    [Fact]
    public async Task Keys_are_counted_while_somebody_looks()
    {
        await GetAsync(Object("before"));
        var hot = GetAsync("/v1/cluster/hot?seconds=1&limit=1");
        while (!hot.IsCompleted)
        {
            await GetAsync(Object("a%2Fb"));
            await GetAsync(Object("a%2Fb"));
            await GetAsync(Object("seldom"));
        }

        var key = Assert.Single((await JsonAsync(await hot)).GetProperty("keys").EnumerateArray());
        Assert.Equal(("b", "a/b"), (key.GetProperty("bucket").GetString(), key.GetProperty("key").GetString()));
        Assert.True(key.GetProperty("atLeast").GetDouble() > 0);
    }

    [Fact]
    public async Task What_is_refused_is_not_counted()
    {
        Cluster.Keys = GateTests.KeyOf([new AccessGrant(null, AccessRights.Administer), new AccessGrant("b", AccessRights.Read)]);
        var key = ("Authorization", $"Bearer {GateTests.Secret}");
        var hot = GetAsync("/v1/cluster/hot?seconds=1", key);
        while (!hot.IsCompleted)
        {
            await GetAsync(Object("refused"));
            await GetAsync(Object("read"), key);
        }

        var counted = (await JsonAsync(await hot)).GetProperty("keys").EnumerateArray();
        Assert.Equal(["read"], counted.Select(static each => each.GetProperty("key").GetString()));
    }
}
