using OrleansKv.Redis.Commands.Pages;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.Pages;

/// <summary>What commands read and write of a collection of 100,000 elements, without a cache.</summary>
[Trait("Part", "long")]
public sealed class PagedCostTests
{
    private const int Count = 100_000;

    private readonly PagedStore _store = new();

    [Theory]
    [InlineData("HSET", "HGET k m7", 3)]
    [InlineData("HSET", "HSET k m7 other", 3)]
    [InlineData("HSET", "HLEN k", 0)]
    [InlineData("HSET", "HSCAN k 123456789", 6)]
    [InlineData("SADD", "SPOP k", 3)]
    [InlineData("ZADD", "ZRANK k m77777", 6)]
    [InlineData("ZADD", "ZINCRBY k 50000 m7", 9)]
    [InlineData("ZADD", "ZRANGEBYSCORE k 500 510", 30)]
    [InlineData("RPUSH", "LINDEX k 50000", 3)]
    [InlineData("RPUSH", "LTRIM k 40000 60000", 6)]
    [InlineData("RPUSH", "EXPIRE k 100", 0)]
    [InlineData("RPUSH", "DEL k", 0)]
    public void One_element_a_count_or_a_rank_takes_a_few_pages(string fill, string command, int mostPages)
    {
        Fill(fill);
        Assert.False(_store.Call(command.Split(' ')).IsError);
        Assert.InRange(_store.Cost.Fetched, 0, mostPages);
        Assert.InRange(_store.Cost.Written, 0, 48 << 10);
    }

    [Fact]
    public void An_imported_score_of_minus_zero_sorts_as_zero()
    {
        var head = PagedCollection.HeadOf(KeyType.ZSet, [Entry.Scored("a"u8.ToArray(), 0), Entry.Scored("b"u8.ToArray(), -0.0)]);
        _store.Values[PagedStore.KeyOf("k")] = new(head, CollectionFormat.MediaTypeOf(KeyType.ZSet), null);
        Assert.Equal(("0", "1"), (_store.Call("ZRANK", "k", "a").Text, _store.Call("ZRANK", "k", "b").Text));
    }

    [Theory]
    [InlineData("RPUSH", "LPOS k none", 16)]
    [InlineData("RPUSH", "LREM k -1 none", 16)]
    [InlineData("HSET", "HGETALL k", 3)]
    [InlineData("SADD", "SPOP k 5000", 3)]
    [InlineData("ZADD", "ZREMRANGEBYRANK k 100 50000", 5)]
    [InlineData("ZADD", "RENAME k other", 3)]
    public void A_command_that_needs_many_pages_runs_a_few_times(string fill, string command, int mostRuns)
    {
        Fill(fill);
        Assert.False(_store.Call(command.Split(' ')).IsError);
        Assert.InRange(_store.Cost.Runs, 1, mostRuns);
    }

    [Fact]
    public void The_pages_of_many_members_are_fetched_together()
    {
        Fill("ZADD");
        _store.Call(["ZADD", "k", .. Enumerable.Range(0, 500).SelectMany(static i => (string[])[$"{i * 31}", $"m{i * 199}"])]);
        Assert.InRange(_store.Cost.Runs, 1, 6);
    }

    [Fact]
    public void Many_random_writes_share_each_page_that_is_written()
    {
        Fill("ZADD");
        var (random, before) = (new Random(1), _store.PagesStored);
        for (var i = 0; i < 200; i++)
        {
            var pairs = Enumerable.Range(0, 100).SelectMany(j => (string[])[$"{random.Next(Count)}", $"n{i}-{j}"]);
            _store.Call(["ZADD", "k", .. pairs]);
        }

        Assert.InRange(_store.PagesStored - before, 1, 20_000 / 5);
        Assert.Equal($"{Count + 20_000}", _store.Call("ZINTERCARD", "1", "k").Text);
    }

    [Fact]
    public void A_scan_finds_all_that_stays_while_others_come_and_go()
    {
        Fill("SADD");
        var (found, cursor) = (new HashSet<string>(), "0");
        for (var round = 0; round == 0 || cursor != "0"; round++)
        {
            var page = _store.Call("SSCAN", "k", cursor, "COUNT", "2000");
            found.UnionWith(page.Items[1].Items.Select(static item => item.Text));
            cursor = page.Items[0].Text;
            _store.Call([round % 2 == 0 ? "SADD" : "SREM", "k", .. Enumerable.Range(0, 300).Select(i => $"other{round / 2}-{i}")]);
        }

        Assert.Equal(Count, found.Count(static name => name[0] == 'm'));
    }

    [Fact]
    public void A_missing_page_fails_the_commands_that_need_it_and_changes_nothing()
    {
        Fill("RPUSH");
        _store.PagesOf("k").Remove(_store.PagesOf("k").Keys.First());
        Assert.Equal(TreePages.Absent, _store.Call("LPOP", "k", "10").Text);
        Assert.Equal(($"m{Count - 1}", $"{Count}"), (_store.Call("LINDEX", "k", "-1").Text, _store.Call("LLEN", "k").Text));
    }

    [Fact]
    public void An_element_past_the_limit_of_a_value_is_refused_and_changes_nothing()
    {
        Fill("HSET");
        var refusal = _store.Call("HSET", "k", "new", "v", "m1", new('x', (1 << 20) + 1));
        Assert.Contains("MaxValueBytes", refusal.Text, StringComparison.Ordinal);
        Assert.Equal($"{Count}", _store.Call("HLEN", "k").Text);
    }

    [Fact]
    public void No_bytes_of_a_head_make_a_command_throw()
    {
        _store.Call(["ZADD", "k", .. Enumerable.Range(0, 3_000).SelectMany(static i => (string[])[$"{i}", $"member{i}"])]);
        var (key, random) = (PagedStore.KeyOf("k"), new Random(1));
        var (sound, pages) = (_store.Values[key]!, _store.PagesOf("k"));
        for (var i = 0; i < 2_000; i++)
        {
            byte[] bytes = [.. sound.Bytes];
            bytes[random.Next(1, i % 2 == 0 ? 60 : bytes.Length)] = (byte)random.Next(256);
            _store.Values[key] = sound with { Bytes = bytes };
            _store.Call(random.GetItems<string[]>([["ZRANGE", "k", "0", "-1"], ["ZRANK", "k", "member5"], ["ZSCAN", "k", "0"]], 1)[0]);
        }

        _store.Values[key] = sound;
        Assert.Equal((pages, "5"), (_store.PagesOf("k"), _store.Call("ZRANK", "k", "member5").Text));
    }

    private void Fill(string command) => _store.Call(
    [
        command, "k",
        .. Enumerable.Range(0, Count).SelectMany(i => (string[])(command switch
        {
            "HSET" => [$"m{i}", "value"],
            "ZADD" => [$"{i}", $"m{i}"],
            _ => [$"m{i}"],
        })),
    ]);
}
