using System.Text;
using OrleansKv.Coordination;
using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Redis.Listener.Scripts;

namespace OrleansKv.Redis;

public sealed class ScriptCacheTests
{
    private readonly Records _records = new();
    private readonly Clock _clock = new();

    [Fact]
    public async Task A_flood_of_scripts_stays_bounded_and_evicts_neither_a_loaded_one_nor_one_in_use()
    {
        var cache = NewNode();
        await AddAsync(cache, "loaded", isLoaded: true);
        await AddAsync(cache, "in use");
        foreach (var some in Enumerable.Range(0, 40_000).Chunk(5_000))
        {
            await Task.WhenAll(some.Select(number => AddAsync(cache, $"{number,100}")));
            Assert.True(await HasAsync(cache, "in use"));
        }

        Assert.InRange(cache.Count, 1, ScriptCache.MaxBytes / 350);
        Assert.InRange(_records.Held.Values.Sum(static record => record.Value!.Length), 1, ScriptCache.Slots * 16 * 150);
        Assert.True(await HasAsync(NewNode(), "loaded") && await HasAsync(NewNode(), $"{39_999,100}"));
        Assert.False(await HasAsync(cache, $"{0,100}"));
    }

    [Fact]
    public async Task Nodes_that_load_at_once_lose_no_script()
    {
        ScriptCache[] nodes = [NewNode(), NewNode(), NewNode()];
        await Task.WhenAll(Enumerable.Range(0, 1_000).Select(number => AddAsync(nodes[number % 3], $"{number}", isLoaded: true)));
        for (var number = 0; number < 1_000; number++) Assert.True(await HasAsync(nodes[(number + 1) % 3], $"{number}"));
    }

    [Fact]
    public async Task A_node_that_is_cut_off_keeps_its_scripts_and_learns_of_a_flush_when_it_is_back()
    {
        var cache = NewNode();
        await AddAsync(cache, "a");
        await NewNode().FlushAsync();
        (_records.Error, _clock.Seconds) = (new(KvErrorCode.QuorumNotMet, "No majority."), 1);
        Assert.True(await HasAsync(cache, "a"));
        Assert.Equal(_records.Error, await AddAsync(cache, "b", isLoaded: true));
        (_records.Error, _clock.Seconds) = (null, 3);
        Assert.False(await HasAsync(cache, "a"));
    }

    private static async Task<RequestError?> AddAsync(ScriptCache cache, string text, bool isLoaded = false)
    {
        var source = Encoding.ASCII.GetBytes(text);
        await cache.RefreshAsync();
        return await cache.AddAsync(ScriptSource.Sha1Of(source), source, isLoaded);
    }

    private static async Task<bool> HasAsync(ScriptCache cache, string text) =>
        await cache.FindAsync(Encoding.ASCII.GetBytes(ScriptSource.Sha1Of(Encoding.ASCII.GetBytes(text)))) is { } source
        && Encoding.ASCII.GetString(source) == text;

    private ScriptCache NewNode() => new(_records, _clock);

    private sealed class Clock : TimeProvider
    {
        public long Seconds { get; set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Seconds;
    }

    private sealed class Records : IScriptRecords
    {
        public Dictionary<string, (RequestError? Error, byte[]? Value, long Revision)> Held { get; } = [];

        public RequestError? Error { get; set; }

        public Task<(RequestError? Error, byte[]? Value, long Revision)> ReadAsync(string key)
        {
            lock (Held) return Task.FromResult(Error is null ? Held.GetValueOrDefault(key) : (Error, null, 0));
        }

        public async Task<RequestError?> WriteAsync(string key, byte[] value, long? ifRevision)
        {
            await Task.Yield();
            lock (Held)
            {
                var revision = Held.GetValueOrDefault(key).Revision;
                if (revision != (ifRevision ?? revision)) return new(KvErrorCode.PreconditionFailed, "It has changed.");
                Held[key] = (null, value, revision + 1);
                return null;
            }
        }
    }
}
