using OrleansKv.Catalog;
using OrleansKv.Commands.Backup;
using OrleansKv.Commands.Data;

namespace OrleansKv.Silo.Backup;

/// <summary>No stream passes but the one that was written.</summary>
public sealed class BackupFileTests
{
    [Fact]
    public async Task A_stream_that_is_cut_at_any_byte_or_has_any_byte_changed_is_refused()
    {
        var whole = Join(await WriteAsync("one"));
        Assert.Equal(3, await ReadAsync(whole));
        for (var at = 0; at < whole.Length; at++)
        {
            Assert.Contains(at == 0 ? "empty" : "cut off", await RefusalOfAsync(whole[..at]));
            await RefusalOfAsync([.. whole[..at], (byte)(whole[at] ^ (1 << (at % 8))), .. whole[(at + 1)..]]);
        }
    }

    [Fact]
    public async Task Frames_that_are_dropped_repeated_reordered_or_from_another_backup_are_refused()
    {
        var (own, other) = (await WriteAsync("one"), await WriteAsync("two"));
        int[][] orders = [[0, 1, 3, 4], [0, 1, 2, 4], [0, 4], [0, 1, 1, 2, 3, 4], [0, 2, 1, 3, 4]];
        foreach (var order in orders) Assert.Contains("checksum", await RefusalOfAsync(Join(order.Select(i => own[i]))));
        for (var i = 1; i < own.Count; i++) Assert.Contains("checksum", await RefusalOfAsync(Join([.. own[..i], .. other[i..]])));
        Assert.Contains("other data follows", await RefusalOfAsync(Join([.. own, .. other])));
    }

    [Fact]
    public async Task Other_files_later_formats_and_frames_without_records_are_named_as_such()
    {
        Assert.Contains("is not a backup", await RefusalOfAsync("{\"key\":1}"u8.ToArray()));
        Assert.Contains("has format 3", await RefusalOfAsync([.. BackupFile.Signature, 3]));
        using var stream = new MemoryStream(Join(await WriteAsync("one")));
        var refusal = await Assert.ThrowsAsync<CommandException>(() => BackupReader.VerifyAsync(stream, "f", default));
        Assert.Contains("whole records", refusal.Message);
    }

    private static byte[] Join(IEnumerable<byte[]> frames) => [.. frames.SelectMany(static frame => frame)];

    private static async Task<string> RefusalOfAsync(byte[] bytes) =>
        (await Assert.ThrowsAsync<CommandException>(() => ReadAsync(bytes))).Message;

    private static async Task<int> ReadAsync(byte[] bytes) =>
        await (await BackupReader.OpenAsync(new MemoryStream(bytes), "f", default)).ReadAsync(default).CountAsync();

    private static async Task<List<byte[]>> WriteAsync(string cluster)
    {
        using var stream = new MemoryStream();
        var (writer, frames) = (new BackupWriter(stream), new List<byte[]>());
        await TakeAsync(writer.BeginAsync(new BackupHeader("1", default, cluster, new CatalogRecord("id", 0, 1, "[]"), "{}"), default));
        for (byte i = 1; i <= 3; i++) await TakeAsync(writer.WriteAsync(BackupPiece.Compress(FrameKind.Records, [i]), default));
        await TakeAsync(writer.EndAsync(new BackupSummary(default, 3, 3, [], []), default));
        return frames;

        async Task TakeAsync(Task writing)
        {
            await writing;
            frames.Add(stream.ToArray());
            stream.SetLength(0);
        }
    }
}
