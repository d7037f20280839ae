using System.Text;
using OrleansKv.Client;

namespace OrleansKv.Silo.Partitions;

/// <summary>Changes two partitions at random, and compares their pages with a dictionary in the order of UTF-8 bytes.</summary>
internal sealed class SortedModel(IKvClient client, string bucket, bool isLinearizable)
{
    private static readonly string[] Letters = ["\u0001", "/", "0", "a", "é", "\u4E2D", "\uE000", "\uFF5A", "\U0001F600"];
    private static readonly string[] Partitions = ["ada", "ada\U0001F600"];

    private static readonly Comparer<string> Order = Comparer<string>.Create(static (left, right) =>
        Encoding.UTF8.GetBytes(left).AsSpan().SequenceCompareTo(Encoding.UTF8.GetBytes(right)));

    private readonly SortedDictionary<string, string> _values = new(Order);
    private readonly Dictionary<string, long> _numbers = [];
    private readonly Random _random = new(isLinearizable ? 1 : 2);
    private int _written;

    public async Task ChangeAndCheckAsync(int changes)
    {
        for (var i = 1; i <= changes; i++)
        {
            await ChangeAsync(Partitions[_random.Next(Partitions.Length)]);
            if (i % 5 == 0) await CheckRangeAsync();
        }

        await CheckAllAsync();
    }

    /// <summary>Gives some keys, new and old, a short life, and waits for its end.</summary>
    public async Task ExpireSomeAsync()
    {
        var keys = Enumerable.Range(0, 20).Select(_ => NextKey(Partitions[0])).ToList();
        foreach (var key in keys)
        {
            await client.PutAsync(bucket, key, "short"u8.ToArray(), new() { Ttl = TimeSpan.FromSeconds(1) });
            _values.Remove(key);
        }

        await Eventually.TrueAsync(async () => !(await client.GetAsync(bucket, keys[^1])).IsFound, "the last value has expired");
    }

    public async Task CheckAllAsync()
    {
        foreach (var partition in Partitions)
        {
            await CheckAsync(new() { Prefix = partition + "/" });
            await CheckAsync(new() { Prefix = partition + "/", Reverse = true, PageSize = 7 });
        }

        Assert.Equal(_values.Keys, (await client.ListKeysAsync(bucket).ToListAsync()).Order(Order));
    }

    private string NextKey(string partition, int most = 3) =>
        $"{partition}/{string.Concat(_random.GetItems(Letters, _random.Next(most + 1)))}";

    private async Task ChangeAsync(string partition)
    {
        var (key, value) = (NextKey(partition), $"v{++_written}");
        switch (_random.Next(100))
        {
            case < 2:
                await client.TrimAsync(bucket, partition, key);
                var trimmed = _values.Keys.Where(each => each.StartsWith(partition + "/", StringComparison.Ordinal));
                foreach (var each in trimmed.Where(each => Order.Compare(each, key) < 0).ToList()) _values.Remove(each);
                break;
            case < 25 when _values.Count > 0:
                key = _values.Keys.ElementAt(_random.Next(_values.Count));
                await client.DeleteAsync(bucket, key);
                _values.Remove(key);
                break;
            case < 40 when isLinearizable:
                var appended = await client.AppendAsync(bucket, partition, Encoding.UTF8.GetBytes(value));
                Assert.Equal(_numbers[partition] = _numbers.GetValueOrDefault(partition) + 1, appended.Number);
                _values.Add(appended.Key, value);
                break;
            default:
                await client.PutAsync(bucket, key, Encoding.UTF8.GetBytes(_values[key] = value));
                break;
        }
    }

    private Task CheckRangeAsync()
    {
        var partition = Partitions[_random.Next(Partitions.Length)];
        return CheckAsync(new()
        {
            Prefix = NextKey(partition, most: _random.Next(3) / 2),
            From = _random.Next(2) == 0 ? NextKey(partition) : null,
            To = _random.Next(2) == 0 ? NextKey(partition) : null,
            Reverse = _random.Next(2) == 0,
            PageSize = _random.Next(2, 20),
        });
    }

    private async Task CheckAsync(KvListOptions options)
    {
        var expected = _values.Where(each => each.Key.StartsWith(options.Prefix!, StringComparison.Ordinal)
            && Order.Compare(each.Key, options.From ?? "") >= 0 && (options.To is null || Order.Compare(each.Key, options.To) < 0))
            .ToList();
        if (options.Reverse) expected.Reverse();
        Assert.Equal(expected.Select(static each => each.Key), await client.ListKeysAsync(bucket, options).ToListAsync());
        Assert.Equal(
            expected,
            await client.ListValuesAsync(bucket, options)
                .Select(static entry => KeyValuePair.Create(entry.Key, Encoding.UTF8.GetString(entry.Value.Bytes.Span))).ToListAsync());
    }
}
