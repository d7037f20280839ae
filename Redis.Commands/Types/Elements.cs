using System.Globalization;
using OrleansKv.Redis.Commands.Pages;
using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Types;

/// <summary>What the commands of the four collections share.</summary>
internal static class Elements
{
    private const long LeastPage = 1_000, UsualPage = 10, HashSteps = 2;

    public const string BadKeyCount = "ERR numkeys should be greater than 0";
    public const string BadLimit = "ERR LIMIT can't be negative";

    public static Reply Name(Entry entry) => Reply.Bulk(entry.Name);

    public static Reply Value(Entry entry) => Reply.Bulk(entry.Value);

    public static Reply Score(Entry entry) => Reply.Double(entry.Score);

    public static Reply Names(Entry[] entries) => Reply.Array(entries.Select(Name));

    /// <summary>Each name, followed by its value or score.</summary>
    public static IEnumerable<Reply> Flat(IEnumerable<Entry> entries, Func<Entry, Reply> second)
    {
        foreach (var entry in entries)
        {
            yield return Name(entry);
            yield return second(entry);
        }
    }

    public static Reply Pairs(Entry[] entries, Func<Entry, Reply> second, bool isNested) =>
        Reply.Array(isNested ? entries.Select(entry => Reply.Array(Name(entry), second(entry))) : Flat(entries, second));

    public static Reply RemoveNamed(Collection items, byte[][] args)
    {
        var before = items.Count;
        foreach (var name in args.AsSpan(2))
            if (items.IndexOf(name) is >= 0 and var index) items.RemoveAt(index);
        return Reply.Integer(before - items.Count);
    }

    /// <summary>In the order in which Redis shows a small collection: a set of integers is ascending.</summary>
    public static Entry[] InOrder(Collection items) => items.Type == KeyType.Set ? InSetOrder(items.All()) : items.All();

    public static Entry[] InSetOrder(Entry[] entries)
    {
        var numbers = new long[entries.Length];
        for (var i = 0; i < entries.Length; i++)
            if (!TryInteger(entries[i].Name.Span, out numbers[i])) return entries;
        Array.Sort(numbers, entries);
        return entries;
    }

    /// <summary>The arguments of LMPOP and ZMPOP.</summary>
    public static (bool FromEnd, long Count) ReadPop(byte[][] args, string start, string end)
    {
        var keys = AtLeast(1, args[1], BadKeyCount);
        if (keys >= args.Length - 2) throw SyntaxError();
        var options = args.AsSpan((int)keys + 2);
        var side = OneOf(options[0], start, end) ?? throw SyntaxError();
        if (options.Length == 1) return (side == end, 1);
        if (options.Length == 2 || !Is(options[1], "COUNT")) throw SyntaxError();
        var count = AtLeast(1, options[2], "ERR count should be greater than 0");
        return options.Length == 3 ? (side == end, count) : throw SyntaxError();
    }

    /// <summary>The key that LMPOP or ZMPOP pops from, after <see cref="ReadPop"/>.</summary>
    public static byte[]? FirstExisting(WorkingKey key, byte[][] args) =>
        args.Skip(2).Take((int)Integer(args[1])).FirstOrDefault(name => key.Peer(name).Exists);

    /// <summary>HRANDFIELD, SRANDMEMBER and ZRANDMEMBER.</summary>
    public static Reply RandomOf(WorkingKey key, KeyType type, byte[][] args)
    {
        if (args.Length == 2) return Sample(key, key.As(type), -1) is [var one] ? Name(one) : Reply.Null;
        var count = Negatable(args[2]);
        if (args.Length == 3) return Names(Sample(key, key.As(type), count));
        if (args.Length > 4 || !Is(args[3], type == KeyType.Hash ? "WITHVALUES" : "WITHSCORES")) throw SyntaxError();
        if (Math.Abs(count) > long.MaxValue / 2) return Reply.Error("ERR value is out of range");
        return Pairs(Sample(key, key.As(type), count), type == KeyType.Hash ? Value : Score, key.Context.IsResp3);
    }

    /// <summary>
    /// HSCAN, SSCAN and ZSCAN. Each call reads the whole of a small collection, so one call returns all of it. A large COUNT
    /// is kept: scripts choose it so that a page fits into <c>unpack</c>.
    /// </summary>
    public static Reply ScanOf(WorkingKey key, KeyType type, byte[][] args, Func<Entry, Reply>? second)
    {
        var text = CString(args[2]);
        var (cursor, count) = (0UL, 0L);
        var digits = text is [(byte)'+' or (byte)'-', ..] ? text[1..] : text;
        if (!text.IsEmpty && !ulong.TryParse(digits, NumberStyles.None, null, out cursor)) return Reply.Error("ERR invalid cursor");
        var items = key.As(type);
        byte[]? pattern = null;
        for (var i = 3; key.Exists && i < args.Length; i += 2)
        {
            if (i + 1 == args.Length) throw SyntaxError();
            if (Is(args[i], "MATCH")) pattern = args[i + 1];
            else if (!Is(args[i], "COUNT") || (count = Integer(args[i + 1])) < 1) throw SyntaxError();
        }
        var (page, next) = items is PagedCollection paged ? paged.ScanFrom(cursor, count > 0 ? count : UsualPage)
            : count >= LeastPage && items.Count > count ? PageOf(key.Budget, items, cursor, count)
            : (InOrder(items), 0);
        var found = page.Where(entry => pattern is null or [(byte)'*'] || Matches(key.Budget, pattern, entry.Name.Span));
        return Reply.Array(Reply.Bulk(Digits(next)), Reply.Array(second is null ? found.Select(Name) : Flat(found, second)));
    }

    /// <summary>So many random indexes. A negative count allows repeats.</summary>
    public static int[] Pick(WorkingKey key, Collection items, long count)
    {
        var picks = new int[Math.Abs(count)];
        // A Fisher-Yates shuffle that stores only what it has moved.
        var moved = new Dictionary<int, int>();
        for (var i = 0; i < picks.Length; i++)
        {
            var pick = key.Context.Random.Next(count < 0 ? 0 : i, items.Count);
            picks[i] = moved.GetValueOrDefault(pick, pick);
            if (count > 0) moved[pick] = moved.GetValueOrDefault(i, i);
        }
        items.Expect(picks.Distinct().Select(static index => (index, 1)));
        return picks;
    }

    /// <summary>A cursor is a hash of names, so it holds while elements come and go.</summary>
    private static (Entry[] Page, long Next) PageOf(Budget budget, Collection items, ulong cursor, long count)
    {
        budget.Spend(items.Count * HashSteps);
        var all = items.All();
        var hashes = Array.ConvertAll(all, static entry => CollectionFormat.HashOf(entry.Name.Span));
        var left = hashes.Count(hash => hash >= cursor);
        var end = left <= count ? 1L << 32 : (long)cursor + 1 + (((1L << 32) - (long)cursor) * count / left);
        return ([.. all.Where((_, i) => hashes[i] >= cursor && hashes[i] < end)], end >> 32 == 0 ? end : 0);
    }

    private static bool Matches(Budget budget, byte[] pattern, ReadOnlySpan<byte> name)
    {
        var left = budget.Steps;
        var isMatch = Glob.Matches(pattern, name, ref left);
        budget.Spend(budget.Steps - Math.Max(left, 0));
        // This fails if the match gave up.
        budget.Spend(1);
        return isMatch;
    }

    // A negative count allows repeats.
    private static Entry[] Sample(WorkingKey key, Collection items, long count)
    {
        if (items.Count == 0) return [];
        if (count >= items.Count) return items.Type == KeyType.ZSet ? items.Slice(0, items.Count, isReversed: true) : InOrder(items);
        key.Budget.SpendOnRepeats(Math.Abs(count));
        return Array.ConvertAll(Pick(key, items, count), index => items[index]);
    }
}
