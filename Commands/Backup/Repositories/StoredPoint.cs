using System.Security.Cryptography;

namespace OrleansKv.Commands.Backup.Repositories;

/// <summary>
/// A restore point of a repository. It is stored beside its backup stream, as a line of JSON and a line with the SHA-256 of that. All of
/// it follows from the stream. It spares reading the streams for a list, and shows that a stream is missing even if it was the last.
/// </summary>
/// <param name="Number">Its place in the repository, from 1.</param>
/// <param name="Id">Random.</param>
/// <param name="Parent">The point that it adds changes to; null for a full backup.</param>
/// <param name="Cluster">The cluster's identity.</param>
/// <param name="Time">By the cluster's clock. The point has no write that began later.</param>
/// <param name="Records">Those in its own stream.</param>
/// <param name="Bytes">The length of that stream.</param>
/// <param name="Checksum">The stream's last checksum, which covers all of it.</param>
/// <param name="IsComplete">False if it has gaps.</param>
/// <param name="Moment">Without the catalog. Null if the linearizable buckets are not of one moment.</param>
internal sealed record StoredPoint(
    long Number, Guid Id, Guid? Parent, string Cluster, DateTimeOffset Time, long Records, long Bytes, string Checksum, bool IsComplete,
    BackupMoment? Moment)
{
    public const string StreamExtension = ".kvb", Extension = ".point";

    /// <summary>Without the extension. No name is ever used for other content, so a copy never has to replace a file.</summary>
    [JsonIgnore]
    public string Name => NameOf(Number, Id, isFull: Parent is null);

    public static string NameOf(long number, Guid id, bool isFull) =>
        string.Create(CultureInfo.InvariantCulture, $"{number:00000000}-{id.ToString("N")[..8]}-{(isFull ? "full" : "changes")}");

    public static StoredPoint Of(long number, BackupHeader header, BackupSummary summary, long bytes, byte[] checksum) => new(
        number, header.Point.GetValueOrDefault(), header.Parent, header.Catalog.Cluster,
        DateTimeOffset.FromUnixTimeMilliseconds(summary.Ended.ToUnixTimeMilliseconds()), summary.Records, bytes,
        Convert.ToHexStringLower(checksum), summary.Gaps.IsEmpty, summary.Moment is { } moment ? moment with { Catalog = null } : null);

    /// <summary>Null if the bytes are damaged.</summary>
    public static StoredPoint? Read(byte[] bytes)
    {
        var json = bytes[..Math.Max(0, Array.IndexOf(bytes, (byte)'\n'))];
        return WithChecksum(json).AsSpan().SequenceEqual(bytes)
            ? JsonSerializer.Deserialize(json, BackupFileJson.Default.StoredPoint)
            : null;
    }

    public byte[] Write() => WithChecksum(JsonSerializer.SerializeToUtf8Bytes(this, BackupFileJson.Default.StoredPoint));

    private static byte[] WithChecksum(byte[] json) =>
        [.. json, .. Encoding.ASCII.GetBytes($"\n{Convert.ToHexStringLower(SHA256.HashData(json))}\n")];
}
