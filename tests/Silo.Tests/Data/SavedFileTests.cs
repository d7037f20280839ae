using System.Text;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Files;

namespace OrleansKv.Silo.Data;

/// <summary>Files as people, Windows and spreadsheets save them.</summary>
public sealed class SavedFileTests
{
    private const string Lines = "{\"bucket\":\"b\",\"key\":\"ä\",\"value\":\"1 €\"}\n{\"bucket\":\"b\",\"key\":\"k\",\"value\":\"2\"}\n";
    private const string Table = "bucket,key,value\nb,ä,1 €\nb,k,2\n";

    public static TheoryData<string, string> Saved()
    {
        var cases = new TheoryData<string, string>();
        foreach (var text in new[] { Lines, Table })
            foreach (
                var way in new[] { "as it is", "with a mark", "utf-16", "utf-16BE", "utf-16 without a mark", "utf-32", "with returns",
                "with old returns", "with empty lines", "without an end", "indented" })
                cases.Add(text, way);
        foreach (var way in new[] { "semicolons", "tabs", "bars", "a title", "sep=", "quoted", "more columns", "capitals", "spaced" })
            cases.Add(Table, way);
        return cases;
    }

    [Theory]
    [MemberData(nameof(Saved))]
    public async Task However_a_file_is_saved_it_means_the_same(string text, string way)
    {
        var read = await Entries.ReadAsync(Save(text, way));
        Assert.DoesNotContain(read, static row => row.Problem is not null);
        Assert.Equal(
            ["b ä 1 €", "b k 2"],
            read.Select(
            static row => $"{row.Entry!.Bucket} {row.Entry.Key} {Encoding.UTF8.GetString(row.Entry.Values.Single().Bytes.Span)}"));
    }

    [Theory]
    [InlineData(Lines, "line 1, column 22: this is not UTF-8")]
    [InlineData(Table, "line 2, column 'key': this is not UTF-8")]
    public async Task A_code_page_is_not_guessed_but_asked_for(string text, string problem)
    {
        var file = TextInput.EncodingOf("windows-1252").GetBytes(text);
        var row = (await Entries.ReadAsync(file)).First(static row => row.Problem is not null);
        Assert.StartsWith(problem, $"line {row.Line}, {row.Problem}");
        var named = await Entries.ReadAsync(file, new EntryFile(null, null, TextInput.EncodingOf("cp1252"), null, null));
        Assert.Equal("ä", named[0].Entry!.Key);
        Assert.Equal("1 €", Encoding.UTF8.GetString(named[0].Entry!.Values[0].Bytes.Span));
    }

    [Theory]
    [InlineData("""{"bucket":"b","key":"k"}""", "line 1, column 24: the key has no value.")]
    [InlineData("""{"bucket":"b","value":"v"}""", "line 1, column 26: the line has no key.")]
    [InlineData("""{"key":"k","value":"v"}""", "line 1, column 23: the line has no bucket: name one with --bucket.")]
    [InlineData("""{"bucket":"b","key":"é","vale":"v"}""", "line 1, column 25: the field 'vale' is not known.")]
    [InlineData("""{"bucket":"b","key":1,"value":"v"}""", "line 1, column 21: the key must be text, in quotation marks.")]
    [InlineData("""{"bucket":"b","key":"k","base64":"*"}""", "line 1, column 34: this is no valid text, or no valid base64.")]
    [InlineData("""{"bucket":"b","key":"k","value":"v","expires":"01/02/2027"}""", "line 1, column 47: '01/02/2027' is no time")]
    [InlineData("""{"bucket":"b","key":"k","value":"v"} {}""", "line 1, column 38: there is more behind the object")]
    [InlineData("\n[{}]", "line 2, column 2: the line has no key")]
    [InlineData("bucket,key,value,expires\nb,k,v,31.12.2027", "line 2, column 'expires': '31.12.2027' is no time")]
    [InlineData("bucket,key,value\nb,,v", "line 2, column 'key': the row has no key.")]
    [InlineData("bucket,key,value\nb,k,1,5\n", "line 2, column 4: the row has more columns than the header, which has 3.")]
    [InlineData("bucket,key,value\nb,j,\"two\nlines\"\nb,k,\"v\nb,l,w\n", "line 4, a quotation mark is not closed")]
    public async Task What_is_wrong_is_told_by_line_and_column(string text, string problem)
    {
        var row = Assert.Single(await Entries.ReadAsync(Encoding.UTF8.GetBytes(text)), static row => row.Problem is not null);
        Assert.StartsWith(problem, $"line {row.Line}, {row.Problem}");
    }

    [Fact]
    public async Task Each_row_of_a_table_becomes_an_object_or_one_of_its_columns()
    {
        var table = "Prices;;;\r\n\r\nSKU;Name;Price;\r\n007;\"Pipe 5\"\"; long\";1,50;\r\n;;;\r\n8;5\" pipe;-2;\r\n"u8.ToArray();
        var how = new EntryFile("shop", null, null, "sku", null);
        Assert.Equal(
            ["007 {\"Name\":\"Pipe 5\\\"; long\",\"Price\":\"1,50\"}", "8 {\"Name\":\"5\\\" pipe\",\"Price\":\"-2\"}"],
            (await Entries.ReadAsync(table, how))
                .Select(static row => $"{row.Entry!.Key} {Encoding.UTF8.GetString(row.Entry.Values[0].Bytes.Span)}"));
        Assert.Equal(
            ["1,50", "-2"],
            (await Entries.ReadAsync(table, how with { ValueColumn = "price" }))
                .Select(static row => Encoding.UTF8.GetString(row.Entry!.Values[0].Bytes.Span)));
        var unnamed = await Assert.ThrowsAsync<CommandException>(() => Entries.ReadAsync(table, how with { KeyColumn = null }));
        Assert.Equal(
            "Which column has the keys? The file has 'SKU', 'Name', 'Price'. Name the column with --key-column, or call it 'key'.",
            unnamed.Message);
    }

    [Fact]
    public async Task Columns_are_known_by_other_spellings_and_none_is_left_out_in_silence()
    {
        var how = new EntryFile("b", null, null, null, null);
        var row = Assert.Single(await Entries.ReadAsync("Key,Value,Content Type,sibling\nk,v,text/plain,1.0\n"u8.ToArray(), how));
        Assert.Equal("b|k|76 text/plain ", Entries.TextOf(row.Entry!));
        var unknown = await Assert.ThrowsAsync<CommandException>(() => Entries.ReadAsync("key,value,expiers\nk,v,x\n"u8.ToArray(), how));
        Assert.StartsWith("There are columns beside the values that have no meaning: expiers.", unknown.Message);
        Assert.Single(await Entries.ReadAsync("key,value,note\nk,v,x\n"u8.ToArray(), how with { ValueColumn = "value" }));
        Assert.Equal(
            "column 'base64': the row has no value.", Assert.Single(await Entries.ReadAsync("key,base64\nk,\n"u8.ToArray(), how)).Problem);
    }

    [Fact]
    public async Task Lines_as_the_api_streams_them_are_read_too()
    {
        var how = new EntryFile("b", null, null, null, null);
        var row = Assert.Single(
            await Entries.ReadAsync(
            """{"key":"k","versions":[{"value":"AAE=","contentType":"text/plain","expires":"2026-12-31T00:00:00Z"},{"value":""}]}"""u8.ToArray(), how));
        Assert.Equal("b|k|0001 text/plain 2026-12-31T00:00:00.0000000+00:00;  ", Entries.TextOf(row.Entry!));
    }

    [Fact]
    public async Task A_value_longer_than_any_buffer_is_read_whole()
    {
        var value = new string('x', 3_000_000);
        var rows = await Entries.ReadAsync(
            Encoding.UTF8.GetBytes(
            $$"""{"bucket":"b","key":"k","value":"{{value}}"}""" + "\r\n{\"bucket\":\"b\",\"key\":\"l\",\"value\":\"\"}"));
        Assert.Equal((3_000_000, 0), (rows[0].Entry!.Values[0].Bytes.Length, rows[1].Entry!.Values[0].Bytes.Length));
        Assert.Equal(2, rows[1].Line);
    }

    [Theory]
    [InlineData("id,name,pos\n1,Lock,5\n2,Key,3\n", "1 2")]
    [InlineData("key,value\ncolours,red;key;green\n", "colours")]
    public async Task A_word_of_the_data_that_names_a_column_too_makes_no_header(string table, string keys) =>
        Assert.Equal(
            keys,
            string.Join(' ', (await Entries.ReadAsync(Encoding.UTF8.GetBytes(table), new EntryFile("b", null, null, null, null))).Select(static row => row.Entry!.Key)));

    [Fact]
    public async Task A_row_of_data_is_no_header_even_when_nothing_else_names_the_keys()
    {
        var how = new EntryFile("b", null, null, null, null);
        var unnamed = await Assert.ThrowsAsync<CommandException>(() => Entries.ReadAsync("code,name\nFR,France\nID,Indonesia\n"u8.ToArray(), how));
        Assert.StartsWith("Which column has the keys? The file has 'code', 'name'.", unnamed.Message);
    }

    [Theory]
    [InlineData("a,1,1\na,2,2\nb,3,\n", "a=12 b=3")]
    [InlineData("a,2,2\na,1,1\nb,3,\n", "! ! b=3")]
    [InlineData("a,1,1\nb,3,\na,2,2\n", "a=1 b=3 !")]
    [InlineData("a,1,1\na,2,x\na,3,3\nb,3,\n", "! ! b=3")]
    public async Task A_key_whose_siblings_are_not_together_and_in_order_is_told(string rows, string expected)
    {
        var read = await Entries.ReadAsync(Encoding.UTF8.GetBytes("key,value,sibling\n" + rows), new EntryFile("b", null, null, null, null));
        Assert.Equal(
            expected,
            string.Join(' ', read.Select(static row => row.Entry is not { } entry ? "!"
                : $"{entry.Key}={string.Concat(entry.Values.Select(static value => Encoding.UTF8.GetString(value.Bytes.Span)))}")));
    }

    [Fact]
    public async Task A_row_that_is_cut_off_writes_no_empty_value()
    {
        var how = new EntryFile("b", null, null, null, null);
        Assert.Equal("column 'value': the row ends before its value.", Assert.Single(await Entries.ReadAsync("key,value\nshort"u8.ToArray(), how)).Problem);
    }

    [Fact]
    public async Task Of_a_table_whose_column_of_values_is_named_no_other_column_counts()
    {
        var how = new EntryFile("b", null, null, "sku", "price");
        var row = Assert.Single(await Entries.ReadAsync("sku,price,expires,contentType\n7,'-5,soon,x\n"u8.ToArray(), how));
        Assert.Equal("b|7|272D35  ", Entries.TextOf(row.Entry!));
    }

    private static byte[] Save(string text, string way) => way switch
    {
        "with a mark" => [.. Encoding.UTF8.Preamble, .. Encoding.UTF8.GetBytes(text)],
        "utf-16" or "utf-16BE" or "utf-32" => [.. Encoding.GetEncoding(way).Preamble, .. Encoding.GetEncoding(way).GetBytes(text)],
        "utf-16 without a mark" => Encoding.Unicode.GetBytes(text),
        "with returns" => Encoding.UTF8.GetBytes(text.Replace("\n", "\r\n")),
        "with old returns" => Encoding.UTF8.GetBytes(text.Replace("\n", "\r")),
        "with empty lines" => Encoding.UTF8.GetBytes("\n\n" + text.Replace("\n", "\n\n")),
        "without an end" => Encoding.UTF8.GetBytes(text.TrimEnd()),
        "indented" => Encoding.UTF8.GetBytes(text.Replace("{", "  { ").Replace("bucket,", " bucket ,")),
        "semicolons" => Encoding.UTF8.GetBytes(text.Replace(',', ';')),
        "tabs" => Encoding.UTF8.GetBytes(text.Replace(',', '\t')),
        "bars" => Encoding.UTF8.GetBytes(text.Replace(',', '|')),
        "a title" => Encoding.UTF8.GetBytes("My keys, all of them\n,,\n" + text),
        "sep=" => Encoding.UTF8.GetBytes("sep=;\n" + text.Replace(',', ';')),
        "quoted" =>
            Encoding.UTF8.GetBytes(string.Concat(text.TrimEnd().Split('\n').Select(static line => $"\"{line.Replace(",", "\",\"")}\"\n"))),
        "more columns" => Encoding.UTF8.GetBytes(text.Replace("\n", ",,\n")),
        "capitals" => Encoding.UTF8.GetBytes(text.Replace("bucket,key,value", "Bucket,KEY,Value")),
        "spaced" => Encoding.UTF8.GetBytes(text.Replace(",", ", ")),
        _ => Encoding.UTF8.GetBytes(text),
    };
}
