using System.IO.Compression;
using System.Text;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Files;

namespace OrleansKv.Silo.Data;

/// <summary>Files of other programs, and the limits of the readers.</summary>
public sealed class ImportFormatTests
{
    internal static readonly EntryFile How = new("b", null, null, null, null);

    public static TheoryData<string, string> Files => new()
    {
        { """[{"id":1,"a":[1.50]},{"id":"é"}]""", """1={"id":1,"a":[1.50]} é={"id":"é"}""" },
        { "[\r\n  {\r\n    \"id\": 1\r\n  }\r\n]\r\n", """1={"id":1}""" },
        { "{\n  \"id\": 1\n}\n{\n  \"id\": 2\n}\n", """1={"id":1} 2={"id":2}""" },
        { "{\"Items\":[],\"id\":1}\n{\"id\":2,\"value\":3}", """1={"Items":[],"id":1} 2={"id":2,"value":3}""" },
        { """[{"key":"k","value":"dg=="}]""", "k=dg==" },
        { "[]", "" },
        {
            """{"Item":{"Id":{"N":"12345678901234567890.5"},"m":{"M":{"l":{"L":[{"NULL":true},{"BOOL":false},{"NS":["1"]}]}}}}}""",
            """12345678901234567890.5={"Id":12345678901234567890.5,"m":{"l":[null,false,[1]]}}"""
        },
        { """{"Items":[{"id":{"S":"a"},"b":{"B":"AA=="}}],"Count":1,"ConsumedCapacity":null}""", """a={"id":"a","b":"AA=="}""" },
        { """[{"key":"app/","flags":0,"value":""},{"key":"app/k","flags":7,"value":"dg=="}]""", "app/= app/k=v" },
        { """{"header":{"cluster_id":1},"kvs":[{"key":"aw==","mod_revision":2,"value":"dg=="},{"key":"bA=="}],"count":2}""", "k=v l=" },
        { """{"header":{"cluster_id":1,"revision":1}}""", "" },
        { "id;name\n1;\"a;b\"\n", """1={"name":"a;b"}""" },
        { """{"_id":{"$oid":"0123456789abcdef01234567"}}""", """0123456789abcdef01234567={"_id":{"$oid":"0123456789abcdef01234567"}}""" },
        { """[{"_id":{"d":{"$date":0}}}]""", """{"d":"1970-01-01T00:00:00Z"}={"_id":{"d":{"$date":0}}}""" },
        { """{"RequestItems":{"T":[{"PutRequest":{"Item":{"id":{"N":"1"}}}}]}}""", """1={"id":1}""" },
        { """{"Items":[{"id":{"N":"1"},"PutRequest":{"S":"a"}}]}""", """1={"id":1,"PutRequest":"a"}""" },
        { """{"T":[{"PutRequest":{"Item":{}}}],"id":1}""", """1={"T":[{"PutRequest":{"Item":{}}}],"id":1}""" },
        { "Here:\n  ```csv\n  id,x\n  \"1\",a\n  ```\nBye.", """1={"x":"a"}""" },
        { "~~~json\n[{\"id\":1}]\n~~~", """1={"id":1}""" },
        { "| id | x |\n|---|:-:|\n| 1 | a\\|b |\n\nBye.", """1={"x":"a|b"}""" },
    };

    [Theory]
    [MemberData(nameof(Files))]
    public async Task A_file_is_read_plain_and_with_gzip(string file, string expected)
    {
        Assert.Equal(expected, await ReadAsync(file));
        Assert.Equal(expected, TextOf(await Entries.ReadAsync(Gzip(Encoding.UTF8.GetBytes(file)), How)));
    }

    [Theory]
    [InlineData("[", ",\n", "]")]
    [InlineData("", "\n", "")]
    [InlineData("{\"Items\":[", ",\n", "],\"Count\":1}")]
    public async Task Records_across_many_buffers_keep_their_lines(string start, string between, string end)
    {
        var numbers = Enumerable.Range(0, 50_000).ToList();
        var file = start + string.Join(between, numbers.Select(static i => $"{{\n\"id\":{{\"N\":\"{i}\"}}}}")) + end;
        var rows = await Entries.ReadAsync(Encoding.UTF8.GetBytes(file), How);
        Assert.Equal(numbers.Select(static i => $"{i} {(2 * i) + 1}"), rows.Select(static row => $"{row.Entry?.Key} {row.Line}"));
    }

    [Fact]
    public async Task Items_with_a_sort_key_do_not_overwrite_each_other()
    {
        const string scan = """{"Items":[{"p":{"S":"a"},"s":{"N":"1"}},{"p":{"S":"a"},"s":{"N":"2"}}]}""";
        Assert.Contains("--key-column PARTITION,SORT", await ReadAsync(scan, How with { KeyColumn = "p" }));
        Assert.Equal("a/1=1 a/2=2", await ReadAsync(scan, How with { KeyColumn = "p,s", ValueColumn = "s" }));
    }

    [Fact]
    public async Task Gzip_that_is_cut_off_anywhere_is_refused()
    {
        var file = Gzip("key,value\nk,a long value\n"u8.ToArray());
        for (var length = 2; length < file.Length; length++)
            await Assert.ThrowsAsync<InvalidDataException>(() => Entries.ReadAsync(file[..length], How));
    }

    [Theory]
    [InlineData("PK\u0003\u0004\nkey,value\n", "zip")]
    [InlineData("PK\u0003\u0004 xl/workbook.xml", "xlsx")]
    [InlineData("PAR1\u0015", "Parquet")]
    [InlineData("(\u00b5/\u00fd", "zstd")]
    [InlineData("SQLite format 3\0", "SQLite")]
    [InlineData("<?xml version=\"1.0\"?>\n<a/>", "XML")]
    [InlineData("users:\n  - id: 1\n", "YAML")]
    [InlineData("[server]\nport = 1\n", "TOML")]
    [InlineData("\u0001\u001b[2J\u00ff", "binary data")]
    [InlineData("""{"Metadata":{},"Keys":{"id":{"S":"a"}}}""", "incremental export")]
    [InlineData("""[{"id":1},""", "cut off")]
    [InlineData("""[{"id":1}""", "cut off")]
    public async Task Any_other_file_is_refused_by_name(string file, string name)
    {
        var refusal = await Assert.ThrowsAsync<CommandException>(() => Entries.ReadAsync(Encoding.Latin1.GetBytes(file), How));
        Assert.Contains(name, refusal.Message);
        Assert.Matches("^[ -~]*$", refusal.Message);
    }

    [Theory]
    [InlineData("key,value\nk,v", ',', CsvRows.MaxColumns - 2, "\n", "16,384 columns")]
    [InlineData("key,value", ' ', TextInput.SampleLength - 11, "\nk,v\n", "64 KiB")]
    [InlineData("{\"id\":1", ' ', JsonRecords.MaxObjectBytes - 8, "}", "16 MiB")]
    public Task A_reader_takes_its_limit_and_no_more(string start, char filler, int count, string end, string limit) =>
        CheckLimitAsync(start, filler, count, end, limit);

    [Theory]
    [Trait("Part", "slow")]
    [InlineData("key,value\nk,", 'v', CsvRows.MaxLength - 3, "\n", "90,000,000 characters")]
    [InlineData("{\"key\":\"k\",\"value\":\"\"", ' ', InputBuffer.MaxRecordBytes - 23, "}\n", "180 MiB")]
    public Task A_reader_takes_its_longest_row_and_no_more(string start, char filler, int count, string end, string limit) =>
        CheckLimitAsync(start, filler, count, end, limit);

    [Fact]
    public async Task Stray_quotation_marks_in_a_row_have_a_limit()
    {
        var file = $"id{new string(',', 300)}\n1{string.Concat(Enumerable.Repeat(",5\"", 64))}";
        Assert.Equal("1={}", await ReadAsync(file));
        Assert.Contains("limit of 64", (await Assert.ThrowsAsync<CommandException>(() => ReadAsync(file + ",5\""))).Message);
    }

    internal static byte[] Gzip(byte[] bytes)
    {
        using var file = new MemoryStream();
        using (var gzip = new GZipStream(file, CompressionLevel.Fastest)) gzip.Write(bytes);
        return file.ToArray();
    }

    private static async Task CheckLimitAsync(string start, char filler, int count, string end, string limit)
    {
        Assert.Null(await ProblemAsync(count));
        Assert.Contains(limit, await ProblemAsync(count + 1));

        async Task<string?> ProblemAsync(int length)
        {
            var file = new byte[start.Length + length + end.Length];
            Array.Fill(file, (byte)filler);
            Encoding.UTF8.GetBytes(start, file);
            Encoding.UTF8.GetBytes(end, file.AsSpan(^end.Length));
            try
            {
                return Assert.Single(await Entries.ReadAsync(file, How with { KeyColumn = start.Contains("id") ? "id" : null })).Problem;
            }
            catch (CommandException refusal)
            {
                return refusal.Message;
            }
        }
    }

    private static async Task<string> ReadAsync(string file, EntryFile? how = null) =>
        TextOf(await Entries.ReadAsync(Encoding.UTF8.GetBytes(file), how ?? How));

    private static string TextOf(List<FileRow> rows) => string.Join(
        ' ', rows.Select(static row => row.Problem ?? $"{row.Entry!.Key}={Encoding.UTF8.GetString(row.Entry.Values[0].Bytes.Span)}"));
}
