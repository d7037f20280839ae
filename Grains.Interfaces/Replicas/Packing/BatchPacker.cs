using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Orleans.Serialization;
using OrleansKv.Redis;
using OrleansKv.Transactions;

namespace OrleansKv.Replicas;

/// <summary>
/// Writes a <see cref="PackedBatch"/>: the members of each message, in the order in which <see cref="BatchUnpacker"/> reads them. Numbers
/// are varints. A list, a text or bytes follow their length plus one, where 0 stands for null.
/// </summary>
internal sealed class BatchPacker(Serializer serializer) : IDisposable
{
    private const int MaxNumberBytes = 10;

    private byte[] _buffer = ArrayPool<byte>.Shared.Rent(32 * 1024);
    private int _length;

    /// <summary>The bytes are valid until the packer is disposed.</summary>
    public ReadOnlySpan<byte> Pack(EnvelopeBatch batch)
    {
        Add(batch.From.Node).Add(batch.From.Generation).Add(batch.Messages, static (to, each) => to.Add(each.Id).Add(each.Message));
        return _buffer.AsSpan(0, _length);
    }

    public void Dispose() => ArrayPool<byte>.Shared.Return(_buffer);

    private BatchPacker Add(LinkMessage message) => message switch
    {
        ReadCall call => Add(PackedKind.ReadCall).Add(call.Range).Add(call.RingVersion).Add(call.Key).Add((long?)call.Digest),
        ReadDone(var reply) => Add(PackedKind.ReadDone).Add((long)reply.Status).Add(reply.Set).Add(reply.CompleteUpTo)
            .AddRare(reply.Deletion).Add(reply.IsFenced).Add(reply.KindVersion).Add(reply.IsUnsure),
        MintCall call => Add(PackedKind.MintCall).Add(call.Range).Add(call.Command).Add(call.IsOperation).Add(call.TellsEarly),
        MintDone { Reply: var reply } done => Add(PackedKind.MintDone).Add((long)reply.Status).Add(reply.Set).Add(reply.Dot).Add(reply.Seen)
            .Add(done.LacksValue, reply.Replaces).Add(done.IsEarly),
        StoreCall(var range, var merge) => Add(PackedKind.StoreCall).Add(range).Add(merge.Key).Add(merge.Set).Add((long)merge.Conflict)
            .Add(merge.RingVersion).Add(merge.StandIn).Add(merge.IsNewWrite, merge.Replaces).Add(merge.RepairTicket)
            .Add(merge.KindVersion),
        MergeDone done => Add(PackedKind.MergeDone).Add((long)done.Status),
        ConsensusRequest call => Add(PackedKind.ConsensusRequest).Add(call),
        ConsensusReply reply => Add(PackedKind.ConsensusReply).Add((long)reply.Status).Add(reply.Ballot).Add(reply.Accepted)
            .AddRare(reply.Names).Add(reply.Answer).Add(reply.Now).AddRare(reply.Copy).AddRare(reply.Keys),
        BulkProbeCall call => Add(PackedKind.BulkProbeCall).Add(call.Bucket).Add(call.CompleteUpTo)
            .Add(call.Keys, static (to, key) => to.Add(key)).Add(call.KindVersion),
        BulkProbeDone done => Add(PackedKind.BulkProbeDone)
            .Add(done.Answers, static (to, each) => to.Add((long)each.Holding).Add(each.Digest)),
        BulkMintCall call => Add(PackedKind.BulkMintCall).Add(call.Bucket).Add((long)call.Conflict).Add(call.Deadline.UtcTicks)
            .Add(call.Writes, static (to, each) => to.Add(each.Key).Add(each.Content).Add(each.Context).Add(each.IfAbsent, each.WriteId))
            .Add(call.KindVersion),
        BulkMintDone done => Add(PackedKind.BulkMintDone)
            .Add(done.Answers, static (to, each) => to.Add((long)each.Status).Add(each.Set, each.Replaces).Add(each.Sibling)),
        BulkMergeCall call => Add(PackedKind.BulkMergeCall).Add(call.Bucket).Add((long)call.Conflict)
            .Add(call.Sets, static (to, each) => to.Add(each)).Add(call.KindVersion),
        BulkMergeDone done => Add(PackedKind.BulkMergeDone).Add(done.Answers, static (to, status) => to.Add((long)status)),
        VotesCall call => Add(PackedKind.VotesCall).Add(call.Reads, static (to, read) => to.Add(read)).Add(call.MaxBytes)
            .Add(call.IsAtomic),
        VotesDone done => Add(PackedKind.VotesDone).Add(done.Votes, static (to, vote) =>
            to.Add(vote.Ballot).Add((long)vote.Standing).Add(vote.Term).Add(vote.Floor).Add(vote.Accepted)),
        _ => Add(PackedKind.Other).AddRare(message),
    };

    private BatchPacker Add(ConsensusRequest call) => Add((long)call.Step).Add(call.Range).Add(call.RingVersion).Add(call.N)
        .Add(call.Key).Add(call.Ballot).Add(call.Known).Add(call.Proposal).Add(call.Operation).Add(call.CopyVersion);

    private BatchPacker Add(WriteCommand write) => Add(write.Key).Add(write.Content).Add(write.Context).Add((long)write.Conflict)
        .Add(write.Precondition).Add(write.Known).Add(write.RingVersion).Add(write.Deadline.UtcTicks).Add(write.StandIn)
        .Add(write.IsTouch).Add((long?)write.KnownDigest).Add(write.KindVersion).Add(write.AsksForSeen, write.WriteId);

    /// <summary>A second bit of the flag says that an id follows. Without one, the bytes are those of release 0.3.0.</summary>
    private BatchPacker Add(bool isSet, WriteId? id) =>
        id is null ? Add(isSet) : Add(isSet ? 3L : 2L).Add((long)id.Key).Add(id.Fingerprint);

    /// <summary>The same for the fingerprint of a replaced record.</summary>
    private BatchPacker Add(bool isSet, ulong replaces) => replaces == 0 ? Add(isSet) : Add(isSet ? 3L : 2L).Add((long)replaces);

    /// <summary>The flag is 1 higher for one that waits briefly, and 2 higher if a part for its partition follows at the end.</summary>
    private BatchPacker Add(RegisterOperation? operation) => operation is null ? Add(false)
        : Add((operation.WaitsBriefly ? 2L : 1L) + (operation.Partition is null ? 0 : 2)).Add((long)operation.Action)
        .Add(operation.Content).Add(operation.Condition).Add(operation.Ttl).Add(operation.Amount).Add((long)operation.Id)
        .Add(operation.Restored).AddRare(operation.Doubts).Add(operation.Deadline).Add(operation.KeepsExpiry).Add(operation.CopySince)
        .Add(operation.Commands).Add(operation.Part).Add(operation.Verdict).Add(operation.Table).Add(operation.Partition);

    private BatchPacker Add(PartitionPart? part) => part is null ? this : Add(part.Separator)
        .Add(part.Values, static (to, value) => to.Add(value)).Add(part.Expect).Add(part.Keys).Add(part.Limit).Add((long)part.Kind)
        .Add(part.Wait).Add(part.IsInCopy);

    private BatchPacker Add(KeyInterval? keys) => keys is null ? Add(false) : Add(true).Add(keys.From).Add(keys.To).Add(keys.IsReverse);

    private BatchPacker Add(RowPage? page) => page is null ? this
        : Add(page.Rows, static (to, row) => to.Add(row.Key).Add(row.Content).Add(row.Digest).Add((long)row.State)).Add(page.UpTo)
        .Add((long?)page.Checksum);

    private BatchPacker Add(KeyPart? part) => part is null ? Add(false) : Add(true)
        .Add(part.Steps, static (to, step) => to.Add(step)).Add(part.MaxBytes).Add(part.Owner).Add(part.Written).Add(part.Stamp);

    private BatchPacker Add(Verdict? verdict) => verdict is null ? Add(false) : Add(true).Add(verdict.Id).Add(verdict.IsCommitted);

    private BatchPacker Add(TableChange? change) => change is null ? Add(false) : AddLastTerm(change.LastTerm)
        .Add((long)change.Action).Add(change.Number).Add(change.IdleAfter).Add(change.Manifest);

    private BatchPacker Add(TransactionId? id) =>
        id is null ? Add(false) : AddLastTerm(id.LastTerm).Add(id.N).Add(id.Table).Add(id.Number).Add(id.Started);

    /// <summary>It takes the place of the flag. Without a term, the bytes are those of release 0.3.0.</summary>
    private BatchPacker AddLastTerm(long term) => term == 0 ? Add(true) : Add(2L).Add(term);

    /// <summary>2 in the place of the flag says that a page follows at the end.</summary>
    private BatchPacker Add(RegisterAnswer? answer) => answer is null ? Add(false) : Add(answer.Page is null ? 1L : 2L)
        .Add((long)answer.Kind)
        .Add(answer.Revision).Add(answer.Number).Add(answer.Content).Add(answer.Written.Value).Add(answer.Replies)
        .Add(answer.Steps ?? default, static (to, step) => to.Add(step)).Add(answer.Holder).Add(answer.Page);

    private BatchPacker Add(Proposal? proposal) => proposal is null ? Add(false) : Add(true)
        .Add(proposal.Ballot).Add(proposal.Written.Value).Add(proposal.Content).Add(proposal.Notes);

    /// <summary>The flag is 1 more for a transaction, and 2 more for a long batch. Release 0.3.0 reads any number but 0 as true.</summary>
    private BatchPacker Add(CommandBatch? batch) => batch is null ? Add(false) : this
        .Add((batch.IsTransaction ? 2L : 1L) + (batch.IsLong ? 2 : 0))
        .Add(batch.Commands, static (to, each) => to.Add(each)).Add(batch.IsResp3).Add(batch.Watched).Add(batch.MaxBytes);

    private BatchPacker Add(ByteStrings? strings) => strings is not { Items: var items } ? Add(false) : Add(true)
        .Add(ImmutableCollectionsMarshal.AsImmutableArray(items), static (to, each) => to.Add(each));

    private BatchPacker Add(Precondition? condition) =>
        condition is null ? Add(false) : Add(true).Add(condition.MustBeAbsent).Add(condition.ETags, static (to, tag) => to.Add(tag));

    private BatchPacker Add(StandIn? standIn) =>
        standIn is null ? Add(false) : Add(true).Add(standIn.Targets, static (to, node) => to.Add(node)).Add(standIn.N);

    /// <summary>Likewise, 2 in the place of the flag says that receipts follow.</summary>
    private BatchPacker Add(VersionSet? set) => set is null ? Add(false) : (set.Receipts is null ? Add(true) : Add(2L).Add(set.Receipts))
        .Add(set.Context)
        .Add(set.Siblings, static (to, each) => to.Add(each.Dot).Add(each.Written.Value).Add(each.Content));

    private BatchPacker Add(CausalContext? context) => context is null ? Add(false) : Add(true)
        .Add(context.Vector, static (to, entry) => to.Add(entry.Actor).Add((long)entry.Counter).Add(entry.TouchedAt))
        .Add(context.Dots, static (to, dot) => to.Add(dot)).Add(context.LatestWrite.Value);

    private BatchPacker Add(ValueContent? content) => content is null ? Add(false) : Add(true)
        .Add(content.Value).Add(content.ContentType).Add(content.Checksum).Add(content.IsTombstone).Add(content.ExpiresAt);

    private BatchPacker Add(CallBatch? set, ulong replaces) => set is null ? Add(false, replaces) : Add(true, replaces).Add(set.Value);

    private BatchPacker Add(BulkMerge merge) => Add(merge.Key).Add(merge.Set, merge.Replaces);

    private BatchPacker Add(BulkKey key) => Add(key.Key).Add(key.Range).Add(key.RingVersion);

    private BatchPacker Add(ObjectKey key) => Add(key.Bucket).Add(key.Key);

    private BatchPacker Add(Dot dot) => Add(dot.Actor).Add((long)dot.Counter);

    private BatchPacker Add(Actor actor) => Add(actor.Node).Add((long)actor.Epoch);

    private BatchPacker Add(PackedKind kind) => Add((long)kind);

    private BatchPacker Add(bool isSet) => Add(isSet ? 1L : 0L);

    private BatchPacker Add(long? number) => number is { } known ? Add(true).Add(known) : Add(false);

    private BatchPacker Add(ImmutableArray<byte> bytes) => Add(ImmutableCollectionsMarshal.AsArray(bytes));

    /// <summary>What few messages have is left to Orleans.</summary>
    private BatchPacker AddRare<T>(T value) => Add(value is null ? null : serializer.SerializeToArray(value));

    private BatchPacker Add<T>(ImmutableArray<T> items, Action<BatchPacker, T> add)
    {
        if (items.IsDefault) return Add(false);
        Add(items.Length + 1);
        foreach (var item in items) add(this, item);
        return this;
    }

    // These three have many callers. Inlined, they would make the large methods that this format is to avoid.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private BatchPacker Add(string? text)
    {
        if (text is null) return Add(false);
        var length = Encoding.UTF8.GetByteCount(text);
        Encoding.UTF8.GetBytes(text, Add(length + 1).Reserve(length));
        _length += length;
        return this;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private BatchPacker Add(byte[]? bytes)
    {
        if (bytes is null) return Add(false);
        bytes.CopyTo(Add(bytes.Length + 1).Reserve(bytes.Length));
        _length += bytes.Length;
        return this;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private BatchPacker Add(long number)
    {
        Reserve(MaxNumberBytes);
        var rest = (ulong)number;
        for (; rest >= 0x80; rest >>= 7) _buffer[_length++] = (byte)(rest | 0x80);
        _buffer[_length++] = (byte)rest;
        return this;
    }

    private Span<byte> Reserve(int bytes)
    {
        if (_buffer.Length - _length < bytes)
        {
            var larger = ArrayPool<byte>.Shared.Rent(Math.Max(_length + bytes, 2 * _buffer.Length));
            _buffer.AsSpan(0, _length).CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = larger;
        }

        return _buffer.AsSpan(_length);
    }
}
