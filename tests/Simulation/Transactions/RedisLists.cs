using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Commands.Pages;
using OrleansKv.Redis.Commands.Values;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Transactions;

/// <summary>The lists of transactions as Redis lists. With the simulator's sizes, a few elements take several pages.</summary>
internal static class RedisLists
{
    /// <summary>Begins their keys.</summary>
    public const char Prefix = 'c';

    public static readonly string MediaType = CollectionFormat.MediaTypeOf(KeyType.List);

    public static bool Has(ObjectKey key) => key.Key[0] == Prefix;

    public static byte[][] CommandOf(ListStep step) =>
        [.. (step.Element is null ? "LRANGE k 0 -1" : $"RPUSH k {step.Element}").Split(' ').Select(Encoding.ASCII.GetBytes)];

    /// <exception cref="InvalidDataException">The reply is an error, as for a missing page.</exception>
    public static int[] Parse(byte[] reply) => Encoding.ASCII.GetString(reply) is ['*' or ':', ..] and var text
        ? [.. text.Split("\r\n").Where(static line => line is [>= '0' and <= '9', ..]).Select(NumberOf)]
        : throw new InvalidDataException($"A list's command has failed: {Encoding.ASCII.GetString(reply)}");

    /// <summary>The form of a small list, which replaces all pages.</summary>
    public static ImmutableArray<byte> BytesOf(int[] list) =>
    [
        CollectionFormat.Version,
        .. list.SelectMany(static each => CollectionFormat.Encode(KeyType.List, new(Encoding.ASCII.GetBytes($"{each}")))),
    ];

    public static int[] Read(ValueContent content, Func<PageId, byte[]?> pages) =>
        Parse(Run(ValueOf(content, new(id => pages(id) ?? throw new InvalidDataException("A head lacks a page."))), new(default)).Reply);

    /// <summary>
    /// Runs a key's steps on its locked value, as the Redis listener does. Returns what the reads saw, and the write. Null if pages could
    /// not be read or stored.
    /// </summary>
    public static async Task<(List<int[]> Seen, RegisterOperation? Write)?> RunAsync(
        SimulatedNode node, ValueContent? content, List<ListStep> steps)
    {
        var (store, key) = (node.Service<CollectionPages>(), steps[0].Key);
        var (source, seen) = (store.Cache.SourceOf(key), new List<int[]>());
        var value = content is null ? null : ValueOf(content, source);
        while (seen.Count < steps.Count)
        {
            try
            {
                var (next, reply) = Run(value, steps[seen.Count]);
                // After an abort, the pages of what it had locked may be gone.
                if (source.HasAbsent) return null;
                value = next;
                seen.Add(Parse(reply));
            }
            catch (PagesNeededException)
            {
                if (await store.FetchAsync(key, source) is not null) return null;
            }
        }

        if (steps.TrueForAll(static step => step.Element is null)) return (seen, null);
        var spill = value!.IsPaged && steps[0].Element % 2 == 0 ? PagedHead.Read(value.Bytes).Spill() : null;
        if (spill is not null && await store.StoreAsync(key, spill.Value.Pages) is not null) return null;
        var written = ValueChecksum.Create([.. spill?.Head.Write() ?? value.Bytes], MediaType);
        var amount = spill is null ? RegisterOperation.KeepsPages : RegisterOperation.FollowsPages;
        return (seen, new(RegisterAction.Put) { Content = written, Amount = amount });
    }

    private static int NumberOf(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static StoredValue ValueOf(ValueContent content, PageSource pages) =>
        new(ImmutableCollectionsMarshal.AsArray(content.Value)!, content.ContentType, null) { Pages = pages };

    private static (StoredValue? Value, byte[] Reply) Run(StoredValue? value, ListStep step)
    {
        var (next, _, replies) = KeyCommands.Run(value, [CommandOf(step)], new(0, 1 << 20, false, new Random(0)) { MayPage = true });
        return (next, replies[0]);
    }
}
