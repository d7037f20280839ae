using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Commands.Table;
using OrleansKv.Redis.Differential;

namespace OrleansKv.Redis;

public sealed class CommandTableTests
{
    [Theory]
    [InlineData("RENAME a b")]
    [InlineData("MSETNX a 1 b 2")]
    [InlineData("SINTER a a b")]
    [InlineData("ZUNIONSTORE a 2 a b")]
    [InlineData("BITOP NOT a b")]
    [InlineData("COPY a a DB 1")]
    [InlineData("SORT a STORE b")]
    [InlineData("SORT_RO a BY w*")]
    [InlineData("SORT a LIMIT 0 1 GET # GET w*")]
    [InlineData("MOVE a 1")]
    [InlineData("DEL a b")]
    public void A_proposer_refuses_a_command_that_leaves_its_key(string line)
    {
        var ran = KeyCommands.Run(new([1], null, null), [Resp.Bytes(line.Split(' '))], new(0, 100, IsResp3: false, Random.Shared));
        Assert.StartsWith("CROSSSLOT", Resp.Parse(ran.Replies[0]).Text);
        Assert.False(ran.IsChanged);
    }

    [Theory]
    [InlineData("FCALL x 0", "Lua")]
    [InlineData("SCRIPT DEBUG yes", "Lua")]
    [InlineData("XADD s * a 1", "streams")]
    [InlineData("BLPOP a b 0", "blocking")]
    [InlineData("GEOPOS a b", "no geo")]
    [InlineData("json.get a", "modules")]
    public void What_cannot_be_kept_is_refused_with_the_reason(string line, string reason)
    {
        Assert.Null(CommandTable.Find(Resp.Bytes(line.Split(' ')), out var error));
        Assert.Contains(reason, error!.ToString());
    }

    [Theory]
    [InlineData("Read", "GET k", "EXISTS k", "GETEX k", "SORT k", "BITFIELD k GET u8 0", "KEYS *")]
    [InlineData("Write", "SET k GET", "ZADD k 1 INCR", "HSET k a b", "EXPIRE k 1")]
    [InlineData("Read, Write", "SET k v get", "SET k v GET\0x", "ZADD k XX INCR 0 a", "INCR k", "GETSET k v", "BITFIELD k SET u8 0 1")]
    [InlineData("Delete", "DEL k", "UNLINK k", "FLUSHDB")]
    [InlineData("Read, Delete", "GETDEL k", "MOVE k 1")]
    [InlineData("Read, Write", "COPY a b", "SINTERSTORE k k")]
    [InlineData("Write, Delete", "HDEL k a", "LTRIM k 1 0", "EXPIRE k 0")]
    [InlineData("Read, Write, Delete", "LPOP k", "SDIFFSTORE k k k", "SORT k STORE k", "SINTERSTORE a b", "RENAME a b")]
    public void A_command_needs_the_rights_for_what_it_shows_and_does(string needs, params string[] lines) => Assert.All(
        lines.Select(line => Resp.Bytes(line.Split(' '))),
        command => Assert.Equal(needs, $"{CommandTable.RowOf(command)!.Needs(command)}"));

    [Fact]
    public void COMMAND_shows_the_commands_that_run()
    {
        var names = Describe("COMMAND").Items.Select(info => info.Items[0].Text).ToArray();
        Assert.Contains("zadd", names);
        Assert.DoesNotContain("fcall", names);
        Assert.Equal($"{names.Length}", Describe("COMMAND", "COUNT").Text);
        Assert.Equal(names, Describe("COMMAND", "DOCS").Items.Chunk(2).Select(pair => pair[0].Text));
        Assert.Equal(names, Describe("COMMAND", "LIST").Items.Select(name => name.Text).Where(name => !name.Contains('|')));
    }

    [Theory, InlineData(1024, false), InlineData(1025, true)]
    public void COMMAND_bounds_its_names_and_its_filter(int size, bool isRefused)
    {
        Assert.Equal(isRefused, Describe(["COMMAND", "INFO", .. Enumerable.Repeat("get", size)]).IsError);
        Assert.Equal(isRefused, Describe("COMMAND", "LIST", "FILTERBY", "PATTERN", new('*', size)).IsError);
    }

    private static Resp Describe(params string[] words) => Resp.Parse(CommandTable.Describe(Resp.Bytes(words)).Encode(isResp3: true));
}
