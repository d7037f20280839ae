using System.Collections.Concurrent;
using OrleansKv.Admission.Memory;

namespace OrleansKv.Coordination.Consensus;

/// <summary>
/// Keeps the answers for idempotency keys that no longer fit in their register, which is rewritten with each change. A page is a register
/// that expires. It is chosen before its answers leave the key. The node indexes pages by 4 bytes of each id, so that a new id reads none.
/// </summary>
internal sealed class AnswerPages(DataTypeOptions options, TimeProvider time)
{
    /// <summary>A page has at least so many answers.</summary>
    internal const int PageSize = 64;

    /// <summary>A key's pages reuse so many slots, and one more for the page that is being written.</summary>
    internal const int MaxPages = 1024;

    private const int ReadsAtOnce = 32;
    private const int IndexOverhead = 128;

    private readonly long _maxIndexBytes = ProcessMemory.Limit(64 << 20);
    private readonly ConcurrentDictionary<ObjectKey, PageIndex> _indexes = new();
    private long _indexBytes;

    /// <summary>Forgets old answers, and tells whether an operation with an id needs <see cref="ConsultAsync"/>.</summary>
    public bool AreNeeded(RegisterNotes notes)
    {
        notes.Forget(time.GetUtcNow(), options.Remember);
        return notes.Pages.Count > 0 || IsFull(notes);
    }

    /// <summary>Finds the answers to some ids, and moves the register's older answers to a page if it is full.</summary>
    public async Task<ConsensusStatus> ConsultAsync(
        Term term, ObjectKey key, Proposal accepted, RegisterNotes notes, IEnumerable<ulong> ids, Dictionary<ulong, PastAnswer> answers)
    {
        // Only the pages of a chosen state are final, and only its answers may go into a new one.
        var status = term.Owns(accepted) ? ConsensusStatus.Ok
            : term.TakeBallots(1) is { } ballot ? await term.AcceptAsync(key, accepted with { Ballot = ballot })
            : ConsensusStatus.Conflict;
        if (status != ConsensusStatus.Ok) return status;
        var index = IndexOf(key, notes.Pages);
        if ((status = await UpdateAsync(term, key, index, notes.Pages.Count)) != ConsensusStatus.Ok) return status;
        foreach (var id in ids)
        {
            if (PastAnswer.Find(notes.Answers, id) is { } recent) answers[id] = recent;
            foreach (var (number, _, hashes) in index.Pages)
            {
                if (!hashes.AsSpan().Contains((uint)id)) continue;
                var page = await ReadAsync(term, key, number);
                if (page.Status != ConsensusStatus.Ok) return page.Status;
                if (PastAnswer.Find(AnswersOf(page), id) is { } answer) answers[id] = answer;
            }
        }
        return IsFull(notes) ? await WriteAsync(term, key, notes) : ConsensusStatus.Ok;
    }

    private static bool IsFull(RegisterNotes notes) => notes.Answers.Count >= PageSize + RegisterNotes.AlwaysKept;

    private static ObjectKey SlotOf(ObjectKey key, long number) => RegisterRecords.PageOf(key, number % (MaxPages + 1));

    private static Task<Phase1Result> ReadAsync(Term term, ObjectKey key, long number) =>
        term.FindAsync(SlotOf(key, number), static _ => false).AsTask();

    private static List<PastAnswer> AnswersOf(Phase1Result page) => page.Accepted is { } held ? RegisterNotes.Read(held.Notes).Answers : [];

    private async Task<ConsensusStatus> WriteAsync(Term term, ObjectKey key, RegisterNotes notes)
    {
        if (term.TakeBallots(1) is not { } ballot) return ConsensusStatus.Conflict;
        var (expiry, pages) = ((time.GetUtcNow() + options.Remember).ToUnixTimeMilliseconds(), notes.Pages);
        var page = new RegisterNotes { Answers = notes.Answers[..^RegisterNotes.AlwaysKept] };
        notes.Answers = notes.Answers[^RegisterNotes.AlwaysKept..];
        notes.Pages = new PageSeries(pages.Count == 0 ? ballot : pages.Series, pages.Count + 1, expiry);
        return await term.AcceptAsync(
            SlotOf(key, pages.Count), new Proposal(ballot, default, ValueChecksum.Create([], null, expiry), page.Write()));
    }

    /// <summary>When the indexes have grown by their limit, all are dropped. Keys that are still in use read their pages again.</summary>
    private PageIndex IndexOf(ObjectKey key, PageSeries pages)
    {
        if (Volatile.Read(ref _indexBytes) > _maxIndexBytes)
        {
            Volatile.Write(ref _indexBytes, 0);
            _indexes.Clear();
        }
        if (_indexes.TryGetValue(key, out var index) && index.Series == pages.Series) return index;
        Interlocked.Add(ref _indexBytes, IndexOverhead + (2 * key.Key.Length));
        return _indexes[key] = new PageIndex(pages.Series);
    }

    /// <summary>It keeps its progress if the term ends midway.</summary>
    private async Task<ConsensusStatus> UpdateAsync(Term term, ObjectKey key, PageIndex index, long count)
    {
        for (index.Next = Math.Max(index.Next, count - MaxPages); index.Next < count;)
        {
            var numbers = Enumerable.Range(0, (int)Math.Min(ReadsAtOnce, count - index.Next));
            foreach (var page in await Task.WhenAll(numbers.Select(i => ReadAsync(term, key, index.Next + i))))
            {
                if (page.Status != ConsensusStatus.Ok) return page.Status;
                uint[] hashes = [.. AnswersOf(page).Select(static answer => (uint)answer.Id)];
                index.Pages.Enqueue((index.Next++, page.Accepted?.Content.ExpiresAt ?? 0, hashes));
                Interlocked.Add(ref _indexBytes, BytesOf(hashes));
            }
        }
        var now = time.GetUtcNow().ToUnixTimeMilliseconds();
        while (index.Pages.TryPeek(out var oldest) && (oldest.ExpiresAt <= now || oldest.Number < count - MaxPages))
            Interlocked.Add(ref _indexBytes, -BytesOf(index.Pages.Dequeue().Hashes));
        return ConsensusStatus.Ok;

        static int BytesOf(uint[] hashes) => (IndexOverhead / 2) + (sizeof(uint) * hashes.Length);
    }

    /// <summary>Used only by the key's queue.</summary>
    private sealed record PageIndex(long Series)
    {
        public Queue<(long Number, long ExpiresAt, uint[] Hashes)> Pages { get; } = new();

        public long Next { get; set; }
    }
}
