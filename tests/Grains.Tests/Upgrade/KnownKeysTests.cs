using OrleansKv.Upgrade;

namespace OrleansKv.Access;

public sealed class KnownKeysTests
{
    private static readonly DateTimeOffset Now = new(2026, 1, 2, 3, 4, 5, TimeSpan.Zero);

    [Fact]
    public void A_withdrawn_key_stays_so_in_whatever_order_nodes_hear_of_it()
    {
        var text = AccessKeyText.Create();
        var made = Key(text);
        var withdrawn = made with { Hash = "", Grants = [], WithdrawnAt = Now };
        foreach (var news in new[] { new[] { made, withdrawn }, [withdrawn, made], [made, withdrawn, made] })
        {
            var catalog = new KnownKeys();
            foreach (var key in news) catalog.Join([key], Now);
            // It does not fall open.
            Assert.True(catalog.IsOn);
            Assert.Equal(withdrawn, Assert.Single(catalog.All));
        }
    }

    [Fact]
    public void It_tells_what_others_lack_who_know_less()
    {
        var (a, b) = (Key(AccessKeyText.Create()), Key(AccessKeyText.Create()));
        var catalog = new KnownKeys();
        catalog.Join([a, b with { WithdrawnAt = Now }], Now);
        Assert.Equal(2, catalog.Beyond([]).Length);
        Assert.Equal([b.Id], catalog.Beyond([a, b]).Select(static key => key.Id));
        Assert.Empty(catalog.Beyond([a, b with { WithdrawnAt = Now.AddDays(1) }]));
    }

    [Fact]
    public void Keys_that_have_expired_long_ago_are_forgotten_and_not_learnt_again()
    {
        var (lasting, past) = (Key(AccessKeyText.Create()), Key(AccessKeyText.Create()) with { ExpiresAt = Now });
        var catalog = new KnownKeys();
        catalog.Join([lasting, past], Now);
        Assert.Equal(2, catalog.All.Length);
        catalog.Join([past], Now.AddDays(31));
        Assert.Equal(lasting, Assert.Single(catalog.All));
    }

    [Fact]
    public void Keys_come_back_as_they_were_stored()
    {
        var key = Key(AccessKeyText.Create()) with { ExpiresAt = Now };
        var read = Assert.Single(AccessDocument.Read(AccessDocument.Write([key]).AsSpan()));
        Assert.Equal(key with { Grants = [] }, read with { Grants = [] });
        Assert.Equal(key.Grants.AsEnumerable(), read.Grants);
    }

    private static AccessKey Key(string text) =>
        new(AccessKeyText.IdOf(text), "k", AccessKeyText.HashOf(text), Now, null, [new AccessGrant("b", AccessRights.Read)]);
}
