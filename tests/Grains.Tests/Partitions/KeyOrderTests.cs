using System.Text;

namespace OrleansKv.Partitions;

public sealed class KeyOrderTests
{
    private static readonly string[] Letters = ["\0", "/", "a", "\u07FF", "\uD7FF", "\uE000", "\uFFFF", "\U00010000", "\U0010FFFF"];

    private readonly Random _random = new(1);

    [Fact]
    public void Keys_compare_as_their_utf8_bytes_do()
    {
        for (var i = 0; i < 5_000; i++)
        {
            var (left, right) = (NextText(), NextText());
            var expected = Encoding.UTF8.GetBytes(left).AsSpan().SequenceCompareTo(Encoding.UTF8.GetBytes(right));
            Assert.Equal(Math.Sign(expected), Math.Sign(Utf8Order.Of(left, right)));
        }
    }

    [Fact]
    public void The_interval_of_a_prefix_has_exactly_the_keys_that_begin_with_it()
    {
        for (var i = 0; i < 5_000; i++)
        {
            var (prefix, key) = ("/" + NextText(), "/" + NextText());
            Assert.Equal(key.StartsWith(prefix, StringComparison.Ordinal), KeyInterval.Of(prefix).Contains(key));
        }
    }

    [Fact]
    public void Each_key_is_either_read_with_another_one_or_left_after_it()
    {
        for (var i = 0; i < 5_000; i++)
        {
            var (keys, last, key) = (new KeyInterval(NextText(), NextText(), i % 2 == 0), NextText(), NextText());
            Assert.Equal(keys.Contains(key) && keys.Order().Compare(key, last) <= 0, keys.UpTo(last).Contains(key));
            Assert.Equal(keys.Contains(key) && keys.Order().Compare(key, last) > 0, keys.After(last).Contains(key));
        }
    }

    [Theory]
    [InlineData("ada/2027/01", "/", "ada")]
    [InlineData("ada", "/", "ada")]
    [InlineData("/ada", "/", "")]
    [InlineData("a:b::c", "::", "a:b")]
    [InlineData("ada/2027", null, "ada/2027")]
    public void A_partition_is_the_part_before_the_first_separator(string key, string? separator, string partition) =>
        Assert.Equal(partition, PartitionNames.PartitionOf(key, separator).ToString());

    [Theory]
    [InlineData("p/00000000000000000042", 42)]
    [InlineData("p/42", 0)]
    [InlineData("p/0000000000000000004x", 0)]
    [InlineData("p/00638712345678901234", 0)]
    [InlineData("p/99999999999999999999", 0)]
    public void Only_twenty_digits_of_a_small_enough_number_name_an_entry(string key, long number) =>
        Assert.Equal(number, PartitionNames.NumberOf(key, "p/"));

    private string NextText() => string.Concat(_random.GetItems(Letters, _random.Next(3)));
}
