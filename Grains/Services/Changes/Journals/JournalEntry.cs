using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using OrleansKv.Changes;

namespace OrleansKv.Services.Changes.Journals;

/// <summary>Says that a key has changed on a node.</summary>
/// <param name="Number">See <see cref="JournalPosition.Number"/>.</param>
/// <param name="Key">The key, or a cell's name.</param>
/// <param name="IsCell">Whether it is a cell of a CRDT.</param>
/// <param name="Stamp">A hash of the new state, by which readers recognize the same write on other replicas.</param>
/// <param name="Expiry">When that state next changes by itself, in Unix milliseconds; 0 for never.</param>
internal readonly record struct JournalEntry(long Number, string Key, bool IsCell, uint Stamp, long Expiry = 0)
{
    /// <summary>The key as clients know it.</summary>
    public string Name => IsCell ? CellNames.ValueOf(Key).ToString() : Key;

    public static long NumberAt(DateTimeOffset time) => (time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    /// <summary>The entry for a state at a time, in Unix milliseconds. It has no number yet.</summary>
    public static JournalEntry Of(ObjectKey key, VersionSet set, long cutoff, long now)
    {
        var expiry = NextExpiry(key, set, now);
        // With the cutoff, a key that is swept twice has two stamps.
        var hash = Mix(Mix(1, cutoff), expiry);
        if (RegisterRecords.ProposalOf(set) is { } record)
        {
            // A read may have the same value accepted again, under another ballot.
            hash = Mix(Mix(hash, RegisterNotes.Read(record.Notes).Revision), record.Content.Checksum);
            if (!record.Content.IsTombstone) hash = Mix(hash, record.Written.Value);
        }
        else
        {
            foreach (var (dot, written, content) in set.Siblings)
                hash = Mix(Mix(Mix(Mix(hash, (long)dot.Actor.Epoch), (long)dot.Counter), written.Value), content.Checksum);
            foreach (var seen in set.Context.Vector) hash = Mix(hash, (long)seen.Counter);
            foreach (var seen in set.Context.Dots) hash = Mix(hash, (long)seen.Counter);
        }
        return new JournalEntry(0, key.Key, CellNames.IsBucket(key.Bucket), (uint)hash, expiry);

        static ulong Mix(ulong hash, long value) => KeyHash.Mix(hash + (ulong)value);
    }

    /// <summary>The entry of a history, which has all buckets. Null for the cluster's own records.</summary>
    public static JournalEntry? OfHistory(ObjectKey key) =>
        CellNames.OwnerOf(key.Bucket) is ['$', ..] ? null : new(0, $"{key.Bucket}/{key.Key}", IsCell: false, Stamp: 0);

    /// <summary>The first time after the given one at which a part of the set expires; 0 if there is none.</summary>
    public static long NextExpiry(ObjectKey key, VersionSet set, long after)
    {
        var next = long.MaxValue;
        foreach (var (_, _, content) in set.Siblings)
        {
            if (!CellNames.IsBucket(key.Bucket))
            {
                if (content.ExpiresAt > after) next = Math.Min(next, content.ExpiresAt.Value);
            }
            else if (CellExpiry.IsIn(content))
            {
                // The two times of the header. One that cannot be read is left to reads, which report the damage.
                var header = content.Value.AsSpan()[1..];
                for (var i = 0; i < 2 && Varint.TryRead(ref header, out var time); i++)
                    if ((long)time > after) next = Math.Min(next, (long)time);
            }
        }
        return next == long.MaxValue ? 0 : next;
    }

    /// <summary>Reads the entries of a page or a message that follows the number <paramref name="previous"/>.</summary>
    /// <exception cref="InvalidDataException">The bytes are not entries.</exception>
    public static List<JournalEntry> Unpack(ReadOnlySpan<byte> bytes, long previous)
    {
        var entries = new List<JournalEntry>();
        while (!bytes.IsEmpty)
        {
            if (!Varint.TryRead(ref bytes, out var step) || !Varint.TryRead(ref bytes, out var expiry)
                || !Varint.TryReadBytes(ref bytes, out var key) || !BinaryPrimitives.TryReadUInt32LittleEndian(bytes, out var stamp))
                throw new InvalidDataException("An entry of a change journal is cut short.");
            bytes = bytes[sizeof(uint)..];
            entries.Add(new(previous += (long)step, Encoding.UTF8.GetString(key), (expiry & 1) != 0, stamp, (long)(expiry >> 1)));
        }
        return entries;
    }

    public void Pack(ArrayBufferWriter<byte> to, long previous)
    {
        var bytes = to.GetSpan((4 * Varint.MaxLength) + (3 * Key.Length));
        var length = Varint.Write((ulong)(Number - previous), bytes);
        length += Varint.Write(((ulong)Expiry << 1) | (IsCell ? 1UL : 0), bytes[length..]);
        length += Varint.WriteText(Key, bytes[length..]);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[length..], Stamp);
        to.Advance(length + sizeof(uint));
    }

    public ObjectKey KeyIn(string bucket) => new(IsCell ? CellNames.BucketOf(bucket) : bucket, Key);

    public ObjectKey KeyInHistory() => Key.Split('/', 2) is [var bucket, var key] ? new(bucket, key) : throw new InvalidDataException();
}
