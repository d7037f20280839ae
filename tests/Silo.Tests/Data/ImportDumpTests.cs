using System.Text;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Files;
using OrleansKv.Commands.Data.Import;

namespace OrleansKv.Silo.Data;

/// <summary>Dumps of other stores, and text from Markdown: what is read, and what is said of the rest.</summary>
public sealed class ImportDumpTests
{
    private const string One = "{'id':{'N':'1'}}", Two = "{'id':{'N':'2'}}";
    private const string Put = "{'PutRequest':{'Item':" + One + "}}";
    private const string Uuid = "00112233-4455-6677-8899-aabbccddeeff";

    [Theory]
    [InlineData("a", "'a'", "{'$symbol':'a'}")]
    [InlineData("0123456789abcdef01234567", "{'$oid':'0123456789abcdef01234567'}", "{'$oid':'0123456789ABCDEF01234567'}")]
    [InlineData("-7", "-7", "{'$numberInt':'-7'}")]
    [InlineData("9007199254740993", "9007199254740993", "{'$numberLong':'9007199254740993'}")]
    [InlineData("1.5", "{'$numberDouble':'1.5'}", "{'$numberDecimal':'1.5'}")]
    [InlineData("1970-01-01T00:00:01.5Z", "{'$date':'1970-01-01T01:00:01.500+0100'}", "{'$date':{'$numberLong':'1500'}}")]
    [InlineData("999999999999999999", "{'$date':999999999999999999}", "{'$date':{'$numberLong':'999999999999999999'}}")]
    [InlineData(Uuid, "{'$uuid':'" + Uuid + "'}", "{'$binary':{'base64':'ABEiM0RVZneImaq7zN3u/w==','subType':'04'}}")]
    [InlineData("AAE=", "{'$type':'00','$binary':'AAE='}", "{'$binary':{'subType':'0','base64':'AAE='}}")]
    [InlineData("5:1", "{'$timestamp':{'t':5,'i':1}}", "{'$timestamp':{'i':1,'t':5}}")]
    [InlineData("{\"a\":[1],\"b\":\"x\"}", "{ 'a': [1], 'b': 'x' }", "{'a':[{'$numberInt':'1'}],'b':'x'}")]
    public async Task All_forms_of_a_mongo_id_give_one_key(string key, string first, string second)
    {
        foreach (var file in new[] { "{'_id':<}\n{'_id':>}\n", "[{'_id':<},{'_id':>}]", "{\n\t'_id': <\n}\n{\n\t'_id': >\n}\n" })
            Assert.Equal(($"{key} {key}", ""), await ReadAsync(file.Replace("<", first).Replace(">", second)));
    }

    [Theory]
    [InlineData("{'_id':'a','key':'k','value':1}", "a")]
    [InlineData("{'_id':'a','id':null}", "a")]
    [InlineData("{'E':[],'T':[" + Put + "]}", "1")]
    [InlineData("{'Items':[" + Put + "]}", "1")]
    [InlineData("[" + Put + "]", "1")]
    [InlineData("{'ReturnConsumedCapacity':'TOTAL','RequestItems':{'T':[" + Put + "]}}\n{'T':[" + Put + "]}", "1 1")]
    [InlineData("{'Items':[{'id':1}],'$metadata':{}}", "1")]
    [InlineData("{'Items':[" + One + "],'NextToken':'t'}\n{'Items':[" + One + "," + Two + "]}", "1 1 2")]
    [InlineData("[{'Items':[" + One + "],'NextToken':'t'},{'Items':[]}]", "1")]
    [InlineData("{'id':1,'more':true,'NextToken':'t'}", "1")]
    [InlineData("id,x\n'```',a\n```,b\n'~~~'\n3,'\n```json\n{}\n```\n'\n4,```", "``` ``` ~~~ 3 4")]
    [InlineData("````\nid\n~~~\n```\n````", "~~~ ```")]
    [InlineData("Title\n~~~~~\nid,x\n1,a", "1")]
    [InlineData("id|x\n-|-\n1|a", "- 1")]
    [InlineData("~~~~\nReport\n~~~~\nid,x\n1,a", "1")]
    [InlineData("id\nNew York\n~~~\nLos Angeles", "New York ~~~ Los Angeles")]
    [InlineData("|id|x|\r\n|-|-|\r\n|1|a|\r\n|2|b|\r\n\r\n", "1 2")]
    public async Task A_whole_file_is_read_without_a_word(string file, string keys) => Assert.Equal((keys, ""), await ReadAsync(file));

    [Theory]
    [InlineData("{'_id':'a','id':1}", "1", "warning: The keys come from the field 'id'")]
    [InlineData("{'_id':{'$oid':null}}", "", "line 1: the key in '_id'")]
    [InlineData("{'T':[\n{'DeleteRequest':{'Key':" + Two + "}}," + Put + "]}", "1", "line 2: this is a DeleteRequest")]
    [InlineData("{'T':[" + Put + ",{'PutRequest':{'Item':{'id':{'N':'1'},'s':{'N':'2'}}}}]}", "1", "line 1: another item has the key")]
    [InlineData("{'UnprocessedItems':{'T':[" + Put + "]}}", "1", "lack: The dump is partial")]
    [InlineData("{'Items':[" + One + "]}{'Items':[" + Two + "],'NextToken':'t'}\n```", "1 2", "lack: The dump is partial")]
    [InlineData("{'Responses':{},'UnprocessedKeys':{'T':{}}}{'Responses':{}}", "", "lack: The dump is partial")]
    [InlineData("{'keys':['a'],'next':null}", "", "refused: This is a listing of keys without")]
    [InlineData("id,x\n1,a\n```\n2,b", "1", "refused: The Markdown block ends at line 3")]
    [InlineData("```\n[{'id':1}]\n```\nAnd:\n```\n[{'id':2}]\n```", "1", "refused: The Markdown block ends at line 3")]
    [InlineData("sku,x\n1,a\n```\n", "", "refused: Which column has the keys? The file has 'sku'")]
    [InlineData("Hi\n```\n[{'id':1},\n```", "1", "refused: Line 4,")]
    [InlineData("Hi\n```\nid,x\n,a\n```", "", "line 4: column 'id'")]
    [InlineData("id,x\n1, a\n```\n2, b", "1", "refused: The Markdown block ends at line 3")]
    [InlineData("id,x,y\n1,a\n```\n2,", "1", "refused: The Markdown block ends at line 3")]
    [InlineData("|id|x|\n|-|-|\n|1|a|\n\n|id|y|\n|-|-|\n|2|b|", "1", "refused: The Markdown block ends at line 3")]
    public async Task What_is_left_out_or_in_doubt_is_told(string file, string keys, string said)
    {
        var read = await ReadAsync(file);
        Assert.StartsWith(said, read.Said);
        Assert.Equal(keys, read.Keys);
    }

    [Theory]
    [InlineData("{'T':[" + Put + "],'U':[" + Put + "]}")]
    [InlineData("{'RequestItems':{'T':[" + Put + "],'U':[" + Put + "]}}")]
    [InlineData("{'Responses':{'T':[" + One + "],'U':[{'key':{'S':'1'}}]}}")]
    public async Task Tables_never_share_a_bucket(string file)
    {
        Assert.Equal(("T/1 U/1", ""), await ReadAsync(file, ImportFormatTests.How with { Bucket = null }));
        Assert.Equal(("U/1", ""), await ReadAsync(file, ImportFormatTests.How with { Bucket = null, Table = "U" }));
        Assert.Equal(("1", ""), await ReadAsync(file, ImportFormatTests.How with { Table = "U" }));
        Assert.StartsWith("refused: There is no table 'V'", (await ReadAsync(file, ImportFormatTests.How with { Table = "V" })).Said);
        await What_is_left_out_or_in_doubt_is_told(file, "", "refused: The file has several tables: 'T', 'U'.");
    }

    [Theory]
    [InlineData("key,value\n1,a\n")]
    [InlineData("{'id':1}")]
    [InlineData("[{'id':1}]")]
    [InlineData("{'Items':[" + One + "]}")]
    public async Task A_file_without_tables_refuses_the_choice_of_one(string file)
    {
        var read = await ReadAsync(file, ImportFormatTests.How with { Table = "T" });
        Assert.StartsWith("refused: --table", read.Said);
        Assert.Equal("", read.Keys);
    }

    [Theory]
    [InlineData("'kvs':[{'key':'MQ=='}]", "more", "true")]
    [InlineData("'Items':[" + One + "]", "LastEvaluatedKey", One)]
    [InlineData("'Items':[" + One + "]", "NextToken", "'t'")]
    [InlineData("'Responses':{'T':[" + One + "]}", "UnprocessedKeys", "{'T':{'Keys':[" + Two + "]}}")]
    [InlineData("'keys':['1'],'entries':[{'key':'1','versions':[{'value':''}]}]", "next", "'t'")]
    public async Task A_partial_dump_is_told_wherever_its_marker_is(string rows, string marker, string value)
    {
        var gap = new string(' ', 200_000);
        foreach (var file in new[] { $"{{{rows},{gap}'{marker}':?}}", $"{{'{marker}':?,{gap}{rows}}}" })
        {
            await What_is_left_out_or_in_doubt_is_told(file.Replace("?", value), "1", $"lack: The dump is partial: its '{marker}'");
            foreach (var unset in new[] { "null", "false", "''", $"{{{gap}}}" })
                Assert.Equal(("1", ""), await ReadAsync(file.Replace("?", unset)));
        }
    }

    [Theory]
    [InlineData("{'header':'Intro','entries':[]}")]
    [InlineData("[{'header':'Intro','Items':[]}]")]
    public async Task An_object_with_the_named_key_is_a_record(string file) =>
        Assert.Equal(("Intro", ""), await ReadAsync(file, ImportFormatTests.How with { KeyColumn = "header" }));

    [Fact]
    public async Task A_large_object_that_starts_like_a_page_is_one_record() =>
        Assert.Equal(("1", ""), await ReadAsync($"{{'entries':['{new string('x', 200_000)}'],'id':1}}"));

    [Theory]
    [InlineData("id,x\n1,a\n2,b")]
    [InlineData("key\tvalue\n1\ta\n2\tb")]
    [InlineData("id\n1\n2")]
    [InlineData("{'id':1}\n{'id':2}")]
    [InlineData("[\n{'id':1},\n{'id':2}\n]")]
    [InlineData("{\n'Items':[" + One + "," + Two + "]}")]
    public async Task Only_the_content_of_a_code_block_is_imported(string data)
    {
        var cases =
            from fence in new[] { "```", "~~~~" }
            from above in new[] { "", $"{fence}\n", $"\n{fence} text\n", $"# Café\n\nIt has name, id, and more:\n{fence}\n" }
            where (data, fence, above) is not ("id\n1\n2", "~~~~", "")
            from below in new[] { "", " \n\n", "\nThat is all, Ada\n\n'Bye now.\n" }
            from end in new[] { "\n", "\r\n" }
            from encoding in new[] { Encoding.UTF8, Encoding.Unicode }
            select ($"{above}{data}\n{fence}{below}".ReplaceLineEndings(end), encoding);
        foreach (var (file, encoding) in cases)
        {
            var (keys, said) = await ReadAsync(file, encoding: encoding);
            Assert.True(keys == "1 2", $"{file} gave {keys} {said}");
            Assert.Matches(file.Contains("Bye") ? "^warning: .* 2 line" : "^$", said);
        }
    }

    /// <summary>Reads a file in which apostrophes stand for quotation marks.</summary>
    private static async Task<(string Keys, string Said)> ReadAsync(string file, EntryFile? how = null, Encoding? encoding = null)
    {
        var (keys, said) = (new List<string>(), new List<string>());
        how = (how ?? ImportFormatTests.How) with { Warn = warning => said.Add($"warning: {warning}") };
        using var stream = new MemoryStream((encoding ?? Encoding.UTF8).GetBytes(file.Replace('\'', '"')));
        try
        {
            using var files = new ImportFiles(["-"], stream);
            said.AddRange((await files.FindLacksAsync(how, default)).Select(static lack => lack.Replace("standard input", "lack")));
            await using var again = files.Open(0);
            await foreach (var row in await how.ReadAsync(await TextInput.OpenAsync(again, how.Encoding, default), default))
            {
                if (row.Entry is { } entry) keys.Add(how.Bucket is null ? $"{entry.Bucket}/{entry.Key}" : entry.Key);
                else said.Add($"line {row.Line}: {row.Problem}");
            }
        }
        catch (CommandException refusal)
        {
            said.Add($"refused: {refusal.Message}");
        }

        return (string.Join(' ', keys), string.Join('\n', said));
    }
}
