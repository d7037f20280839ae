using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;

namespace OrleansKv.Coordination.DataTypes;

/// <summary>Reads a field of a map, tests an element of a set, or counts a set, without reading the whole value.</summary>
internal sealed class PartReads(QuorumReader reader, DataValues values, DataTypeOptions options)
{
    /// <summary>Replicas count so many elements at once. Where they differ, that page is read.</summary>
    private const int CountedAtOnce = 2_048;

    /// <summary>Why a bucket's values cannot have this part; null if they can.</summary>
    public static RequestError? Check(DataType? type, DataPart part)
    {
        if (part.Fields.IsDefault || part is { Fields: [], Element: null, IsCount: false })
            return RequestRules.Invalid("No part is named.");
        if (part is { Element: not null, IsCount: true }) return RequestRules.Invalid("contains and count exclude each other.");
        var has =
            type is { } known ? $"The values of the bucket are of the type '{EnumText.Of(known)}'" : "The bucket has no type";
        if (!part.Fields.IsEmpty && type != DataType.Map) return RequestRules.Invalid($"{has}, and only a map has fields.");
        if (part.Fields.IsEmpty && type != DataType.Set)
            return RequestRules.Invalid($"{has}. contains and count are for a set, or for a map's field that is one.");
        return part.Fields.Append(part.Element ?? "").Any(static name => name is null || name.Contains(CellNames.End))
            ? RequestRules.Invalid("An element or a field name is null or has the character NUL.")
            : RequestRules.CheckLength(PathOf(part) + part.Element, "element with its field names");
    }

    /// <summary>The field, or null if there is none; true or false; or the count.</summary>
    public async Task<(RequestError? Error, DataValue? Value)> ReadAsync(DataTarget target, DataPart part)
    {
        var path = PathOf(part);
        if (part.IsCount) return await CountAsync(target, CellNames.StemOf(path, DataType.Set));
        if (part.Element is null) return await values.ReadAsync(target, field: path);
        path += CellNames.LastPart(DataType.Set, part.Element);
        var (error, set) = await reader.ReadAsync(target with { Key = target.CellAt(path) });
        if (error is not null) return (error, null);
        try
        {
            var element = Cells.ReadHeld(set!).At(reader.Peers.Time.GetUtcNow().ToUnixTimeMilliseconds());
            return (null, DataValue.Register(element.IsThere ? "true" : "false"));
        }
        catch (InvalidDataException)
        {
            return (CellRead.Damaged(path), null);
        }
    }

    private static string PathOf(DataPart part) =>
        string.Concat(part.Fields.Select(static name => $"{CellNames.Field}{name}{CellNames.End}"));

    private async Task<(RequestError? Error, DataValue? Value)> CountAsync(DataTarget target, string stem)
    {
        var (pages, count) = (new CellPages(reader.Peers, target, stem, withContent: true, CountedAtOnce), 0L);
        while (!pages.IsLast)
        {
            var (error, agreed) = await pages.TryCountNextAsync();
            if (error is null && agreed is null)
            {
                (error, var cells) = await new CellRead(reader, target, options.MaxBytes, pages).RunAsync(isOnePage: true);
                agreed = cells.Count;
            }

            if (error is not null) return (error, null);
            count += agreed!.Value;
        }

        return (null, DataValue.Counter(count));
    }
}
