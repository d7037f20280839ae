namespace OrleansKv.Primitives.Consensus;

/// <summary>An appended value that may not be stored under its own key yet. The time is in Unix milliseconds.</summary>
internal sealed record PendingEntry(long Number, long Revision, long Written, ValueContent Content)
{
    public RegisterOperation Store() => new(RegisterAction.StoreEntry)
    {
        Restored = new Proposal(Revision, new(Written << HybridTimestamp.LogicalBits), Content, RegisterRecords.Nothing),
    };
}

/// <summary>A trim whose keys may still be stored. It has taken the values below <c>To</c> that have a lower revision.</summary>
/// <param name="From">No value below this key is left for it to take.</param>
/// <param name="To">The first key that stays.</param>
/// <param name="Revision">Its own.</param>
/// <param name="Time">A transaction that began up to then may have prepared a key before it, in Unix milliseconds.</param>
internal sealed record OpenTrim(string From, string To, long Revision, long Time);

/// <summary>What the trims of a partition mean for one key.</summary>
/// <param name="Revision">A value up to this revision is deleted; 0 for none.</param>
/// <param name="Time">See <see cref="OpenTrim.Time"/>.</param>
internal readonly record struct TrimCover(long Revision, long Time)
{
    public bool TakesAll => Revision == long.MaxValue;
}

/// <summary>The value of a partition's head: what its keys alone do not tell. Immutable.</summary>
internal sealed record PartitionHead
{
    /// <summary>
    /// A head with pending entries has this expiry, and one with open trims the next. Both lie in the year 9999. The index orders keys by
    /// their expiry, and so finds such heads among millions of others.
    /// </summary>
    public const long HasEntries = 253_400_000_000_000, HasTrims = HasEntries + 1;

    public const int MaxTrims = 16;

    private const int Format = 1;

    /// <summary>After this time the tombstones of a trim are usually reaped, and reads need not skip them. In milliseconds.</summary>
    private const long StartKeptFor = 600_000;

    public static PartitionHead Empty { get; } = new();

    /// <summary>The last number that was given.</summary>
    public long Last { get; init; }

    /// <summary>No key below this one has a value, so reads begin here. Null if that is not known of any key.</summary>
    public string? Start { get; init; }

    /// <summary>In Unix milliseconds.</summary>
    public long TrimmedAt { get; init; }

    /// <summary>In the order of their numbers and revisions.</summary>
    public ImmutableArray<PendingEntry> Pending { get; init; } = [];

    /// <summary>The oldest first.</summary>
    public ImmutableArray<OpenTrim> Trims { get; init; } = [];

    /// <exception cref="InvalidDataException">The content is no head of this format.</exception>
    public static PartitionHead Read(ValueContent content)
    {
        if (content.IsTombstone) return Empty;
        var reader = new FieldReader(content.Value.AsMemory());
        if (reader.Number() != Format) throw new InvalidDataException("The head of a partition has an unknown format.");
        return new PartitionHead
        {
            Last = reader.Number(),
            Start = reader.Text(),
            TrimmedAt = reader.Number(),
            Trims = ListOf(() => new OpenTrim(reader.Text()!, reader.Text()!, reader.Number(), reader.Number())),
            Pending = ListOf(() => new PendingEntry(reader.Number(), reader.Number(), reader.Number(), reader.Content())),
        };

        ImmutableArray<T> ListOf<T>(Func<T> read)
        {
            var items = ImmutableArray.CreateBuilder<T>();
            for (var left = reader.Number(); left > 0; left--) items.Add(read());
            return items.DrainToImmutable();
        }
    }

    /// <summary>Whether a record from a link or a backup is a readable head of a bucket with these properties.</summary>
    public static bool Fits(KeyVersions record, BucketProperties bucket)
    {
        if (bucket is not { Consistency: Consistency.Linearizable, PartitionBy: { } separator }) return false;
        var (name, partition) = (record.Key.Key, PartitionNames.PartitionOf(record.Key.Key, separator).ToString());
        try
        {
            return name == PartitionNames.HeadOf(partition, separator) && RequestRules.CheckLength(partition, "partition") is null
                && !partition.Contains(separator, StringComparison.Ordinal)
                && record.Set.Siblings is [var value, ..] && Read(value.Content).Trims.All(static trim => trim is { From: { }, To: { } });
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    /// <summary>A head that has given no number expires, once it is of no more use.</summary>
    public ValueContent Write()
    {
        var writer = new FieldWriter().Add(Format, Last).AddText(Start).Add(TrimmedAt, Trims.Length);
        foreach (var trim in Trims) writer.AddText(trim.From).AddText(trim.To).Add(trim.Revision, trim.Time);
        writer.Add(Pending.Length);
        foreach (var entry in Pending) writer.Add(entry.Number, entry.Revision, entry.Written).AddContent(entry.Content);
        long? expiry = !Trims.IsEmpty ? HasTrims : !Pending.IsEmpty ? HasEntries : Last == 0 ? TrimmedAt + StartKeptFor : null;
        return ValueChecksum.Create([.. writer.Bytes], contentType: null, expiry);
    }

    public bool IsBelowStart(string key) => Start is not null && Utf8Order.Of(key, Start) < 0;

    public TrimCover CoverOf(string key)
    {
        var cover = new TrimCover(IsBelowStart(key) ? long.MaxValue : 0, 0);
        foreach (var trim in Trims)
            if (Utf8Order.Of(key, trim.To) < 0) cover = new(Math.Max(cover.Revision, trim.Revision), Math.Max(cover.Time, trim.Time));
        return cover;
    }

    public PendingEntry? FindPending(long number) =>
        Pending.AsSpan().BinarySearch(new ByNumber(number)) is >= 0 and var index ? Pending[index] : null;

    /// <summary>Without the entries up to a revision.</summary>
    public PartitionHead Release(long upTo) =>
        Pending.IsEmpty || Pending[0].Revision > upTo ? this : this with { Pending = Pending.RemoveAll(each => each.Revision <= upTo) };

    /// <summary>Lets a key have a value. An old start is given up, or keys in descending order would each change the head.</summary>
    public PartitionHead Reopen(string key, long now) =>
        !IsBelowStart(key) ? this : this with { Start = Trims.IsEmpty && now - TrimmedAt > StartKeptFor ? null : key };

    /// <summary>Takes all values of an interval that begins with the partition. Null if there is no room for another trim.</summary>
    public PartitionHead? Trim(KeyInterval keys, long revision, long time)
    {
        if (Start is not null && Utf8Order.Of(keys.To, Start) <= 0) return this;
        var (from, others) = (Start ?? keys.From, Trims);
        // The first one stays as it is, so that its sweep can end while further trims come.
        if (others is [_, .., var last] && Utf8Order.Of(last.To, keys.To) <= 0)
            (from, time, others) = (Utf8Order.Min(from, last.From), Math.Max(time, last.Time), others[..^1]);
        return others.Length == MaxTrims
            ? null
            : this with { Start = keys.To, TrimmedAt = time, Trims = others.Add(new(from, keys.To, revision, time)) };
    }

    private readonly struct ByNumber(long number) : IComparable<PendingEntry>
    {
        public int CompareTo(PendingEntry? other) => number.CompareTo(other!.Number);
    }
}
