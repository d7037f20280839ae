using System.Buffers;
using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Values.CollectionFormat;

namespace OrleansKv.Redis.Commands.Pages;

/// <summary>A page in memory: a leaf with entries, whose names are the keys, or a node with links. See storage-formats.md.</summary>
internal sealed class TreeNode(int level)
{
    /// <summary>Each level at least doubles the entries of a tree that has only grown.</summary>
    public const int MaxLevel = 64;

    /// <summary>0 for a leaf.</summary>
    public int Level => level;

    public LeafEntries Entries { get => field ??= new([]); init; }

    public List<TreeLink> Links { get; init; } = [];

    /// <summary>The command that may change it in place; 0 for none.</summary>
    public int Edit { get; init; }

    public int Length => level == 0 ? Entries.Count : Links.Count;

    public static int BytesOf(Entry entry) =>
        SizeOfLength(entry.Name.Length) + entry.Name.Length + SizeOfLength(entry.Value.Length) + entry.Value.Length;

    public static Entry ReadEntry(ReadOnlyMemory<byte> bytes, ref int at) =>
        new(Take(bytes, ReadLength(bytes.Span, ref at), ref at), Take(bytes, ReadLength(bytes.Span, ref at), ref at));

    /// <exception cref="Text.CommandException">The bytes are no page.</exception>
    public static TreeNode Read(byte[] page)
    {
        if (page is [0, _, ..]) return new(0) { Entries = LeafEntries.Read(page) };
        var node = page is [<= MaxLevel and var level, _, ..] ? new TreeNode(level) : throw Damaged();
        for (var at = 1; at < page.Length;) node.Links.Add(TreeLink.Read(page, ref at));
        return node;
    }

    /// <summary>Writes a length and the bytes, and returns the rest of the target.</summary>
    public static Span<byte> Write(Span<byte> target, ReadOnlySpan<byte> bytes)
    {
        target = WriteLength(target, bytes.Length);
        bytes.CopyTo(target);
        return target[bytes.Length..];
    }

    public static Span<byte> Write(Span<byte> target, Entry entry) => Write(Write(target, entry.Name.Span), entry.Value.Span);

    /// <summary>The child that has an index, which becomes that within the child. The count itself lies in the last one.</summary>
    public int ChildAt(ref int index)
    {
        var child = 0;
        for (; child < Links.Count - 1 && index >= Links[child].Count; child++) index -= Links[child].Count;
        return child;
    }

    /// <summary>The child where a key belongs. The entries before that child are taken off the index.</summary>
    public int ChildFor(ReadOnlySpan<byte> key, ref int index)
    {
        var child = 0;
        for (; child < Links.Count - 1 && Links[child + 1].From.Span.SequenceCompareTo(key) <= 0; child++) index -= Links[child].Count;
        return child;
    }

    /// <summary>The child that takes a new entry. Those of a list have no keys.</summary>
    public int ChildFor(Entry entry, ref int index) => entry.Name.IsEmpty ? ChildAt(ref index) : ChildFor(entry.Name.Span, ref index);

    /// <summary>A leaf carries the edits out. Any other node hands each on to the link of its child.</summary>
    public void Apply(ReadOnlyMemory<byte> edits)
    {
        var handed = edits.IsEmpty || level == 0 ? [] : new ArrayBufferWriter<byte>?[Links.Count];
        for (var at = 0; at < edits.Length;)
        {
            var edit = TreeEdit.Read(edits, ref at);
            var index = edit.Index;
            var child = level == 0 ? 0 : edit.IsInsert ? ChildFor(edit.Inserted, ref index) : ChildAt(ref index);
            if (index < 0 || index >= (level == 0 ? Entries.Count : Links[child].Count) + (edit.IsInsert ? 1 : 0)) throw Damaged();
            if (level == 0)
            {
                if (edit.IsInsert) Entries.Insert(index, edit.Inserted);
                else Entries.RemoveRange(index, 1);
                continue;
            }

            var link = Links[child];
            if (handed[child] is not { } own) (own = handed[child] = new(link.Edits.Length + 64)).Write(link.Edits.Span);
            (edit with { Index = index }).WriteTo(own);
            var (count, size) = edit.IsInsert ? (1, BytesOf(edit.Inserted)) : (-1, -edit.RemovedBytes);
            Links[child] = link with { Count = link.Count + count, Size = link.Size + size, Edits = own.WrittenMemory };
        }
    }

    /// <summary>Its link as a changed node.</summary>
    public TreeLink LinkFrom(ReadOnlyMemory<byte> from)
    {
        if (level == 0) return new(from, default, Entries.Count, Entries.Bytes, Changed: this);
        var (count, size) = (0L, 0L);
        foreach (var link in Links) (count, size) = (count + link.Count, size + link.Size);
        return new(from, default, int.CreateSaturating(count), size, Changed: this);
    }

    /// <summary>The separator before a child, or before an entry. That takes as little of the entry's key as it can.</summary>
    public ReadOnlyMemory<byte> FromOf(int index)
    {
        if (level > 0) return Links[index].From;
        var (lower, higher) = (Entries[index - 1].Name, Entries[index].Name);
        return higher[..Math.Min(higher.Length, lower.Span.CommonPrefixLength(higher.Span) + 1)];
    }

    /// <summary>A copy of some of its entries or links.</summary>
    public TreeNode Copy(int edit, int start, int length) => level == 0
        ? new(level) { Edit = edit, Entries = Entries.Copy(start, length) }
        : new(level) { Edit = edit, Links = Links.GetRange(start, length) };

    /// <param name="idOf">Gives the id of a changed child.</param>
    public byte[] Write(Func<TreeNode, PageId> idOf)
    {
        var page = new byte[1 + (level == 0 ? Entries.Bytes : Links.Sum(static link => link.Bytes))];
        page[0] = (byte)level;
        var rest = page.AsSpan(1);
        for (var i = 0; level == 0 && i < Length; i++) rest = Write(rest, Entries[i]);
        foreach (var link in Links) rest = (link.Changed is { } child ? link with { Id = idOf(child) } : link).WriteTo(rest);
        return page;
    }
}
