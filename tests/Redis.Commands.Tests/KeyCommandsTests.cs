using System.Text;
using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;
using OrleansKv.Redis.Differential;

namespace OrleansKv.Redis;

/// <summary>What a comparison with Redis cannot show: storage, limits, the clock and chance.</summary>
public sealed class KeyCommandsTests
{
    private const string TooLarge = "ERR value exceeds maximum allowed size";

    private CommandContext _context = new(1000, 1 << 20, IsResp3: false, new Random(1));
    private StoredValue? _value;
    private bool _isChanged;

    [Theory]
    [InlineData("HSET k b 1 a 22", "hash", "01016201310161023232")]
    [InlineData("RPUSH k a  b", "list", "010161000162")]
    [InlineData("SADD k b a", "set", "0101620161")]
    [InlineData("ZADD k 2 a 1 b", "zset", "010162000000000000F03F01610000000000000040")]
    public void A_collection_is_stored_in_the_documented_format(string command, string type, string hex)
    {
        Run(command);
        Assert.Equal(("application/vnd.orleanskv.redis-" + type, hex), (_value!.MediaType, Convert.ToHexString(_value.Bytes)));
    }

    [Fact]
    public void Edits_of_a_string_keep_its_media_type_and_SET_drops_it()
    {
        _value = new("1"u8.ToArray(), "application/json", 5000);
        Run("INCR k", "APPEND k 0", "APPEND k 0", "SETRANGE k 0 4", "SETBIT k 7 1");
        Assert.Equal(("500", "application/json", 5000), (Encoding.ASCII.GetString(_value.Bytes), _value.MediaType, _value.ExpiresAt));
        Run("SET k v");
        Assert.Null(_value.MediaType);
    }

    [Fact]
    public void A_key_expires_at_its_millisecond()
    {
        Assert.Equal(["OK", "2", "1", "1", "2499"], Run("SET k v PX 1500", "TTL k", "PEXPIRE k 1499", "TTL k", "PEXPIRETIME k"));
        _context = _context with { Now = 2498 };
        Assert.Equal(["1"], Run("PTTL k"));
        _context = _context with { Now = 2499 };
        Assert.Equal(["-2", "1", "-1"], Run("PTTL k", "RPUSH k a", "TTL k"));
    }

    [Fact]
    public void The_latest_expiry_is_rounded_to_seconds_without_overflow() =>
        Assert.Equal(["OK", "9223372036854776"], Run($"SET k v PXAT {long.MaxValue}", "EXPIRETIME k"));

    [Theory, InlineData("SET k abc"), InlineData("HSET k a 1 b 2"), InlineData("ZADD k 1 a")]
    public void MEMORY_USAGE_is_the_size_of_the_stored_value(string write)
    {
        string[] sizes = [Run(write, "MEMORY USAGE k")[1], .. Run("MEMORY USAGE k SAMPLES 1")];
        Assert.All(sizes, size => Assert.Equal($"{_value!.Bytes.Length}", size));
    }

    [Fact]
    public void A_set_of_integers_is_shown_in_ascending_order() =>
        Assert.Equal(["3", "-1 9 10", "0 -1 9 10", "-1 9 10"], Run("SADD k 10 -1 9", "SMEMBERS k", "SSCAN k 0", "SPOP k 3"));

    [Theory, InlineData("SRANDMEMBER k 2", 12), InlineData("SRANDMEMBER k -2", 16), InlineData("SPOP k 2", 12)]
    public void All_samples_are_about_equally_likely(string command, int samples)
    {
        var counts = Enumerable.Range(0, 200 * samples).CountBy(_ => Run("DEL k", "SADD k a b c d", command)[2]).ToArray();
        Assert.Equal(samples, counts.Length);
        Assert.All(counts, count => Assert.InRange(count.Value, 150, 250));
    }

    [Theory]
    [InlineData("SET k 12345", 5)]
    [InlineData("INCRBY k 12345", 5)]
    [InlineData("SETRANGE k 4 x", 5)]
    [InlineData("SETBIT k 39 1", 5)]
    [InlineData("BITFIELD k SET u8 0 1 SET u8 32 1", 5)]
    [InlineData("HSET k a b", 5)]
    [InlineData("RPUSH k a b", 5)]
    [InlineData("SADD k a b", 5)]
    [InlineData("ZADD k 1 a", 11)]
    public void A_value_may_reach_the_size_limit_and_not_pass_it(string command, int size)
    {
        _context = _context with { MaxValueBytes = size - 1 };
        Assert.StartsWith(TooLarge, Run(command)[0]);
        Assert.Equal((null, false), (_value, _isChanged));
        _context = _context with { MaxValueBytes = size };
        Run(command);
        Assert.Equal(size, _value!.Bytes.Length);
    }

    [Fact]
    public void A_batch_does_what_it_would_do_one_by_one_without_its_failed_commands()
    {
        var (generator, refusals) = (new CommandGenerator(new(1)), 0);
        for (var seed = 0; seed < 300; seed++)
        {
            generator.ChangeTheme();
            var commands = Enumerable.Range(0, 50).Select(_ => Resp.Bytes(generator.OnKey("k"))).ToArray();
            var context = _context with { MaxValueBytes = generator.Pick(6, 40, 150), Random = new(seed) };
            var batch = KeyCommands.Run(null, commands, context with { Random = new(seed) });
            _value = null;
            foreach (var (command, reply) in commands.Zip(batch.Replies))
            {
                var one = KeyCommands.Run(_value, [command], context);
                Assert.Equal(reply, one.Replies[0]);
                Assert.False(one.Value?.Bytes.Length > context.MaxValueBytes);
                if (reply[0] != '-') _value = one.Value;
                if (Resp.Parse(reply).Text.StartsWith(TooLarge)) refusals++;
            }
            Assert.Equal(_value?.Bytes, batch.Value?.Bytes);
            Assert.Equal((_value?.MediaType, _value?.ExpiresAt), (batch.Value?.MediaType, batch.Value?.ExpiresAt));
        }
        Assert.True(refusals > 500);
    }

    [Fact]
    public void A_value_above_a_lowered_limit_can_shrink_but_not_grow()
    {
        Run("HSET k a 111 b 222 c 333");
        _context = _context with { MaxValueBytes = 4 };
        Assert.StartsWith(TooLarge, Run("HSET k a 1111")[0]);
        Assert.Equal(["1", "0", "1", "a 1 c 333"], Run("HDEL k b", "HSET k a 1", "EXPIRE k 9", "HGETALL k"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("01")]
    [InlineData("020161000000000000F03F")]
    [InlineData("01FFFFFFFF7F")]
    [InlineData("010161000000000000F87F")]
    [InlineData("010162000000000000F03F0161000000000000F03F")]
    public void A_damaged_collection_gets_an_error_and_can_be_replaced(string hex)
    {
        var damaged = _value = new(Convert.FromHexString(hex), CollectionFormat.MediaTypeOf(KeyType.ZSet), null);
        Assert.All(Run("ZCARD k", "ZADD k 1 a"), reply => Assert.Contains("not a format that this node can read", reply));
        Assert.Same(damaged, _value);
        Assert.Equal(["OK", "v"], Run("SET k v", "GET k"));
        _value = damaged;
        Assert.Equal(["1", "1"], Run("DEL k", "ZADD k 1 a"));
    }

    [Theory]
    [InlineData("HSET k a 1 b 2", "HDEL k x x x x x x x x a a b", "HGETALL k")]
    [InlineData("SADD k a b 1", "SREM k x x x x x x x x a a", "SPOP k 2", "ZUNIONSTORE k 1 k", "ZREM k x x x x x x x x b b")]
    [InlineData("RPUSH k a b 1", "LREM k 0 a", "SORT k ALPHA")]
    [InlineData("ZADD k 1 a 2 b 2 c", "ZREM k x x x x x x x x a", "ZADD k 2 b 1 c", "ZRANGE k - + BYLEX")]
    public async Task No_stored_bytes_make_a_command_throw(params string[] commands)
    {
        Run(commands[0]);
        var sample = _value!;
        await Mutations.RunAsync([sample.Bytes], bytes =>
        {
            _value = sample with { Bytes = bytes };
            return !Run([.. commands, commands[0]])[0].StartsWith("ERR");
        }, runs: 1000);
    }

    [Theory]
    [InlineData("SET k v", "SETRANGE k 536870911 x", TooLarge)]
    [InlineData("SET k v", "SETBIT k 4294967295 1", TooLarge)]
    [InlineData("SET k v", "BITFIELD k SET i64 4294967295 1", TooLarge)]
    [InlineData("SET k 1", "INCRBYFLOAT k 1e99999999999999999999", Floats.NotFloat)]
    [InlineData("SADD k a", "SRANDMEMBER k -2000000000", "ERR value is out of range")]
    [InlineData("SADD k a", "SRANDMEMBER k -1048577", "ERR value is out of range")]
    public void A_huge_number_is_refused_before_memory_is_taken(string setup, string command, string error)
    {
        Run(setup);
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.StartsWith(error, Run(command)[0]);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
    }

    [Fact]
    public void The_largest_sample_is_served() =>
        Assert.Equal("*1048576\r\n"u8, RunRaw("SADD k a", "SRANDMEMBER k -1048576")[1].AsSpan(0, 10));

    [Fact]
    public void Past_the_limit_on_replies_a_command_is_undone_and_those_with_short_replies_still_run()
    {
        // With its framing, the value takes 1 MiB.
        _value = new(new byte[(1 << 20) - 12], null, null);
        var replies = RunRaw(
            [.. Enumerable.Repeat("GET k", 64), "SETBIT k 0 1", "GETDEL k", "BITFIELD k" + Repeat(" INCRBY u8 0 1", 99), "BITCOUNT k"]);
        Assert.Equal(Budget.ReplyBytes, replies[..64].Sum(reply => reply.Length));
        Assert.All(replies[65..67], reply => Assert.Contains("would exceed 64 MiB", Resp.Parse(reply).Text));
        Assert.Equal(":1", Resp.Parse(replies[^1]).Head);
    }

    [Fact]
    public void A_pattern_is_not_exponential_and_a_quadratic_one_is_cut_off()
    {
        Run("SADD k " + Repeat("a", 500_000));
        Assert.Equal(["0"], Run($"SSCAN k 0 MATCH {Repeat("a*", 1000)}b"));
        var replies = Run($"SSCAN k 0 MATCH *{Repeat("a", 100_000)}b", "SADD k b");
        Assert.StartsWith("ERR too much work", replies[0]);
        Assert.Equal("1", replies[1]);
    }

    [Theory]
    [InlineData("HSET k", " {0} v", "HDEL k")]
    [InlineData("SADD k", " {0}", "SREM k")]
    [InlineData("ZADD k", " -{0} {0}", "ZREM k")]
    [InlineData("LPUSH k", " a", "LREM k 0 a")]
    public void A_command_may_have_100_000_elements_and_one_more_does_not_copy_each(string add, string element, string remove)
    {
        _context = _context with { MaxValueBytes = 2 << 20 };
        Assert.Equal(["100000"], Run(add + Repeat(element, 100_000)));
        var before = GC.GetAllocatedBytesForCurrentThread();
        Run(add + string.Format(element, 100_000));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, _value!.Bytes.Length + 500_000);
        Assert.Equal(["100001"], Run(remove.EndsWith('k') ? remove + Repeat(" {0}", 100_001) : remove));
        Assert.Null(_value);
    }

    private static string Repeat(string format, int count) =>
        string.Concat(Enumerable.Range(0, count).Select(i => string.Format(format, i)));

    private string[] Run(params string[] lines) =>
        Array.ConvertAll(RunRaw(lines), reply => string.Join(' ', Resp.Parse(reply).Leaves.Select(leaf => leaf.Text)));

    private byte[][] RunRaw(params string[] lines)
    {
        (_value, _isChanged, var replies) = KeyCommands.Run(_value, Array.ConvertAll(lines, line => Resp.Bytes(line.Split(' '))), _context);
        return replies;
    }
}
