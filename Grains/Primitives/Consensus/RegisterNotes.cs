using System.Buffers;

namespace OrleansKv.Primitives.Consensus;

/// <summary>The answer to an operation with an idempotency key. Its time is in Unix seconds.</summary>
internal readonly record struct PastAnswer(ulong Id, uint Fingerprint, AnswerKind Kind, long Revision, long Number, long At)
{
    public static PastAnswer? Find(List<PastAnswer> answers, ulong id) =>
        answers.FindIndex(answer => answer.Id == id) is >= 0 and var index ? answers[index] : null;
}

/// <summary>The pages to which a key's older answers have moved.</summary>
/// <param name="Series">The ballot of the first page. It tells these pages from earlier ones of the key.</param>
/// <param name="Count">How many were written.</param>
/// <param name="ExpiresAt">When the last one expires, in Unix milliseconds.</param>
internal readonly record struct PageSeries(long Series, long Count, long ExpiresAt);

/// <summary>What a register holds beside its value. It is stored as varints, in the order of <see cref="Write"/>.</summary>
internal sealed class RegisterNotes
{
    internal const int MaxLineage = 8;

    /// <summary>So many answers stay whatever their age.</summary>
    internal const int AlwaysKept = 8;

    private const int Format = 1;

    public long Revision { get; set; }

    /// <summary>The ballot of the backup's record that the value came from; 0 after any other write.</summary>
    public long RestoredFrom { get; set; }

    /// <summary>
    /// The ballot of the last change in each of the latest terms. A proposal that misses its quorum ends its term. So it is here exactly
    /// if this state descends from it, and an operation without an idempotency key can be retried safely.
    /// </summary>
    public List<long> Lineage { get; } = [];

    /// <summary>The lineage says nothing of ballots up to this one.</summary>
    public long Horizon { get; set; }

    /// <summary>The latest answers, oldest first.</summary>
    public List<PastAnswer> Answers { get; set; } = [];

    public PageSeries Pages { get; set; }

    public Intent? Intent { get; set; }

    /// <exception cref="InvalidDataException">The bytes are not notes of this format.</exception>
    public static RegisterNotes Read(ValueContent content)
    {
        var rest = content.Value.AsMemory();
        var format = Next();
        if (format is not (Format or RegisterRecords.FormatWithIntent))
            throw new InvalidDataException("The notes of a linearizable key have an unknown format.");
        var notes = new RegisterNotes { Revision = Next(), RestoredFrom = Next(), Horizon = Next(), Pages = new(Next(), Next(), Next()) };
        for (var left = Next(); left > 0; left--) notes.Lineage.Add(Next());
        if (format == RegisterRecords.FormatWithIntent)
        {
            var reader = new FieldReader(rest);
            (notes.Intent, rest) = (Intent.Read(reader), reader.Rest);
        }

        while (!rest.IsEmpty) notes.Answers.Add(new PastAnswer((ulong)Next(), (uint)Next(), (AnswerKind)Next(), Next(), Next(), Next()));
        return notes;

        long Next()
        {
            var bytes = rest.Span;
            if (!Varint.TryRead(ref bytes, out var number))
                throw new InvalidDataException("The notes of a linearizable key are cut short.");
            rest = rest[^bytes.Length..];
            return (long)number;
        }
    }

    public ValueContent Write()
    {
        var intent = Intent is null ? [] : Intent.Write();
        var buffer = ArrayPool<byte>.Shared.Rent(((8 + Lineage.Count + (6 * Answers.Count)) * Varint.MaxLength) + intent.Length);
        var (format, length) = (Intent is null ? Format : RegisterRecords.FormatWithIntent, 0);
        Add(format, Revision, RestoredFrom, Horizon, Pages.Series, Pages.Count, Pages.ExpiresAt, Lineage.Count);
        foreach (var ballot in Lineage) Add(ballot);
        intent.CopyTo(buffer.AsSpan(length));
        length += intent.Length;
        foreach (var past in Answers) Add((long)past.Id, past.Fingerprint, (long)past.Kind, past.Revision, past.Number, past.At);
        var bytes = ImmutableArray.Create(buffer, 0, length);
        ArrayPool<byte>.Shared.Return(buffer);
        return new ValueContent(bytes, null, ValueChecksum.Compute(bytes.AsSpan(), null, isTombstone: true), IsTombstone: true);

        void Add(params ReadOnlySpan<long> numbers)
        {
            foreach (var number in numbers) length += Varint.Write((ulong)number, buffer.AsSpan(length));
        }
    }

    /// <summary>Whether the state descends from a change. A term goes on only from proposals that were chosen.</summary>
    public bool DescendsFrom(long ballot) => Lineage.Exists(last => last >= ballot && CasPaxos.TermOf(last) == CasPaxos.TermOf(ballot));

    public void NoteChange(long ballot)
    {
        if (Lineage is [.., var last] && CasPaxos.TermOf(last) == CasPaxos.TermOf(ballot)) Lineage[^1] = ballot;
        else Lineage.Add(ballot);
        if (Lineage.Count <= MaxLineage) return;
        Horizon = Lineage[0];
        Lineage.RemoveAt(0);
    }

    /// <summary>Forgets the answers that have been kept long enough.</summary>
    public void Forget(DateTimeOffset now, TimeSpan remember)
    {
        var (old, before) = (0, (now - remember).ToUnixTimeSeconds());
        while (old < Answers.Count - AlwaysKept && Answers[old].At < before) old++;
        Answers.RemoveRange(0, old);
        if (Pages.ExpiresAt <= now.ToUnixTimeMilliseconds()) Pages = default;
    }
}
