using System.Text;
using OrleansKv.Redis.Listener.Protocol;

namespace OrleansKv.Redis;

public sealed class RequestParserTests
{
    private const int Limit = 100_000;

    [Theory]
    [InlineData("*2\r\n$3\r\nGET\r\n$4\r\na\r\nb\r\n*1\r\n$0\r\n\r\n", "GET,a\r\nb;")]
    [InlineData("*0\r\n*-1\r\n\r\n \nPING\n", "PING")]
    [InlineData("  set\ta  \"\\x41\\n\\q\\xZ\" 'b\\'\\n' c\"d e\" \"\"\r\n", "set,a,A\nqxZ,b'\\n,cd e,")]
    [InlineData("set a \"HTTP/1.1\"\r\n*1\r\n$4\r\nPI", "set,a,HTTP/1.1")]
    [InlineData("PING\r\nset \"a\r\n", "PING;!unbalanced quotes in request")]
    [InlineData("set 'a'b\r\n", "!unbalanced quotes in request")]
    [InlineData("*x\r\n", "!invalid multibulk length")]
    [InlineData("*3000000000\r\n", "!invalid multibulk length")]
    [InlineData("*1\r\n*1\r\n", "!expected '$', got '*'")]
    [InlineData("*1\r\n$-1\r\n", "!invalid bulk length")]
    [InlineData("*1\r\n$9223372036854775807\r\n", "!invalid bulk length")]
    [InlineData("*1\r\n$2\r\nPING\r\n", "!invalid CRLF in request")]
    [InlineData("GET / HTTP/1.1\r\n", "!this is HTTP")]
    [InlineData("SET /it's HTTP/1.0\r\n", "!this is HTTP")]
    [InlineData("PRI * HTTP/2.0\r\n", "!this is HTTP")]
    [InlineData("post\r\n", "!this is HTTP")]
    [InlineData("Host:x\r\n", "!this is HTTP")]
    public void Input_is_read_alike_in_pieces_of_any_size(string input, string expected)
    {
        for (var piece = 1; piece <= input.Length; piece++) Assert.Equal(expected, Parse(input, piece));
    }

    [Fact]
    public void Each_limit_takes_its_bound_and_refuses_one_more()
    {
        Check(static n => $"*1\r\n${n}\r\n", 512 << 20, true, "invalid bulk length");
        Check(static n => $"*{n}\r\n", 32 << 20, true, "invalid multibulk length");
        Check(static n => new string('a', n) + "\n", 65_536, true, "too big inline request");
        Check(static n => "*" + new string('1', n), 65_535, true, "too big mbulk count string");
        Check(static n => "*1\r\n$" + new string('1', n), 65_535, true, "too big bulk count string");
        Check(static n => $"*{n}\r\n", 10, false, "unauthenticated multibulk length");
        Check(static n => $"*1\r\n${n}\r\n", 16_384, false, "unauthenticated bulk length");

        static void Check(Func<int, string> input, int bound, bool isTrusted, string error)
        {
            Assert.DoesNotContain('!', Parse(input(bound), 1_000, isTrusted));
            Assert.Equal($"!{error}", Parse(input(bound + 1), 1_000, isTrusted));
        }
    }

    [Theory]
    [InlineData(1), InlineData(7), InlineData(int.MaxValue)]
    public void A_command_over_the_limit_is_skipped_whatever_it_holds(int piece)
    {
        Check(static n => RespClient.Encode("a", "\r\nDEL a\r\n".PadRight(n, 'b')), Limit - 65);
        Check(static n => RespClient.Encode("a", new('b', n), "", "DEL a\r\n"), Limit - 136);
        Check(static n => RespClient.Encode([.. Enumerable.Repeat("", n)]), Limit / 32);
        Assert.Equal("(too large);!invalid CRLF in request", Parse($"*1\r\n${Limit}\r\n{new string('b', Limit)}DEL a\r\n", piece));

        void Check(Func<int, string> input, int bound)
        {
            Assert.DoesNotContain("too large", Parse(input(bound), piece));
            Assert.Equal("(too large);PING", Parse(input(bound + 1) + "PING\r\n", piece));
            Assert.Equal("(too large);PING", Parse(input(2 * bound) + "PING\r\n", piece));
        }
    }

    [Fact]
    public void Announced_lengths_take_no_memory_and_single_bytes_take_a_linear_amount()
    {
        var (parser, one, before) = (new RequestParser(1 << 30), new byte[1], GC.GetAllocatedBytesForCurrentThread());
        ReadOnlyMemory<byte> input = "*30000000\r\n$1000000000\r\n"u8.ToArray();
        for (var i = 0; i < 200_000; i++, input = one) Assert.Null(parser.Read(ref input));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 200_000, 1_000_000);
    }

    [Theory]
    [InlineData("*1\r\n$16000\r\n", 0)]
    [InlineData("*1\r\n$16000\r\n", 3_000)]
    [InlineData("SET a ", 3_000)]
    public void An_unfinished_command_counts_with_the_bytes_that_have_arrived(string start, int arrived)
    {
        var parser = new RequestParser(Limit);
        ReadOnlyMemory<byte> input = Encoding.ASCII.GetBytes(start + new string('v', arrived));
        Assert.Null(parser.Read(ref input));
        Assert.InRange(parser.HeldBytes, arrived, 2 * arrived);
    }

    [Fact]
    public Task Damaged_input_is_read_or_refused_alike_however_it_is_split()
    {
        string[] samples =
        [
            RespClient.Encode("SET", "key", "a\r\nb") + RespClient.Encode("GET", ""),
            "set \"a\\x41\\n\" 'b\\'c'\r\nPING\n", "*0\r\n*-1\r\n",
        ];
        return Mutations.RunAsync(Array.ConvertAll(samples, Encoding.Latin1.GetBytes), static bytes =>
        {
            var input = Encoding.Latin1.GetString(bytes);
            var whole = Parse(input, int.MaxValue);
            Assert.Equal(whole, Parse(input, 1 + (bytes.Length % 7)));
            return !whole.Contains('!');
        });
    }

    private static string Parse(string input, int piece, bool isTrusted = true)
    {
        var (parser, found) = (new RequestParser(Limit) { IsTrusted = isTrusted }, new List<string>());
        try
        {
            foreach (var chunk in Encoding.Latin1.GetBytes(input).Chunk(piece))
            {
                ReadOnlyMemory<byte> rest = chunk;
                while (parser.Read(ref rest) is { } command)
                {
                    var words = string.Join(',', command.Select(Encoding.Latin1.GetString));
                    found.Add(command == RequestParser.TooLarge ? "(too large)" : words);
                }

                Assert.True(rest.IsEmpty);
            }
        }
        catch (ProtocolException refused)
        {
            found.Add($"!{refused.Message}");
        }

        return string.Join(';', found);
    }
}
