using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;
using OrleansKv.DataTypes;
using OrleansKv.Storage;
using OrleansKv.Versioning;

namespace OrleansKv.Listing;

/// <summary>
/// A replica's keys of one bucket in the order of their names, so that a page is found without a walk over the others. Used from the turns
/// of one activation only.
/// </summary>
/// <param name="areCells">Whether the keys are cells of values of a data type. Of these it is also known which are there: a set that is
/// used as a queue has had many more elements than it has.</param>
internal sealed class OrderedNames(bool areCells = false)
{
    private const int ReadsAtOnce = 32;

    private readonly SortedSet<string> _names = new(StringComparer.Ordinal);

    /// <summary>Apart from the order, which most writes leave as it is.</summary>
    private readonly Dictionary<string, (uint Digest, bool HasOneVersion)> _digests = new(StringComparer.Ordinal);

    /// <summary>Cells that are known only by a digest, which does not tell a removed one from one that expires.</summary>
    private readonly SortedSet<string> _unread = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Task> _reading = new(StringComparer.Ordinal);

    /// <summary>The cells that are there. A value's expiring ones are complete after <see cref="CompleteAsync"/>.</summary>
    public PresentCells Present { get; } = new();

    /// <summary>The number of keys.</summary>
    public int Count => _digests.Count;

    /// <summary>When it was last used, as a timestamp.</summary>
    public long UsedAt { get; set; }

    /// <summary>Takes note of what the store holds of a key.</summary>
    /// <param name="name">The key.</param>
    /// <param name="digest">The digest of its version set; null when it holds nothing.</param>
    /// <param name="set">The version set, if it is at hand.</param>
    public void Note(string name, uint? digest, VersionSet? set = null)
    {
        var before = EndOf(name);
        if (digest is not { } now)
        {
            if (_digests.Remove(name)) _names.Remove(name);
            if (_digests.Count < _digests.Capacity / 4) _digests.ShrinkIfSparse();
        }
        else
        {
            ref var held = ref CollectionsMarshal.GetValueRefOrAddDefault(_digests, name, out var isKnown);
            held = (now, set?.Siblings.Length == 1);
            if (!isKnown) _names.Add(name);
        }

        if (!areCells) return;
        var mayEnd = digest is { } known && RecordDigest.MayEnd(known);
        if (mayEnd && set is null) _unread.Add(name);
        else _unread.Remove(name);
        Present.Change(name, before, mayEnd ? CellExpiry.EndOf(set ?? VersionSet.Empty) : digest is null ? 0 : CellExpiry.Never);
    }

    /// <summary>The digest of what the store holds of a key; null when it holds nothing.</summary>
    public uint? DigestOf(string name) => _digests.TryGetValue(name, out var held) ? held.Digest : null;

    /// <summary>True for a key that is known to have no siblings.</summary>
    public bool HasOneVersion(string name) => _digests.GetValueOrDefault(name).HasOneVersion;

    /// <summary>True for a key with a value that does not end, and for a cell that has not expired by a time.</summary>
    public bool Holds(string name, long at = 0) => EndOf(name) > at;

    /// <summary>Reads those cells of a value that may expire, once after a start. Concurrent callers share the work.</summary>
    /// <param name="cell">The name of one of its cells, or their prefix.</param>
    /// <param name="read">Reads a cell; null if it is damaged.</param>
    public async ValueTask CompleteAsync(string cell, Func<string, ValueTask<VersionSet?>> read)
    {
        if (_unread.Count == 0) return;
        var prefix = CellNames.PrefixOf(CellNames.ValueOf(cell).ToString());
        if (!_reading.TryGetValue(prefix, out var reading)) _reading[prefix] = reading = ReadAllAsync();
        try
        {
            await reading;
        }
        finally
        {
            _reading.Remove(prefix);
        }

        async Task ReadAllAsync()
        {
            while (From(_unread, prefix).TakeWhile(IsOfValue).Take(ReadsAtOnce).ToList() is { Count: > 0 } names)
            {
                await Task.WhenAll(names.Select(ReadAsync));
                await Task.Yield();
            }
        }

        bool IsOfValue(string name) => name.StartsWith(prefix, StringComparison.Ordinal);

        async Task ReadAsync(string name)
        {
            var set = await read(name);
            // A write in the meantime has noted it. A damaged one counts as present, so that readers ask other replicas.
            if (_unread.Remove(name)) Present.Change(name, 0, set is null ? CellExpiry.EndOfTime : CellExpiry.EndOf(set));
        }
    }

    private long EndOf(string name) =>
        DigestOf(name) is not { } digest ? 0 : RecordDigest.MayEnd(digest) ? Present.ExpiryOf(name) : CellExpiry.Never;

    /// <summary>Some keys in their order.</summary>
    /// <param name="prefix">What they begin with.</param>
    /// <param name="after">The one after which to begin; null: at the first.</param>
    /// <param name="maxKeys">The most keys.</param>
    /// <param name="maxBytes">The bytes in a message after which no more follow.</param>
    /// <param name="isLast">True when there are no more.</param>
    /// <param name="isGrouped">Whether one cell of each value is enough: one that is there, if any is.</param>
    /// <param name="onlyThere">Of cells, whether only those are wanted that are there.</param>
    /// <param name="at">The time at which they must be there, in Unix milliseconds.</param>
    public List<HeldName> Page(
        string prefix, string? after, int maxKeys, int maxBytes, out bool isLast, bool isGrouped = false, bool onlyThere = false,
        long at = 0)
    {
        var page = new List<HeldName>();
        isLast = true;
        var from = string.CompareOrdinal(after, prefix) > 0 ? after! : prefix;
        var bytes = 0L;
        foreach (var name in isGrouped ? OneOfEachValue(from) : From(onlyThere && areCells ? Present.Names : _names, from))
        {
            if (name == after) continue;
            if (!name.StartsWith(prefix, StringComparison.Ordinal)) break;
            if (onlyThere && areCells && !Holds(name, at)) continue;
            if (page.Count == maxKeys || bytes >= maxBytes)
            {
                isLast = false;
                break;
            }

            page.Add(new HeldName(name, _digests[name].Digest));
            bytes += page[^1].MaxBytes;
        }

        return page;
    }

    private static IEnumerable<string> From(SortedSet<string> names, string first) =>
        names.Count == 0 || string.CompareOrdinal(first, names.Max) > 0 ? [] : names.GetViewBetween(first, names.Max);

    /// <summary>Goes from value to value, however many cells each has.</summary>
    private IEnumerable<string> OneOfEachValue(string from)
    {
        while (First(_names, from) is { } any)
        {
            var value = CellNames.ValueOf(any).ToString();
            yield return First(Present.Names, any) is { } there && CellNames.ValueOf(there).SequenceEqual(value) ? there : any;
            from = CellNames.EndOf(value);
        }
    }

    private static string? First(SortedSet<string> names, string from) => From(names, from).FirstOrDefault();
}

/// <summary>A key that a replica holds, as listings know it.</summary>
/// <param name="Name">The key.</param>
/// <param name="Digest">The digest of its version set.</param>
internal readonly record struct HeldName(string Name, uint Digest)
{
    private const int Head = sizeof(ushort) + sizeof(uint);

    /// <summary>What it takes in a message, at most.</summary>
    public int MaxBytes => Head + Encoding.UTF8.GetMaxByteCount(Name.Length);

    /// <summary>Writes keys in one piece: of each the length of its name, the digest, and the name in UTF-8.</summary>
    public static ImmutableArray<byte> Pack(List<HeldName> names)
    {
        var buffer = new byte[names.Sum(static held => Head + Encoding.UTF8.GetByteCount(held.Name))];
        var rest = buffer.AsSpan();
        foreach (var (name, digest) in names)
        {
            var length = Encoding.UTF8.GetBytes(name, rest[Head..]);
            BinaryPrimitives.WriteUInt16LittleEndian(rest, (ushort)length);
            BinaryPrimitives.WriteUInt32LittleEndian(rest[sizeof(ushort)..], digest);
            rest = rest[(Head + length)..];
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(buffer);
    }

    /// <summary>Reads what <see cref="Pack"/> has written.</summary>
    /// <exception cref="InvalidDataException">It is cut short.</exception>
    public static List<HeldName> Unpack(ReadOnlySpan<byte> packed)
    {
        var names = new List<HeldName>();
        while (!packed.IsEmpty)
        {
            if (packed.Length < Head || packed.Length - Head < BinaryPrimitives.ReadUInt16LittleEndian(packed))
                throw new InvalidDataException("A list of keys is cut short.");
            var length = BinaryPrimitives.ReadUInt16LittleEndian(packed);
            names.Add(new HeldName(Encoding.UTF8.GetString(packed.Slice(Head, length)),
                BinaryPrimitives.ReadUInt32LittleEndian(packed[sizeof(ushort)..])));
            packed = packed[(Head + length)..];
        }

        return names;
    }
}

/// <summary>A key that replicas have listed.</summary>
/// <param name="Name">The key.</param>
/// <param name="HasValue">True when the answers alone show that it has a value: all replicas that have the key hold the same, and that does
/// not end.</param>
/// <param name="IsSame">True when all replicas that have the key hold the same.</param>
internal readonly record struct FoundName(string Name, bool HasValue, bool IsSame);

/// <summary>Joins what replicas have listed of one key range, each in the order of the names.</summary>
internal static class NameMerge
{
    /// <summary>The keys up to the one after which an answer may lack some.</summary>
    /// <param name="answers">The answers.</param>
    /// <param name="max">The most keys.</param>
    /// <param name="isLast">True when there are no more.</param>
    public static List<FoundName> Of(IEnumerable<HeldNames> answers, int max, out bool isLast)
    {
        var lists = answers.Select(static answer => (answer.IsLast, Names: HeldName.Unpack(answer.Keys.AsSpan()))).ToList();
        var end = lists.Where(static list => !list.IsLast).Select(static list => list.Names[^1].Name).Min(StringComparer.Ordinal);
        var found = lists.SelectMany(static list => list.Names).Where(held => end is null || string.CompareOrdinal(held.Name, end) <= 0)
            .GroupBy(static held => held.Name, static held => held.Digest, StringComparer.Ordinal)
            .OrderBy(static digests => digests.Key, StringComparer.Ordinal).ToList();
        isLast = end is null && found.Count <= max;
        return [.. found.Take(max).Select(Found)];
    }

    private static FoundName Found(IGrouping<string, uint> digests)
    {
        var first = digests.First();
        var isSame = digests.All(digest => digest == first);
        return new FoundName(digests.Key, isSame && !RecordDigest.MayEnd(first), isSame);
    }
}
