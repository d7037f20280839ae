using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Storage;

namespace OrleansKv.Coordination.DataTypes;

/// <summary>
/// Refuses an operation on a map's field that has another type, before anything is written. Readers see one type of a field, so either
/// the operation or the stored value would be hidden. If the replicas do not answer, the type is unknown and the write goes on.
/// </summary>
internal static class FieldTypes
{
    private const int PageSize = 64;

    /// <summary>In the order in which <see cref="ValueBuilder"/> prefers them.</summary>
    private static readonly DataType[] Types = [DataType.Map, DataType.Set, DataType.Register, DataType.Counter];

    public static async Task<RequestError?> CheckAsync(QuorumReader reader, DataTarget target, OperationPlan plan)
    {
        if (target.Bucket.Type != DataType.Map) return null;
        // A field that is retyped loses its other types in this operation.
        var removed = plan.Removals.ToHashSet();
        var wanted = plan.Writes.Where(static write => write.Operation.Kind != CellOperationKind.Remove)
            .SelectMany(static write => StemsOf(write.Path)).Distinct()
            .Where(stem => !Types.Any(type => removed.Contains(StemOf(stem, type)))).ToList();
        if (wanted.Count == 0) return null;
        // It waits for no more replicas than the write does, and leaves the write half of the time.
        var wait = Waits.Half(reader.Peers, target.Deadline);
        target = target.Within(wait, reader.Peers.Time) with { Bucket = target.Bucket with { R = target.Bucket.W } };
        var found = await FindAsync(reader, target, [.. wanted.SelectMany(static stem => Types.Select(type => StemOf(stem, type)))]);
        foreach (var stem in wanted)
        {
            foreach (var type in Types)
            {
                if (!found.TryGetValue(StemOf(stem, type), out var cell)) continue;
                if (StemOf(stem, type) == stem) break;
                if (cell.IsSame || await IsThereAsync(reader, target, cell.Cell.Path)) return Refusal(stem, type);
            }
        }

        return null;
    }

    /// <summary>One cell for each stem that has any. It skips the rest, so a large set costs no more than a small one.</summary>
    private static async Task<Dictionary<string, FoundCell>> FindAsync(QuorumReader reader, DataTarget target, List<string> stems)
    {
        stems.Sort(StringComparer.Ordinal);
        var found = new Dictionary<string, FoundCell>(StringComparer.Ordinal);
        var shared = stems[0][..stems[0].AsSpan().CommonPrefixLength(stems[^1])];
        var pages = new CellPages(reader.Peers, target, shared[..(shared.LastIndexOf(CellNames.End) + 1)], withContent: false, PageSize);
        foreach (var stem in stems)
        {
            // The next page begins at the stem, unless an earlier page has reached beyond it.
            if (found.ContainsKey(stem) || !pages.TrySkipPast(stem[..^1] + (char)(stem[^1] - 1))) continue;
            var (error, cells) = await pages.NextAsync();
            if (error is not null) return [];
            foreach (var cell in cells.Where(static each => each.IsAtHome || !RecordDigest.MayEnd(each.Cell.Digest)))
                foreach (var its in StemsOf(cell.Cell.Path))
                    if (cell.IsSame || !found.ContainsKey(its)) found[its] = cell;
        }

        return found;
    }

    /// <summary>A cell that only some replicas list is either new or just removed.</summary>
    private static async Task<bool> IsThereAsync(QuorumReader reader, DataTarget target, string path) =>
        await reader.ReadAsync(target with { Key = target.CellAt(path) }) is (null, { Siblings.IsEmpty: false } set)
        && CellExpiry.EndOf(set) > reader.Peers.Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>A stem is the path of a field and the letter of a type. A cell has one for each field around it.</summary>
    private static IEnumerable<string> StemsOf(string path)
    {
        for (var end = path.IndexOf(CellNames.End); end >= 0; end = path.IndexOf(CellNames.End, end + 1)) yield return path[..(end + 2)];
    }

    private static string StemOf(string stem, DataType type) => CellNames.StemOf(stem[..^1], type);

    private static RequestError Refusal(string stem, DataType stored)
    {
        var place = string.Concat(stem.Split(CellNames.End)[..^1].Select(static part => OperationPlace.OfField(part[1..])));
        var (has, wanted) = (EnumText.Of(stored), EnumText.Of(Types.First(type => StemOf(stem, type) == stem)));
        return RequestRules.Invalid(OperationPlace.Explain(
            place, $"the field is a {has}, and the operation is for a {wanted}. To change its type, remove the field first."));
    }
}
