using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Commands.Pages;
using OrleansKv.Redis.Commands.Values;
using OrleansKv.Redis.Differential;

namespace OrleansKv.Redis.Pages;

/// <summary>Stands for the listener and the store. It has no cache, and keeps only the pages that a key's head leads to.</summary>
internal sealed class PagedStore
{
    private readonly Dictionary<ScriptKey, Dictionary<PageId, byte[]>> _pages = [];
    private int _seed;

    public Dictionary<ScriptKey, StoredValue?> Values { get; } = [];

    /// <summary>Of the last command: how often it ran, the pages that it fetched, and the bytes that it wrote.</summary>
    public (int Runs, int Fetched, long Written) Cost { get; private set; }

    public int PagesStored { get; private set; }

    public static ScriptKey KeyOf(string name) => new(0, Resp.Bytes([name])[0]);

    public bool IsPaged(string name) => Values.GetValueOrDefault(KeyOf(name))?.IsPaged == true;

    public Dictionary<PageId, byte[]> PagesOf(string name) => _pages[KeyOf(name)];

    public Resp Call(params string[] words)
    {
        var given = Values.ToDictionary(
            static each => each.Key, static each => each.Value is { } value ? value with { Pages = new() } : null);
        var command = KeySetStore.Parse(0, Resp.Bytes(words));
        foreach (var name in command.Spec.KeysOf(command.Words, 0, 16)) given.TryAdd(name, null);
        var context = new CommandContext(Now: 1, MaxValueBytes: 1 << 20, IsResp3: false, new Random(0)) { MayPage = true };
        var earlier = KeySetBatch.WithSeed(++_seed);
        for (Cost = (1, 0, 0); ; Cost = Cost with { Runs = Cost.Runs + 1 })
        {
            try
            {
                var batch = KeySetBatch.Run(given, [command], context, new(Databases: 16, MaxKeys: 100, MaxKeyBytes: 200), earlier);
                foreach (var (key, value) in batch.Changes) Keep(key, value);
                return Resp.Parse(batch.Replies![0]);
            }
            catch (PagesNeededException)
            {
                var needed = given.SelectMany(static each => each.Value?.Pages!.Needed ?? [], static (each, id) => (each, id)).ToList();
                Assert.NotEmpty(needed);
                foreach (var ((key, value), id) in needed) value!.Pages!.Add(id, _pages[key].GetValueOrDefault(id));
                Cost = Cost with { Fetched = Cost.Fetched + needed.Count };
            }
        }
    }

    private void Keep(ScriptKey key, StoredValue? value)
    {
        var (pages, head) = (_pages.GetValueOrDefault(key) ?? [], value is null ? null : PagedHead.Find(value.Bytes, value.MediaType));
        Cost = Cost with { Written = Cost.Written + (value?.Bytes.Length ?? 0) };
        if (head?.Spill() is var (rest, spilled))
        {
            foreach (var (id, page) in spilled) pages[id] = page;
            PagesStored += spilled.Count;
            value = value! with { Bytes = rest.Write() };
        }

        (Values[key], _pages[key]) = (value, head is null ? [] : new(head.Reachable(pages)));
    }
}
