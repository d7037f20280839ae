using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.Commands.Types;

/// <summary>SORT and SORT_RO. ALPHA compares bytes, as Redis does in the C locale.</summary>
internal static class SortCommand
{
    public static Reply Run(WorkingKey key, byte[][] args)
    {
        var options = new SortOptions(args);
        var source = key.As(key.Type is KeyType.Set or KeyType.ZSet ? key.Type : KeyType.List);
        key.Budget.Spend((long)source.Count * Budget.SortedElement + source.Size);
        var entries = Elements.InOrder(source);
        // A set has no order to keep or reverse. Redis sorts it by name if the result is stored, or goes to a script.
        var isSet = source.Type == KeyType.Set;
        var sorts = !options.KeepsOrder || (isSet && (options.Destination is not null || key.Context.IsInScript));
        if (options is { KeepsOrder: false, IsAlpha: true, By: { } pattern })
        {
            entries = SortByText(key, entries, pattern, options.IsDescending);
        }
        else
        {
            if (sorts) Sort(key, entries, options);
            if (options.IsDescending && (sorts || !isSet)) Array.Reverse(entries);
        }

        var start = (int)Math.Clamp(options.Offset, 0, entries.Length);
        var count = (int)Math.Min(options.Count < 0 ? long.MaxValue : options.Count, entries.Length - start);
        key.Budget.SpendOnRepeats((long)count * options.Columns.Count);
        var cells = entries.Skip(start).Take(count).SelectMany(_ => options.Columns, (entry, column) => Look(key, column, entry));
        if (options.Destination is null) return Reply.Array(cells.Select(cell => cell is { } found ? Elements.Name(found) : Reply.Null));
        // A pattern may name the destination, so all is read first.
        return key.Peer(options.Destination).Store(KeyType.List, [.. cells.Select(cell => cell ?? default)]);
    }

    private static void Sort(WorkingKey key, Entry[] entries, SortOptions options)
    {
        foreach (ref var entry in entries.AsSpan())
        {
            var weight = options.IsAlpha || options.KeepsOrder ? null : options.By is { } pattern ? WeightOf(key, pattern, entry) : entry;
            entry = Entry.Scored(entry.Name, weight is { } found ? NumberOf(found) : 0);
        }
        Array.Sort(entries);
    }

    /// <summary>A missing text is the least. Elements with equal texts keep their order.</summary>
    private static Entry[] SortByText(WorkingKey key, Entry[] entries, byte[] pattern, bool isDescending)
    {
        var texts = Array.ConvertAll(
            entries, entry => WeightOf(key, pattern, entry) is { } text ? Entry.Scored(text.Name, 0) : (Entry?)null);
        var places = Enumerable.Range(0, entries.Length);
        return [.. (isDescending ? places.OrderByDescending(at => texts[at]) : places.OrderBy(at => texts[at])).Select(at => entries[at])];
    }

    private static Entry? WeightOf(WorkingKey key, byte[] pattern, Entry element)
    {
        var weight = Look(key, pattern, element);
        key.Budget.Spend(weight?.Name.Length ?? 0);
        return weight;
    }

    /// <summary>For the element 7, "#" gives 7, "w*" the string w7, and "w*->f" the field f of the hash w7.</summary>
    private static Entry? Look(WorkingKey key, byte[] pattern, Entry element)
    {
        if (Operands.Is(pattern, "#")) return new(element.Name);
        key.Budget.Spend(pattern.Length / Budget.BytesInStep);
        var text = Operands.CString(pattern);
        if (text.IndexOf((byte)'*') is not (>= 0 and var star)) return null;
        key.Budget.Spend(Budget.Element + (element.Name.Length / Budget.BytesInStep));
        var end = text[star..^1].IndexOf("->"u8) is >= 0 and var arrow ? star + arrow : pattern.Length;
        var other = key.Peer([.. text[..star], .. element.Name.Span, .. pattern.AsSpan((star + 1)..end)]);
        if (end == pattern.Length) return other.Type == KeyType.String ? new(other.String) : null;
        return other.Type == KeyType.Hash && other.Hash.Find(pattern.AsSpan(end + 2)) is { } field ? new(field.Value) : null;
    }

    private static double NumberOf(Entry entry) =>
        Floats.ParseLoosely(entry.Name.Span, out var isOutOfRange) is { } number && !isOutOfRange && !double.IsSubnormal(number)
            ? number
            : throw new CommandException("ERR One or more scores can't be converted into double");
}
