// A journal is one node's log of the changed keys of one bucket. These invariants hold:
//
// 1. The numbers of a run's entries rise strictly. Each start of the node begins a new run, so a cursor never mistakes a reused number.
// 2. An entry is appended before its commit is stored, and is durable no later than that commit.
// 3. Readers see entries only up to the high watermark, which never falls. Each entry up to it is durable, and its commit has ended. So a
//    reader that looks the key up finds that state or a later one, unless the commit failed.
// 4. No entry above the high watermark is trimmed. The head records what was trimmed, so a reader behind that learns of its gap.

using System.Buffers;
using OrleansKv.Storage.States;

namespace OrleansKv.Services.Changes.Journals;

/// <summary>The entries between two numbers. A page is stored again with each batch until it is full.</summary>
internal sealed class JournalPage(long after)
{
    public long After => after;

    public long Last { get; set; }

    /// <summary>Null once only the store has them.</summary>
    public ArrayBufferWriter<byte>? Entries { get; set; }

    /// <summary>No entry has an earlier expiry that is still to be numbered, in Unix milliseconds.</summary>
    public long Due { get; set; } = long.MaxValue;
}

/// <summary>The names of one bucket's changed keys on one node, in the order of their commits. Safe for concurrent use.</summary>
internal sealed class Journal(JournalStore store, JournalHead head, List<JournalPage> pages)
{
    public const int PageBytes = 2_048;

    /// <summary>Live readers need no disk.</summary>
    private const int PagesInMemory = 16;

    /// <summary>Bounds the memory of a journal whose store refuses writes.</summary>
    private const int MaxUnwrittenBytes = 16 << 20;

    private readonly Queue<Numbered> _committing = new();
    private readonly Queue<JournalPage> _inMemory = new();
    private volatile JournalHead _head = head;
    private JournalHead? _writtenHead;
    private TaskCompletionSource? _moved;
    private long _last = head.Runs[^1].After;
    private long _written = head.Runs[^1].After;
    private long _committed = head.Runs[^1].After;
    private long _lastEnded;
    private long _unsureUpTo = head.Runs[^1].After;

    public JournalHead Head => _head;

    public uint Run { get; } = head.Runs[^1].Id;

    public bool IsClosed { get; private set; }

    /// <summary>Readers see the entries up to here: they are durable, and their commits have ended. -1 until the run is stored.</summary>
    public long HighWatermark
    {
        get
        {
            lock (store.Lock) return _writtenHead is null ? -1 : Math.Min(_written, _committed);
        }
    }

    /// <summary>The number of the last commit that has begun.</summary>
    public long Last => Volatile.Read(ref _last);

    /// <summary>The highest number whose commit has ended. It may be acknowledged while an earlier one holds the watermark back.</summary>
    public long LastEnded => Volatile.Read(ref _lastEnded);

    /// <summary>Up to here, an entry may have the stamp of a state that the replica never stored, or has lost.</summary>
    public long UnsureUpTo => Volatile.Read(ref _unsureUpTo);

    public long Bytes => (long)pages.Count * PageBytes;

    /// <summary>Gives an entry the next number, which is at least <paramref name="now"/>.</summary>
    /// <exception cref="IOException">Too many entries wait for the store.</exception>
    public INumberedCommit? Append(JournalEntry entry, long now)
    {
        lock (store.Lock)
        {
            if (IsClosed) return null;
            if (pages is not [.., { Entries.WrittenCount: < PageBytes } page])
            {
                if (_inMemory.Count > MaxUnwrittenBytes / PageBytes) store.ThrowIfRefusing();
                pages.Add(page = new JournalPage(_last) { Entries = new ArrayBufferWriter<byte>(PageBytes + 256) });
                _inMemory.Enqueue(page);
            }

            entry = entry with { Number = Math.Max(_last + 1, now) };
            entry.Pack(page.Entries!, _last);
            page.Last = _last = entry.Number;
            if (entry.Expiry != 0) page.Due = Math.Min(page.Due, entry.Expiry);
            var numbered = new Numbered(this, _last);
            _committing.Enqueue(numbered);
            store.Changed(this);
            return numbered;
        }
    }

    public void Update(Func<JournalHead, JournalHead> change)
    {
        lock (store.Lock)
        {
            if (IsClosed || (change(_head) is var next && next == _head)) return;
            _head = next;
            store.Changed(this);
        }
    }

    /// <summary>Raises <see cref="UnsureUpTo"/> over all present entries.</summary>
    public void Doubt()
    {
        lock (store.Lock) _unsureUpTo = _last;
    }

    /// <summary>Completes when the high watermark is past a number or has moved, or the journal is closed.</summary>
    public Task WhenPast(long number)
    {
        lock (store.Lock)
            return IsClosed || HighWatermark > number ? Task.CompletedTask : (_moved ??= new()).Task;
    }

    /// <summary>The first page with an entry after a number.</summary>
    public JournalPage? PageAfter(long number)
    {
        lock (store.Lock) return pages.ElementAtOrDefault(IndexAfter(number));
    }

    /// <summary>A page's entries, which are fewer if it is torn, damaged or trimmed.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<List<JournalEntry>> ReadAsync(JournalPage page)
    {
        ReadOnlyMemory<byte>? bytes;
        lock (store.Lock) bytes = page.Entries?.WrittenMemory;
        bytes ??= await store.ReadAsync(_head.PageKey(page.After));
        if (bytes is null && page.Last > _head.TrimmedUpTo) Update(static head => head with { WasDamaged = true });
        return JournalEntry.Unpack(bytes.GetValueOrDefault().Span, page.After);
    }

    public List<JournalPage> RecentPages()
    {
        lock (store.Lock) return [.. _inMemory.TakeLast(PagesInMemory)];
    }

    public List<JournalPage> PagesDue(long now, int most)
    {
        lock (store.Lock) return [.. pages.Where(page => page.Due <= now).Take(most)];
    }

    /// <summary>Sets a page's next expiry, unless entries have come after the ones that were looked at.</summary>
    public void Postpone(JournalPage page, long lookedUpTo, long due, long now)
    {
        lock (store.Lock) page.Due = page.Last == lookedUpTo ? due : Math.Min(due, now + 1);
    }

    /// <summary>Drops the pages that end before a number, and the oldest ones beyond a size.</summary>
    public void Trim(long before, long maxBytes)
    {
        lock (store.Lock)
        {
            var count = Math.Min(Math.Max(IndexAfter(before), pages.Count - (int)(maxBytes / PageBytes)), IndexAfter(HighWatermark));
            if (count == 0) return;
            var upTo = pages[count - 1].Last;
            if (Invariants.AreOn) Invariants.Assert(upTo <= HighWatermark, "No entry above the high watermark is trimmed.");
            Update(head => head with { TrimmedUpTo = upTo });
            Discard(count);
        }
    }

    public void Close()
    {
        lock (store.Lock)
        {
            IsClosed = true;
            Discard(pages.Count);
            store.Changed(this);
            Wake();
        }
    }

    /// <summary>
    /// Adds what the store lacks to its next batch. The store calls the result once that is written, and learns from it whether the journal
    /// has nothing more to store. Both run under the store's lock.
    /// </summary>
    public Func<bool> Collect(Action<ObjectKey, ImmutableArray<byte>?> add)
    {
        var (taken, last, wasClosed) = (_head, _last, IsClosed);
        if (IsClosed) add(taken.Key(), null);
        else if (!ReferenceEquals(taken, _writtenHead)) add(taken.Key(), [.. NodeStates.Serialize(taken)]);
        for (var i = IndexAfter(_written); i < pages.Count; i++) add(taken.PageKey(pages[i].After), [.. pages[i].Entries!.WrittenSpan]);
        return () =>
        {
            var before = HighWatermark;
            (_writtenHead, _written) = (taken, Math.Max(_written, last));
            while (_inMemory.Count > PagesInMemory && _inMemory.Peek().Last <= _written) _inMemory.Dequeue().Entries = null;
            if (Invariants.AreOn) Invariants.Assert(HighWatermark >= before, "The high watermark of a journal never falls.");
            if (HighWatermark > before) Wake();
            return ReferenceEquals(taken, _head) && last == _last && wasClosed == IsClosed;
        };
    }

    private void Discard(int count)
    {
        store.Discard(pages.Take(count).Select(page => _head.PageKey(page.After)));
        pages.RemoveRange(0, count);
    }

    private int IndexAfter(long number)
    {
        var (low, high) = (0, pages.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = pages[middle].Last > number ? (low, middle) : (middle + 1, high);
        }
        return low;
    }

    private void Ended(Numbered commit, bool isStored)
    {
        lock (store.Lock)
        {
            var before = _committed;
            commit.HasEnded = true;
            if (isStored) _lastEnded = Math.Max(_lastEnded, commit.Number);
            else _unsureUpTo = _last;
            while (_committing.TryPeek(out var first) && first.HasEnded) _committed = _committing.Dequeue().Number;
            if (_committed > before && _written > before) Wake();
        }
    }

    private void Wake()
    {
        _moved?.SetResult();
        _moved = null;
    }

    private sealed class Numbered(Journal journal, long number) : INumberedCommit
    {
        public long Number => number;

        public bool HasEnded { get; set; }

        public void End(bool isStored) => journal.Ended(this, isStored);
    }
}
