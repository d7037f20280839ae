using System.Buffers;
using System.Buffers.Binary;
using System.Buffers.Text;
using System.Text;
using OrleansKv.Changes;

namespace OrleansKv.Services.Changes;

/// <summary>How far a reader is in one node's journal.</summary>
/// <param name="Position">The last entry that it has passed.</param>
/// <param name="DeliveredAfter">It got the state of each entry between this number and its position, or a later one, from a quorum.</param>
/// <param name="IsStart">Whether the entries before those were committed before the reader began.</param>
/// <param name="HasGap">Whether it has missed entries here, and may not have met them in other journals yet.</param>
internal readonly record struct NodeCursor(JournalPosition Position, long DeliveredAfter, bool IsStart = false, bool HasGap = false)
{
    /// <summary>After this, no entry that was passed suppresses a duplicate.</summary>
    public NodeCursor Distrust() => this with { DeliveredAfter = Position.Number, IsStart = false };
}

/// <summary>All that a reader of a feed carries from one request to the next.</summary>
/// <param name="RingVersion">The ring whose nodes it follows.</param>
/// <param name="Nodes">By <see cref="IdOf"/>.</param>
internal sealed record FeedCursor(long RingVersion, ImmutableSortedDictionary<ulong, NodeCursor> Nodes)
{
    private const byte Format = 1;
    private const int MaxLength = 64 << 10;

    /// <summary>In the numbers of entries.</summary>
    private const long Second = 1_000_000;

    /// <summary>The nodes that have left unread since the reader was last at the end.</summary>
    public int Gone { get; init; }

    /// <summary>Where the first listing goes on, and a hash of what it lists; null after it.</summary>
    public (int Range, string? After, uint Scope)? Listing { get; init; }

    /// <summary>When the first listing began, as an entry's number.</summary>
    public long Began { get; init; }

    /// <summary>The cursor from before a range lost its quorum. The reader goes back to it when the range has one again.</summary>
    public (int Range, FeedCursor To)? Rewind { get; init; }

    /// <summary>False while it tells the exact time at which its reader began, which no other reader has.</summary>
    public bool MayBeShared => Listing is null && Rewind is null && RoundStart is var start
        && Nodes.Values.All(node => !node.IsStart || node.DeliveredAfter <= start);

    private long RoundStart => ((Nodes.Values.Max(static node => node.Position.Number) / Second) - 2) * Second;

    /// <summary>42 bits of a hash, so that long names do not make long cursors.</summary>
    public static ulong IdOf(string node) => KeyHash.Of("", node) >> 22;

    /// <summary>Null for a text that this bucket's feed has not given out.</summary>
    public static FeedCursor? Read(string text, string bucket, int ranges)
    {
        if (text.Length > MaxLength) return null;
        try
        {
            ReadOnlySpan<byte> bytes = Base64Url.DecodeFromChars(text);
            if (bytes is not [Format, .. var rest]) return null;
            // Writing it again checks the checksum, and that nothing is left over.
            return Read(ref rest, ranges, isNested: false) is var cursor && cursor.Write(bucket) == text ? cursor : null;
        }
        catch (Exception exception) when (exception is FormatException or InvalidDataException)
        {
            return null;
        }
    }

    public NodeCursor Of(string node) => Nodes.GetValueOrDefault(IdOf(node));

    public FeedCursor With(string node, NodeCursor cursor) => this with { Nodes = Nodes.SetItem(IdOf(node), cursor) };

    public FeedCursor WithEach(Func<NodeCursor, NodeCursor> change) =>
        this with { Nodes = Nodes.SetItems(Nodes.Select(each => KeyValuePair.Create(each.Key, change(each.Value)))) };

    public FeedCursor Distrust() => WithEach(static node => node.Distrust());

    /// <summary>
    /// Moves the start of a reader up to a round time shortly before its position. Readers that began at different times then come to equal
    /// cursors, and can share pages. A write from before that time is still known as delivered, once a quorum's journals have it.
    /// </summary>
    public FeedCursor Rounded()
    {
        var start = RoundStart;
        return Listing is not null || Rewind is not null ? this : WithEach(node =>
            node.IsStart ? node with { DeliveredAfter = Math.Max(node.DeliveredAfter, Math.Min(start, node.Position.Number)) } : node);
    }

    /// <summary>Whether the other one is further in a journal, and in none less far.</summary>
    public bool IsBehind(FeedCursor other)
    {
        var isBehind = false;
        foreach (var (id, ((run, number), _, _, _)) in Nodes)
        {
            if (!other.Nodes.TryGetValue(id, out var theirs) || theirs.Position.Run != run || theirs.Position.Number < number) return false;
            isBehind |= theirs.Position.Number > number;
        }

        return isBehind;
    }

    public string Write(string bucket)
    {
        var bytes = new ArrayBufferWriter<byte>();
        bytes.Write([Format]);
        Write(bytes);
        var checksum = Crc32C.Append((uint)KeyHash.Of(bucket, ""), bytes.WrittenSpan);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.GetSpan(sizeof(uint)), checksum);
        bytes.Advance(sizeof(uint));
        return Base64Url.EncodeToString(bytes.WrittenSpan);
    }

    private static FeedCursor Read(ref ReadOnlySpan<byte> bytes, int ranges, bool isNested)
    {
        var nodes = ImmutableSortedDictionary.CreateBuilder<ulong, NodeCursor>();
        var (version, gone, latest) = (Next(ref bytes), Next(ref bytes, short.MaxValue), Next(ref bytes));
        for (var left = Next(ref bytes); left > 0; left--)
        {
            var (id, run, number) = ((ulong)Next(ref bytes), Next(ref bytes), latest - Next(ref bytes, latest));
            nodes[id] = new(new((uint)(run >> 2), number), number - Next(ref bytes, number), (run & 1) != 0, (run & 2) != 0);
        }

        if (nodes.Count == 0) throw new InvalidDataException();
        var cursor = new FeedCursor(version, nodes.ToImmutable()) { Gone = (int)gone };
        if (Next(ref bytes, isNested ? 0 : ranges) is > 0 and var listed)
        {
            var (began, scope) = (Next(ref bytes), (uint)Next(ref bytes));
            if (!Varint.TryReadBytes(ref bytes, out var key)) throw new InvalidDataException();
            cursor = cursor with { Began = began, Listing = ((int)listed - 1, key.IsEmpty ? null : Encoding.UTF8.GetString(key), scope) };
        }
        return Next(ref bytes, isNested ? 0 : ranges) is > 0 and var range
            ? cursor with { Rewind = ((int)range - 1, Read(ref bytes, ranges, isNested: true)) }
            : cursor;
    }

    private static long Next(ref ReadOnlySpan<byte> bytes, long most = 1L << 57) =>
        Varint.TryRead(ref bytes, out var number) && number <= (ulong)most ? (long)number : throw new InvalidDataException();

    private void Write(ArrayBufferWriter<byte> to)
    {
        var latest = Nodes.Values.Max(static node => node.Position.Number);
        Add(RingVersion, Gone, latest, Nodes.Count);
        foreach (var (id, ((run, number), delivered, isStart, hasGap)) in Nodes)
            Add((long)id, ((long)run << 2) | (isStart ? 1L : 0) | (hasGap ? 2L : 0), latest - number, number - delivered);
        Add((Listing?.Range + 1) ?? 0);
        if (Listing is var (_, after, scope))
        {
            var key = Encoding.UTF8.GetBytes(after ?? "");
            Add(Began, scope, key.Length);
            to.Write(key);
        }
        Add((Rewind?.Range + 1) ?? 0);
        Rewind?.To.Write(to);

        void Add(params ReadOnlySpan<long> numbers)
        {
            foreach (var number in numbers) to.Number((ulong)number);
        }
    }
}
