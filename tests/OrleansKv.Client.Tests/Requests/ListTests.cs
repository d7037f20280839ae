using OrleansKv.Client.Fixtures;
using OrleansKv.Client.Transport;

namespace OrleansKv.Client.Requests;

public sealed class ListTests
{
    private readonly FakeTransport _transport = new("a", "b");

    [Fact]
    public async Task A_page_that_fails_is_asked_again_and_no_name_is_given_twice()
    {
        _transport.Pages[""] = new ListPage(["k1", "k2"], "t1");
        _transport.Pages["t1"] = new ListPage([], "t2");
        _transport.Pages["t2"] = new ListPage(["k3"], null);
        var tries = 0;
        _transport.Answer = (_, _) => ++tries % 2 == 0 ? Task.FromResult(0L) : throw KvErrors.Broken("gone", new IOException());
        Assert.Equal(["k1", "k2", "k3"], await AllAsync(Client().ListKeysAsync("b")));
        Assert.Equal(6, tries);
        Assert.Equal(["k1", "k2", "k3"], await AllAsync(Client().ListBucketsAsync()));
    }

    [Fact]
    public async Task A_list_that_cannot_go_on_fails_after_what_came()
    {
        _transport.Pages[""] = new ListPage(["k1"], "t1");
        var tries = 0;
        _transport.Answer = (_, _) => ++tries == 1 ? Task.FromResult(0L) : throw KvErrors.Broken("gone", new IOException());
        var seen = new List<string>();
        var failure = await Assert.ThrowsAsync<KvException>(async () =>
        {
            await foreach (var key in Client().ListKeysAsync("b")) seen.Add(key);
        });
        Assert.Equal(KvCodes.ClusterUnavailable, failure.Code);
        Assert.Equal(["k1"], seen);
    }

    [Fact]
    public async Task Only_the_last_page_may_be_empty()
    {
        _transport.Pages[""] = new ListPage([], "t1");
        _transport.Pages["t1"] = new ListPage(["k1"], "t2");
        _transport.Pages["t2"] = new ListPage([], null);
        var page = await Client().ListValuesPageAsync("b");
        Assert.Equal(("k1", "t2"), (Assert.Single(page.Items).Key, page.Next));
        Assert.Empty((await Client().ListValuesPageAsync("b", new() { After = page.Next })).Items);
    }

    [Fact]
    public void What_cannot_be_listed_is_refused_at_once()
    {
        var client = Client();
        client.ListKeysAsync("b", new KvListOptions { Prefix = new string('k', 1_024), PageSize = 10_000 });
        KvListOptions[] bad = [new() { PageSize = 0 }, new() { PageSize = 10_001 }, new() { Prefix = new string('k', 1_025) }, new() { Prefix = "\ud800" }];
        foreach (var options in bad) Assert.Equal(KvCodes.InvalidArgument, Assert.Throws<KvException>(() => { client.ListKeysAsync("b", options); }).Code);
        Assert.Equal(KvCodes.InvalidArgument, Assert.Throws<KvException>(() => { client.ListKeysAsync("a b"); }).Code);
    }

    private FakeTransportClient Client() =>
        new(new KvClientOptions { RetryDelay = TimeSpan.FromMilliseconds(1), MaxRetryDelay = TimeSpan.FromMilliseconds(1) }, _transport, null, null, static () => 0);

    private static async Task<List<string>> AllAsync(IAsyncEnumerable<string> names)
    {
        var all = new List<string>();
        await foreach (var name in names) all.Add(name);
        return all;
    }
}
