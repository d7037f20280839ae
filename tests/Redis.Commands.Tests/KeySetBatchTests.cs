using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Redis.Differential;
using static OrleansKv.Redis.ScriptTests;

namespace OrleansKv.Redis;

/// <summary>What a comparison with Redis cannot show: how keys are found, limits, rights and storage.</summary>
public sealed class KeySetBatchTests
{
    private const string Stopped = "The script changed nothing.";

    private readonly KeySetStore _store = new();
    private CommandContext _context = new(1000, 1 << 20, IsResp3: false, new Random(1));
    private KeySetBatch _last = new();

    [Fact]
    public void One_run_finds_100_computed_keys_and_a_script_with_101_changes_nothing()
    {
        Assert.EndsWith($"at most 100 keys. {Stopped}", Run(Call("for i = 1, 101 do redis.pcall('incr', i) end")));
        Assert.Empty(_store.Values);
        Run(Call("for i = 1, 100 do redis.call('incr', i) end redis.call('publish', 'c', 'm')"));
        Assert.Equal((1, 100, 3), (_store.Reads, _store.Values.Count, _last.Messages.Count));
    }

    [Fact]
    public void Counters_and_declared_keys_are_read_together_although_the_script_fails_on_each_missing_one()
    {
        string[] keys = [.. Enumerable.Range(1, 100).Select(i => $"{i}")];
        Run("MSET" + string.Concat(keys.Select(key => $" {key} {key}")));
        var sum = Call("local sum = 0 for i = 1, 100 do sum = sum + redis.call('get', i) end return sum");
        Assert.Equal(("5050", 2), (Run(sum), _store.Reads));
        Run([.. keys.SelectMany(key => new[] { $"DEL {key}", $"HSET {key} f {key}" })]);
        sum = Call("local sum = 0 for _, key in ipairs(KEYS) do sum = sum + redis.call('hget', key, 'f') end return sum");
        Assert.Equal(("5050", 2), (Run(sum with { KeyCount = 100, Arguments = Resp.Bytes(keys) }), _store.Reads));
    }

    [Theory, InlineData("while true do end"), InlineData("for i = 1, 500 do redis.call('incr', i) end"), InlineData("error('no')")]
    public void What_a_script_does_after_a_wrong_guess_does_not_count(string code)
    {
        Run("MSET a b b c");
        var call = Call($"local name = redis.call('get', 'a') if not name then {code} end return redis.call('get', name)");
        Assert.Equal("c", Run(call with { Effort = ScriptEffort.Small }));
        Assert.Equal((2, 2), (_last.Keys.Count, _store.Values.Count));
    }

    [Theory, InlineData("redis.call('spop', 's')"), InlineData("redis.call('time')[2]"), InlineData("math.random()")]
    public void Chance_and_time_may_choose_a_key(string name)
    {
        var time = 1L;
        _context = _context with { Clock = () => time++ };
        Run("SADD s " + string.Join(' ', Enumerable.Range(0, 1000)));
        Assert.Equal("1", Run(Call($"return redis.call('incr', 'k' .. tostring({name}))")));
        Assert.InRange(_store.Reads, 1, 2);
    }

    [Theory]
    [InlineData("for i = 1, 2e5 do end")]
    [InlineData("redis.call('setrange', 'b', 999999, 'x') for i = 1, 3 do redis.call('copy', 'b', i) end")]
    public void A_batch_that_needs_more_effort_changes_nothing(string code)
    {
        var call = Call($"{code} return redis.call('incr', 'a')");
        var batch = _store.Run(
            [KeySetStore.Parse(0, CommandOf("INCR", "a")), KeySetStore.Parse(0, (call with { Effort = ScriptEffort.Small }).ToCommand())],
            _context);
        Assert.True(batch.NeedsEffort);
        Assert.Equal("1", Run(call));
    }

    [Theory, InlineData(5, false), InlineData(6, true)]
    public void The_values_that_a_script_writes_count_as_its_memory(int keys, bool isStopped) =>
        Assert.Equal(isStopped, Run(Call($"for i = 1, {keys} do redis.call('setrange', i, 2^20 - 1, 'x') end")).EndsWith(Stopped));

    [Theory, InlineData(200, false), InlineData(201, true)]
    public void A_computed_name_is_bounded(int length, bool isStopped) =>
        Assert.Equal(isStopped, Run(Call($"redis.pcall('get', ('k'):rep({length}))")).EndsWith(Stopped));

    [Theory, InlineData(98, "98"), InlineData(99, "ERR a transaction may use at most 100 keys")]
    public void The_keys_of_SORT_patterns_count(int elements, string reply) =>
        Assert.Equal(reply, Run("RPUSH k " + string.Join(' ', Enumerable.Range(0, elements)), "SORT k BY w* STORE d")[1]);

    [Theory, InlineData("'move', 'a', 1"), InlineData("'copy', 'a', 'db', 'db', 0, 'DB', 1, 'replace'")]
    public void A_script_needs_the_right_to_write_to_the_other_database(string command)
    {
        Run("SET a 1");
        var call = Call($"return redis.call({command})");
        Assert.StartsWith("NOPERM", Run(call with { Rights = [7, 5] }));
        Assert.Empty(_last.Keys);
        Assert.Equal("1", Run(call with { Rights = [7, 2] }));
    }

    [Fact]
    public void A_ban_that_meets_a_script_halfway_undoes_its_changes_to_other_keys()
    {
        Run("SET a 1");
        var call = Call("redis.call('del', 'a') redis.pcall('set', 'b', 1)") with { Ban = ScriptBan.Growth, BanReason = [.. "OOM"u8] };
        Assert.Equal($"OOM {Stopped}", Run(call));
        Assert.Empty(_last.Changes);
    }

    [Theory, InlineData("RENAME a b"), InlineData("RENAMENX a b"), InlineData("COPY a b"), InlineData("MOVE a 1")]
    public void Expiry_and_media_type_go_along(string command)
    {
        var value = _store.Values[new(0, [.. "a"u8])] = new([1], "image/png", 1001);
        Run(command);
        Assert.Equal(value, _last.Changes[^1].Value);
    }

    [Fact]
    public void A_value_that_its_proposer_found_alive_does_not_expire_by_a_later_clock()
    {
        _store.Values[new(0, [.. "a"u8])] = new([.. "x"u8], null, 998);
        Assert.Equal(["x", "0", "1", "50"], Run("GET a", "PTTL a", "PEXPIRE a 50", "PTTL a"));
    }

    [Theory, InlineData(1, true), InlineData(2, false), InlineData(4, false)]
    public void A_script_only_reads_if_its_caller_may_change_no_database(byte rights, bool onlyReads) =>
        Assert.Equal(onlyReads, KeyCommands.OnlyRead([(Call("") with { Rights = [1, rights] }).ToCommand()]));

    [Fact]
    public void Each_script_is_told_apart_from_the_rest_of_its_batch()
    {
        Run([CommandOf("MGET", "a", "b"), Call("redis.call('get', 'a')").ToCommand(), Call("redis.call('mget', 'a', 'c')").ToCommand()]);
        Assert.Equal([1, 2], _last.KeysOfScripts.Select(keys => keys.Length));
    }

    [Theory, InlineData(64, false), InlineData(80, true)]
    public void A_run_is_given_up_soon_after_64_MiB_of_changes(int keys, bool isTooLarge)
    {
        var commands = Enumerable.Range(0, keys).Select(i => KeySetStore.Parse(0, CommandOf("SETRANGE", $"{i}", "1048575", "x")));
        Assert.Equal(isTooLarge, _store.Run([.. commands], _context).IsTooLarge);
    }

    [Fact]
    public void An_edit_does_not_reach_a_copy() =>
        Assert.Equal("Xbc aYc", Run("APPEND a abc", "COPY a b", "SETRANGE a 0 X", "SETRANGE b 1 Y", "MGET a b")[^1]);

    [Theory]
    [InlineData("RPUSH", "LMOVE a b LEFT LEFT", 5)]
    [InlineData("SADD", "SMOVE a b x", 5)]
    [InlineData("SADD", "SUNIONSTORE b a b", 5)]
    [InlineData("SADD", "ZUNIONSTORE b 2 a b", 21)]
    [InlineData("SADD", "RENAME a b", 3)]
    [InlineData("SET", "MSET a 1 b 12345", 5)]
    [InlineData("SET", "MSETNX c 1 d 12345", 5)]
    public void A_command_that_makes_one_value_too_large_changes_no_key(string fill, string command, int size)
    {
        Run($"{fill} a x", $"{fill} b y");
        _context = _context with { MaxValueBytes = size - 1 };
        string[] reads = ["MGET a b c", "SORT a ALPHA", "SORT b ALPHA"];
        var replies = Run([.. reads, command, .. reads]);
        Assert.StartsWith("ERR value exceeds", replies[3]);
        Assert.Equal(replies[..3], replies[4..]);
        Assert.Empty(_last.Changes);
        _context = _context with { MaxValueBytes = size };
        Run(command);
        Assert.Equal(size, _last.Changes.Max(change => change.Value?.Bytes.Length));
    }

    [Theory, InlineData(11_000, "11000"), InlineData(12_000, "ERR too much work"), InlineData(1 << 20, "ERR too much work")]
    public void The_work_of_LCS_is_bounded(int length, string reply)
    {
        Run($"SETRANGE a {length - 1} x", "COPY a b");
        Assert.StartsWith(reply, Run("LCS a b LEN")[0]);
    }

    [Fact]
    public void Large_sets_are_combined_within_the_budget()
    {
        Run("SADD a " + string.Join(' ', Enumerable.Range(0, 30_000)), "SADD b " + string.Join(' ', Enumerable.Range(10_000, 30_000)));
        Assert.Equal(["40000", "10000", "20000"], Run("SUNIONSTORE c a b", "SDIFFSTORE c a b", "ZINTERSTORE c 2 a b"));
    }

    private string Run(ScriptCall call) => Run([(call with { Key = null }).ToCommand()])[0];

    private string[] Run(params string[] lines) => Run(Array.ConvertAll(lines, line => Resp.Bytes(line.Split(' '))));

    private string[] Run(byte[][][] commands)
    {
        _last = _store.Run(Array.ConvertAll(commands, command => KeySetStore.Parse(0, command)), _context);
        return Array.ConvertAll(_last.Replies!, reply => string.Join(' ', Resp.Parse(reply).Leaves.Select(leaf => leaf.Text)));
    }
}
