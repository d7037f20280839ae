using System.Text;

namespace OrleansKv.Primitives.Crdts;

/// <summary>
/// Puts a value together from its cells, in the order of their paths. Where a field has cells of several types, because writers who
/// did not know of each other used it so, readers see the map before the set, the set before the register, and the counter last.
/// </summary>
internal static class ValueBuilder
{
    /// <summary>The value; null when there are no cells.</summary>
    /// <param name="cells">The cells that are there.</param>
    /// <param name="field">The path of the field that they belong to; empty for a whole value.</param>
    public static DataValue? Of(SortedDictionary<string, ReadOnlyMemory<byte>> cells, string field = "") => Of([.. cells], field.Length);

    private static DataValue? Of(ReadOnlySpan<KeyValuePair<string, ReadOnlyMemory<byte>>> cells, int from)
    {
        if (cells.IsEmpty) return null;
        var (number, isCounter, json) = (0L, false, (string?)null);
        var (elements, fields) = (ImmutableArray.CreateBuilder<string>(), ImmutableArray.CreateBuilder<DataField>());
        for (var i = 0; i < cells.Length; i++)
        {
            var (path, shown) = cells[i];
            if (path[from] == CellNames.Field)
            {
                var end = path.IndexOf(CellNames.End, from) + 1;
                var next = i + 1;
                while (next < cells.Length && string.CompareOrdinal(cells[next].Key, 0, path, 0, end) == 0) next++;
                fields.Add(new DataField(path[(from + 1)..(end - 1)], Of(cells[i..next], end)!));
                i = next - 1;
                continue;
            }

            switch (CellNames.TypeOf(CellNames.End + path[from..]))
            {
                case DataType.Counter:
                    isCounter = true;
                    var bytes = shown.Span;
                    unchecked { number += CellBytes.Signed(ref bytes); }
                    break;
                case DataType.Register:
                    json = Encoding.UTF8.GetString(shown.Span);
                    break;
                case DataType.Set:
                    elements.Add(path[(from + 1)..]);
                    break;
            }
        }

        if (fields.Count > 0) return DataValue.Map(fields.DrainToImmutable());
        if (elements.Count > 0) return DataValue.Set(elements.DrainToImmutable());
        if (json is not null) return DataValue.Register(json);
        return isCounter ? DataValue.Counter(number) : null;
    }
}
