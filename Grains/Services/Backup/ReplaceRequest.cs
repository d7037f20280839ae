using System.Globalization;
using System.Text;
using OrleansKv.Backup;
using OrleansKv.Storage.Log;

namespace OrleansKv.Services.Backup;

/// <summary>
/// The body of <see cref="RestoreStep.Compare"/> and <see cref="RestoreStep.Replace"/>: the line <c>replace BUCKET KIND RUN</c>, and
/// records. Because of that line, <see cref="RestoreStep.Store"/> refuses such a body, and never merges it.
/// </summary>
/// <param name="Bucket">The bucket of all keys.</param>
/// <param name="Kind">What the sender takes the bucket for: see <see cref="KindOf"/>.</param>
/// <param name="Run">Random for each command, so that a counter takes a request once however often it is sent.</param>
internal sealed record ReplaceRequest(string Bucket, string Kind, ulong Run)
{
    private const string Word = "replace";
    private const int LongestLine = 128;

    private static readonly Actor Author = new("backup", 1);

    /// <summary>The <see cref="ShownContents"/> that each key or cell is to have. A counter is named by its first cell.</summary>
    public List<KeyVersions> Records { get; init; } = [];

    public static string KindOf(BucketProperties bucket) =>
        bucket.Consistency == Consistency.Linearizable ? "linearizable" : bucket.Type is { } type ? EnumText.Of(type) : "plain";

    /// <summary>A record without contents has a tombstone. Its dots and times mean nothing.</summary>
    public static KeyVersions RecordOf(ObjectKey key, ImmutableArray<ValueContent> contents)
    {
        if (contents.IsEmpty) contents = [ValueChecksum.CreateTombstone()];
        var context = CausalContext.Empty.WithAllUpTo(new(Author, (ulong)contents.Length), default, 0);
        var versions = contents.Select(static (each, i) => new VersionedValue(new(Author, (ulong)i + 1), default, each));
        return new(key, new(context, [.. versions]));
    }

    /// <summary>The first line, without the records; null if there is no such line.</summary>
    public static ReplaceRequest? ReadHead(ReadOnlySpan<byte> body) =>
        body.IndexOf((byte)'\n') is > 0 and <= LongestLine and var end
        && Encoding.ASCII.GetString(body[..end]).Split(' ') is [Word, var bucket, var kind, var run]
        && RequestRules.CheckBucket(bucket) is null && ulong.TryParse(run, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? new(bucket, kind, number)
            : null;

    /// <summary>Null if the body is not whole.</summary>
    public static ReplaceRequest? Read(ReadOnlySpan<byte> body) =>
        ReadHead(body) is { } head && LooseRecords.TryRead(body[(body.IndexOf((byte)'\n') + 1)..], out var records)
            ? head with { Records = records }
            : null;

    public byte[] Write()
    {
        using var bytes = new MemoryStream();
        bytes.Write(Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{Word} {Bucket} {Kind} {Run}\n")));
        LooseRecords.Write(Records, bytes);
        return bytes.ToArray();
    }

    /// <summary>Why the records do not fit the bucket; null if they do.</summary>
    public RequestError? Check(BucketProperties bucket) =>
        Records.DistinctBy(static each => each.Key).Count() < Records.Count
            ? RequestRules.Invalid("A key has more than one record.")
            : Records.Select(each => Check(each.Key, each.Set, bucket)).FirstOrDefault(static refusal => refusal is not null);

    private static RequestError? CheckCell(string name, VersionSet set, DataType ofBucket)
    {
        if (RequestRules.Check(new ObjectKey("any", CellNames.ValueOf(name).ToString())) is { } badKey) return badKey;
        var path = name[CellNames.ValueOf(name).Length..];
        var type = CellNames.TypeOf(name);
        var fits = type is not null && !CellNames.IsShare(name) && Encoding.UTF8.GetByteCount(path) <= CellNames.MaxPathBytes + 1
            && (path[1] == CellNames.Field ? DataType.Map : type) == ofBucket
            && (type == DataType.Counter ? set.Siblings.All(IsAmount) : set.Siblings.Length == 1);
        return fits ? null : RequestRules.Invalid("A record is not a part of a value of the bucket's type.");

        static bool IsAmount(VersionedValue version)
        {
            var bytes = version.Content.Value.AsSpan();
            return version.Content.IsTombstone || (Varint.TryRead(ref bytes, out _) && bytes.IsEmpty);
        }
    }

    private RequestError? Check(ObjectKey key, VersionSet set, BucketProperties bucket)
    {
        if (!set.Verify()) return RequestRules.Invalid("A value does not match its checksum.");
        if (key.Bucket != (bucket.Type is null ? Bucket : CellNames.BucketOf(Bucket)))
            return RequestRules.Invalid("A record is of another bucket.");
        if (set.Siblings.Any(static each => each.Content.ExpiresAt > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()))
            return RequestRules.Invalid("An expiry is not a date.");
        if (bucket.Type is { } type) return CheckCell(key.Key, set, type);
        if (bucket.Consistency == Consistency.Linearizable && set.Siblings is [var page] && PageNames.IsSound(key, page.Content))
            return null;
        return set.Siblings.Length > 1 && bucket.Consistency == Consistency.Linearizable
            ? RequestRules.Invalid("A linearizable key cannot have siblings.")
            : RequestRules.Check(key);
    }
}
