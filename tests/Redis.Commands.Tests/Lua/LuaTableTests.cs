using FsCheck;
using FsCheck.Fluent;
using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Values;
using static OrleansKv.Redis.Lua.TestScript;

namespace OrleansKv.Redis.Lua;

public sealed class LuaTableTests
{
    private static readonly Arbitrary<int> Seeds = Gen.Choose(0, 1_000_000).ToArbitrary();

    [Fact]
    public void A_table_behaves_like_a_dictionary() => Prop.ForAll(Seeds, static seed =>
    {
        var (random, lua, model) = (new Random(seed), Sandbox(), new Dictionary<object, double>());
        var (table, range, tail) = (lua.NewTable(random.Next(4), random.Next(12)), random.Next(2, 60), 0);
        LuaValue[] others = [true, false, 0.0, -0.0, -1, 1.5, 1e300, "1", LuaValue.Null, table, lua.NewTable()];
        for (var step = 1; step <= 600; step++)
        {
            var choice = random.Next(100);
            if (choice < 3) Traverse(random.NextDouble());
            else if (choice < 4) table.GrowArray(random.Next(range));
            else if (choice < 40) Set(++tail, step);
            else Set(AnyKey(), random.Next(3) == 0 ? default(LuaValue) : step);
            var (key, length) = (AnyKey(), table.Length);
            Assert.Equal(model.GetValueOrDefault(Plain(key)), table[key].Number);
            Assert.True((length == 0 || model.ContainsKey(Plain(length))) && !model.ContainsKey(Plain(length + 1)));
        }
        Assert.True(model.ToHashSet().SetEquals(table.Pairs().ToDictionary(pair => Plain(pair.Key), pair => pair.Value.Number)));

        static object Plain(LuaValue key) => key.IsNumber ? key.Number : key.Reference!;

        LuaValue AnyKey() => random.Next(4) switch
        {
            0 => others[random.Next(others.Length)],
            1 => $"k{random.Next(range)}",
            2 => tail + random.Next(-3, 5),
            _ => random.Next(range),
        };

        void Set(LuaValue key, LuaValue value)
        {
            table[key] = value;
            if (value.IsNil) model.Remove(Plain(key));
            else model[Plain(key)] = value.Number;
        }

        void Traverse(double shareToClear)
        {
            var unseen = model.Keys.ToHashSet();
            for (var pair = table.Next(default); pair is var (key, value); pair = table.Next(key))
            {
                Assert.True(unseen.Remove(Plain(key)));
                Assert.Equal(model[Plain(key)], value.Number);
                Set(key, random.NextDouble() < shareToClear ? default(LuaValue) : value.Number + 1);
                var other = AnyKey();
                Set(other, default);
                unseen.Remove(Plain(other));
            }
            Assert.Empty(unseen);
        }
    }).QuickCheckThrowOnFailure();

    [Fact]
    public void A_list_filled_in_any_order_is_traversed_from_its_start() => Prop.ForAll(Seeds, static seed =>
    {
        var (table, keys) = (Sandbox().NewTable(), Enumerable.Range(1, seed % 100).ToArray());
        new Random(seed).Shuffle(keys);
        foreach (var key in keys) table[key] = true;
        Assert.Equal(keys.Order(), table.Pairs().Select(static pair => (int)pair.Key.Number));
    }).QuickCheckThrowOnFailure();

    [Fact]
    public void Other_keys_keep_the_order_of_insertion() => Assert.Equal("qwertyuiopasdf", Run(
        "local t, s = {}, '' for c in ('qwertyuiopasdf'):gmatch('.') do t[c] = 1 end for c in pairs(t) do s = s .. c end return s"));

    [Theory]
    [InlineData("t[i] = i t[i - 128] = nil")]
    [InlineData("t[2 * i + 1] = i t[2 * i] = i t[2 * i - 8], t[2 * i - 9] = nil t[1] = 1")]
    [InlineData("t[-i] = i if i > 500 then t[next(t)] = nil end")]
    [InlineData("t[#t + 1] = i if i > 1024 then t[#t] = nil end")]
    public void A_queue_or_stack_takes_bounded_memory_and_steps_for_each_element(string turn) =>
        Assert.Equal("1", Sandbox(new(30_000 * 150, 256 << 10)).Evaluate($"local t = {{}} for i = 1, 30000 do {turn} end return 1"));

    [Fact]
    public void Numbers_with_the_same_default_hash_code_are_no_slower()
    {
        // With collisions this takes minutes. The meter ends it at the time-out.
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        var table = Sandbox(cancellation: timeout.Token).NewTable();
        for (var i = 1L; i <= 250_000; i++) table[BitConverter.Int64BitsToDouble((i << 32) | i)] = true;
        Assert.Equal(250_000, table.Pairs().Count());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(8)]
    [InlineData(9)]
    [InlineData(5000)]
    public void The_counted_memory_is_near_what_a_table_takes(int fields)
    {
        var lua = Sandbox();
        lua.NewTable(1, fields);
        var before = GC.GetAllocatedBytesForCurrentThread();
        var table = lua.NewTable(1, fields);
        var taken = GC.GetAllocatedBytesForCurrentThread() - before;
        var count = new MemoryCount(lua.Meter, 1);
        count.Add(table);
        Assert.InRange(count.Finish(), 0.95 * taken, 1.15 * taken);
    }

    [Fact]
    public void Sorting_keeps_the_order_of_equal_elements() => Prop.ForAll<byte[]>(static numbers => Assert.Equal(
        string.Join(',', numbers.OrderBy(static number => number % 5)),
        Run("table.sort(ARGV, function(a, b) return a % 5 < b % 5 end) return table.concat(ARGV, ',')", [.. numbers])))
        .QuickCheckThrowOnFailure();

    [Fact]
    public void An_inconsistent_order_loses_no_element() => Assert.Equal("12345", Run(
        "local t = {3, 1, 5, 2, 4} table.sort(t, function() return true end) table.sort(t) return table.concat(t)"));
}
