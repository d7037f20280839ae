using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Listing;

namespace OrleansKv.Coordination.DataTypes;

/// <summary>Reads a page or a field, tests an element, or counts a set, without reading the whole value.</summary>
internal sealed class PartReads(QuorumReader reader, DataValues values, DataTypeOptions options)
{
    /// <summary>Replicas count so many elements at once. Where they differ, that page is read.</summary>
    private const int CountedAtOnce = CellPages.UsualSize;

    /// <summary>A page of a few fields may have many cells.</summary>
    private const int LeastCells = 256;

    /// <summary>Why a bucket's values cannot have this part; null if they can.</summary>
    public static RequestError? Check(DataType? type, DataPart part)
    {
        if (part.Fields.IsDefault || part is { Fields: [], Element: null, IsCount: false, IsPage: false })
            return RequestRules.Invalid("No part is named.");
        if (part is { Element: not null, IsCount: true }) return RequestRules.Invalid("contains and count exclude each other.");
        if (part.IsPage && (part.Element is not null || part.IsCount))
            return RequestRules.Invalid("limit and after cannot be combined with contains or count.");
        if (part.Limit is < 1 or > ListLimits.MaxPage) return RequestRules.Invalid($"limit must be 1 to {ListLimits.MaxPage}.");
        var has =
            type is { } known ? $"The values of the bucket are of the type '{EnumText.Of(known)}'" : "The bucket has no type";
        if (!part.Fields.IsEmpty && type != DataType.Map) return RequestRules.Invalid($"{has}, and only a map has fields.");
        if (part.IsPage && type is not (DataType.Set or DataType.Map))
            return RequestRules.Invalid($"{has}, and only a set or a map has pages.");
        if (part is { Fields: [], IsPage: false } && type != DataType.Set)
            return RequestRules.Invalid($"{has}. contains and count are for a set, or for a map's field that is one.");
        return part.Fields.Append(part.Element ?? part.After ?? "").Any(static name => name is null || name.Contains(CellNames.End))
            ? RequestRules.Invalid("An element or a field name is null or has the character NUL.")
            : RequestRules.CheckLength(PathOf(part) + (part.Element ?? part.After), "element with its field names");
    }

    /// <summary>The page; the field, or null if there is none; true or false; or the count.</summary>
    public async Task<(RequestError? Error, DataValue? Value)> ReadAsync(DataTarget target, DataPart part)
    {
        var path = PathOf(part);
        if (part.IsPage) return await ReadPageAsync(target, path, part);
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

    private async Task<(RequestError? Error, DataValue? Value)> ReadPageAsync(DataTarget target, string path, DataPart part)
    {
        var type = target.Bucket.Type!.Value;
        if (path.Length > 0)
        {
            // Of a field with both types, readers see the map.
            var (stem, isMap) = (CellNames.StemOf(path, DataType.Map), false);
            for (var pages = new CellPages(reader.Peers, target, stem, withContent: true, LeastCells); !isMap && !pages.IsLast;)
            {
                var (failure, cells) = await new CellRead(reader, target, options.MaxBytes, pages).RunAsync(isOnePage: true);
                if (failure is not null) return (failure, null);
                isMap = cells.Count > 0;
            }

            type = isMap ? DataType.Map : DataType.Set;
        }

        var (error, page) = await ReadItemsAsync(target, path, type, part.After, part.Limit ?? ListLimits.DefaultPage);
        return (error, error is not null ? null : page ?? (type == DataType.Set ? DataValue.Set([]) : DataValue.Map([])));
    }

    /// <summary>Null only at the end, although all that a replica lists may turn out to be removed.</summary>
    private async Task<(RequestError? Error, DataValue? Value)> ReadItemsAsync(
        DataTarget target, string path, DataType type, string? after, int limit)
    {
        var stem = CellNames.StemOf(path, type);
        for (var step = target; ; step = target.ForNextStep(reader.Peers))
        {
            var pages = new CellPages(reader.Peers, step, stem, withContent: true, Math.Clamp(limit + 1, LeastCells, CellPages.UsualSize));
            if (after is not null) pages.TrySkipPast(type == DataType.Set ? stem + after : CellNames.EndOf(stem + after));
            var read = new CellRead(reader, step, options.MaxBytes, pages) { Page = new(stem, limit) };
            var (error, cells) = await read.RunAsync();
            if (error is not null) return (error, null);
            if (ValueBuilder.Of(cells, path) is { } value) return (null, value with { ExpiresAt = read.Lifetime.ExpiresAt });
            if ((after = read.Page.Last) is null) return default;
        }
    }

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
