using Orleans.Storage;
using OrleansKv.Client;
using OrleansKv.GrainStorage.States;
using OrleansKv.Providers.Tables;

namespace OrleansKv.Providers.Journals;

/// <summary>A place in a journal.</summary>
/// <param name="Start">The last entry before the event with version 0; 0 for none.</param>
/// <param name="Number">The last entry up to this place; 0 for none.</param>
/// <param name="Version">The grain's version there.</param>
[GenerateSerializer, Immutable, Alias("kv.SnapshotPosition")]
internal readonly record struct JournalPosition([property: Id(0)] long Start, [property: Id(1)] long Number, [property: Id(2)] int Version)
{
    /// <exception cref="InvalidDataException">Events are missing before the entry.</exception>
    public JournalPosition After(JournalEntry entry) => entry.Kind == EntryKind.Cleared ? new(entry.Number, entry.Number, 0)
        : entry.Version == Version ? new(Version == 0 ? entry.Number - 1 : Start, entry.Number, entry.End)
        : throw new InvalidDataException($"The journal lacks events: version {Version} is followed by version {entry.Version}.");
}

/// <summary>The stored events of one grain. An entry has many, so versions and the numbers of entries differ.</summary>
internal sealed class Journal<TEvent>(EntryLog log, IGrainStorageSerializer serializer)
{
    public EntryLog Log => log;

    /// <exception cref="InvalidOperationException">The events would not survive a read.</exception>
    public EventFrame Pack(List<TEvent> events) => EventFrame.Of(events.Count, StateRoundTrip.Serialize(serializer, events));

    public List<TEvent> Unpack(EventFrame frame) =>
        serializer.Deserialize<List<TEvent>>(frame.Unpack()) is { } events && events.Count == frame.Count
            ? events
            : throw new InvalidDataException("Events of the journal cannot be deserialized.");

    /// <summary>Safe to repeat. Returns null if the entry is stored, and otherwise the number that somebody else has given last.</summary>
    public async Task<long?> TryAppendAsync(JournalEntry entry)
    {
        try
        {
            await log.AppendAsync(entry.Write(), expect: entry.Number - 1);
            return null;
        }
        catch (KvException conflict) when (conflict is { Code: KvCodes.PreconditionFailed, LastNumber: { } last })
        {
            // An earlier attempt may have been stored, however long ago.
            return (await FindAsync(entry.Number))?.Id == entry.Id ? null : last;
        }
    }

    public async IAsyncEnumerable<JournalEntry> ReadAsync(long from, long? before = null)
    {
        for (var isLast = false; !isLast;)
        {
            (var entries, isLast) = await log.ReadAsync(from, before, TimeSpan.Zero, CancellationToken.None);
            foreach (var (number, bytes) in entries)
            {
                yield return JournalEntry.Read(number, bytes);
                from = number + 1;
            }
        }
    }

    /// <summary>The events from one version on and before another, which lies at or before a known place.</summary>
    /// <exception cref="InvalidDataException">They are gone, as after another activation has cleared the journal.</exception>
    public async Task<IReadOnlyList<TEvent>> ReadEventsAsync(int from, int to, JournalPosition known)
    {
        var events = new List<TEvent>();
        if (from == to) return events;
        var first = await FindEntryAsync(from, known);
        await foreach (var entry in ReadAsync(first, before: Math.Min(known.Number + 1, first + to - from)))
        {
            var version = entry.Version;
            foreach (var frame in entry.Frames)
            {
                var skipped = from + events.Count - version;
                if (skipped < 0) throw Gone();
                if (skipped < frame.Count) events.AddRange(Unpack(frame).Skip(skipped).Take(to - from - events.Count));
                if (events.Count == to - from) return events;
                version += frame.Count;
            }
        }

        throw Gone();
    }

    private static InvalidDataException Gone() => new("The events are no longer in the journal.");

    private async Task<JournalEntry?> FindAsync(long number) => await ReadAsync(number, number + 1).FirstOrDefaultAsync();

    /// <summary>A binary search. Each entry has at least one event, which narrows it: with one each, it reads nothing.</summary>
    private async Task<long> FindEntryAsync(int version, JournalPosition known)
    {
        var low = Math.Max(known.Start + 1, known.Number + 1 - (known.Version - version));
        var high = Math.Min(known.Number, known.Start + 1 + version);
        while (low < high)
        {
            var entry = await FindAsync((low + high) / 2) ?? throw Gone();
            if (version < entry.Version) (low, high) = (Math.Max(low, entry.Number - (entry.Version - version)), entry.Number - 1);
            else if (version >= entry.End) (low, high) = (entry.Number + 1, Math.Min(high, entry.Number + 1 + (version - entry.End)));
            else return entry.Number;
        }

        return low;
    }
}
