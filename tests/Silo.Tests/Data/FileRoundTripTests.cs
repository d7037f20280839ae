using System.Text;
using FsCheck;
using FsCheck.Fluent;
using OrleansKv.Commands.Data.Files;

namespace OrleansKv.Silo.Data;

/// <summary>What an export writes is read back as it was.</summary>
public sealed class FileRoundTripTests
{
    [Theory]
    [InlineData(FileFormat.Jsonl)]
    [InlineData(FileFormat.Csv)]
    public void Every_key_comes_back_with_all_its_values(object format) =>
        Prop.ForAll(Entries.Any, entries =>
        {
            var read = Entries.ReadAsync(WriteAsync((FileFormat)format, entries).GetAwaiter().GetResult()).GetAwaiter().GetResult();
            Assert.DoesNotContain(read, static row => row.Problem is not null);
            Assert.Equal(entries.Select(Entries.TextOf), read.Select(static row => Entries.TextOf(row.Entry!)));
        }).Check(Config.QuickThrowOnFailure.WithMaxTest(200));

    [Fact]
    public async Task Json_lines_have_text_as_text_and_say_only_what_there_is()
    {
        var file = await WriteAsync(
            FileFormat.Jsonl,
            new Entry("b", "ü", [new EntryValue("é"u8.ToArray(), null, null)]),
            new Entry(
                "b", "k",
                [new EntryValue(new byte[] { 0xff }, "image/png", EntryValue.Never),
                new EntryValue("x"u8.ToArray(), null, DateTimeOffset.UnixEpoch)]));
        Assert.Equal(
            """
            {"bucket":"b","key":"ü","value":"é"}
            {"bucket":"b","key":"k","siblings":[{"base64":"/w==","contentType":"image/png","expires":"none"},{"value":"x","expires":"1970-01-01T00:00:00Z"}]}

            """.ReplaceLineEndings("\n"),
            Encoding.UTF8.GetString(file));
    }

    [Theory]
    [InlineData("=cmd|'/c calc'!A0", "'=cmd|'/c calc'!A0")]
    [InlineData("+49 170 1", "'+49 170 1")]
    [InlineData("-12.5", "-12.5")]
    [InlineData("'=", "''=")]
    [InlineData("it's", "it's")]
    public void A_spreadsheet_runs_no_text_of_a_cell(string text, string cell)
    {
        Assert.Equal(cell, CsvFields.ToCell(text));
        Assert.Equal(text, CsvFields.FromCell(cell));
    }

    [Theory]
    [InlineData(';')]
    [InlineData('\t')]
    [InlineData('|')]
    public async Task No_cell_is_a_formula_under_another_separator(char separator)
    {
        var text = "x;=1+1|@a\t+b\n-c;\"=d; =e";
        var file = await WriteAsync(FileFormat.Csv, new Entry("-5", text, [new EntryValue(Encoding.UTF8.GetBytes(text), "a/b;=1", null)]));
        Assert.All(Encoding.UTF8.GetString(file).Split(separator, '\n'), static cell => Assert.DoesNotMatch("^[ \"]*[-=+@]", cell));
        Assert.Equal("x;'=1", CsvFields.FromCell("x;'=1"));
    }

    [Fact]
    public async Task An_export_that_is_cut_off_in_a_row_is_refused_with_all_siblings()
    {
        var value = new EntryValue("a \"é\"\nb"u8.ToArray(), "text/plain", EntryValue.Never);
        var file = await WriteAsync(FileFormat.Csv, new Entry("bucket", "key", [value, new("plain"u8.ToArray(), null, null)]));
        for (var length = Array.IndexOf(file, (byte)'\n') + 2; length < file.Length; length++)
            if (file[..length] is not ([.., 13] or [.., 13, 10])) Assert.Null(Assert.Single(await Entries.ReadAsync(file[..length])).Entry);
    }

    private static async Task<byte[]> WriteAsync(FileFormat format, params Entry[] entries)
    {
        using var file = new MemoryStream();
        await using (IEntryWriter writer = format == FileFormat.Csv ? new CsvEntryWriter(file) : new JsonLinesWriter(file))
        {
            foreach (var entry in entries) await writer.WriteAsync(entry, CancellationToken.None);
            await writer.FlushAsync(CancellationToken.None);
        }

        return file.ToArray();
    }
}
