using System.Buffers;
using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Values.CollectionFormat;

namespace OrleansKv.Redis.Commands.Pages;

/// <summary>What a parent knows of a subtree.</summary>
/// <param name="From">No key of the subtree is lower, and each of the one before is. That of a first child means nothing.</param>
/// <param name="Id">Its page, unless it has changed.</param>
/// <param name="Count">Its entries, after the edits.</param>
/// <param name="Size">Their bytes.</param>
/// <param name="Edits">What has happened to it since its page was written, as <see cref="TreeEdit"/>s in their order.</param>
/// <param name="Changed">Its node, while that is no page yet. It then has no edits.</param>
internal readonly record struct TreeLink(
    ReadOnlyMemory<byte> From, PageId Id, int Count, long Size, ReadOnlyMemory<byte> Edits = default, TreeNode? Changed = null)
{
    public int Bytes => TreeNode.BytesOf(new(From, Edits)) + PageId.Bytes + SizeOfLength(Count) + SizeOfLength(Size);

    public static TreeLink Read(ReadOnlyMemory<byte> bytes, ref int at)
    {
        var (from, edits) = TreeNode.ReadEntry(bytes, ref at);
        var id = PageId.Read(Take(bytes, PageId.Bytes, ref at).Span);
        var (count, size) = (ReadLength(bytes.Span, ref at), ReadLength(bytes.Span, ref at));
        return count <= CountedTree.MaxCount ? new(from, id, (int)count, size, edits) : throw Damaged();
    }

    /// <summary>The hash of a memory is slow.</summary>
    public override int GetHashCode() => HashCode.Combine(Id, Count, Size, Edits.Length);

    /// <summary>Returns the rest of the target.</summary>
    public Span<byte> WriteTo(Span<byte> target) =>
        WriteLength(WriteLength(Id.WriteTo(TreeNode.Write(target, new Entry(From, Edits))), Count), Size);
}

/// <summary>The insert or the removal of one entry of a subtree.</summary>
/// <param name="Index">Within the subtree, after the edits before this one.</param>
/// <param name="RemovedBytes">Of the entry that it removes; 0 for an insert.</param>
/// <param name="Inserted">The entry that it inserts.</param>
internal readonly record struct TreeEdit(int Index, int RemovedBytes, Entry Inserted = default)
{
    public bool IsInsert => RemovedBytes == 0;

    public static TreeEdit Read(ReadOnlyMemory<byte> edits, ref int at)
    {
        var (index, removed) = (ReadLength(edits.Span, ref at), ReadLength(edits.Span, ref at));
        if (index > int.MaxValue || removed > int.MaxValue) throw Damaged();
        return new((int)index, (int)removed, removed == 0 ? TreeNode.ReadEntry(edits, ref at) : default);
    }

    public void WriteTo(ArrayBufferWriter<byte> edits)
    {
        var length = SizeOfLength(Index) + SizeOfLength(RemovedBytes) + (IsInsert ? TreeNode.BytesOf(Inserted) : 0);
        var rest = WriteLength(WriteLength(edits.GetSpan(length), Index), RemovedBytes);
        if (IsInsert) TreeNode.Write(rest, Inserted);
        edits.Advance(length);
    }
}
