using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using OrleansKv.Node.Seeds;
using OrleansKv.Seeds;

namespace OrleansKv.Silo.Seeds;

public sealed class AddressWireTests
{
    private const string Request = """
        {"Cluster":{"Id":"c","Founders":"f","Format":1},"OfALaterRelease":1,
         "Sender":{"Node":"a","Endpoint":"127.0.0.1:7","Generation":1,"GatewayPort":1,"Version":1,"State":1}}
        """;

    private static readonly AddressMessage Expected = new(new ClusterIdentity("c", "f", 1), AddressBookTests.At("a", 7));

    [Fact]
    public async Task A_request_is_read_up_to_its_limit_and_no_further()
    {
        Assert.Equal(Expected, await ReadAsync(Frame(Request.PadRight(AddressWire.MaxRequestBytes))));
        var refusal = await Assert.ThrowsAsync<IOException>(() => ReadAsync(Frame(Request.PadRight(AddressWire.MaxRequestBytes + 1))));
        Assert.Contains("the limit is 8192", refusal.Message);
    }

    [Theory]
    [InlineData("\"a\"", "null")]
    [InlineData("\"a\"", "\"a\\nb\"")]
    [InlineData(":7", "")]
    [InlineData("\"Version\":1", "\"Version\":9223372036854775807")]
    [InlineData("\"State\":1", "\"State\":4")]
    [InlineData("\"OfALaterRelease\":1", "\"Known\":[null]")]
    [InlineData("Cluster", "Other")]
    public Task A_message_with_an_unusable_value_is_refused(string good, string bad) =>
        Assert.ThrowsAsync<IOException>(() => ReadAsync(Frame(Request.Replace(good, bad))));

    [Fact]
    public async Task Damaged_bytes_give_a_message_or_an_IO_error()
    {
        for (var seed = 0; seed < 2_000; seed++)
        {
            var (random, bytes) = (new Random(seed), Frame(Request));
            bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
            var failure = await Record.ExceptionAsync(() => ReadAsync(bytes));
            Assert.True(failure is null or IOException, $"seed {seed}: {failure}");
        }
    }

    [Fact]
    public void Another_format_is_refused_and_so_is_a_loopback_address_from_another_machine()
    {
        Assert.Null(AddressExchange.RefusalOf(Expected.Cluster, Expected, isLocal: true));
        Assert.Contains("--address", AddressExchange.RefusalOf(Expected.Cluster, Expected, isLocal: false));
        Assert.Contains("format 2", AddressExchange.RefusalOf(Expected.Cluster with { Format = 2 }, Expected, isLocal: true));
    }

    [Theory]
    [InlineData("kv-1.example.", "kv-1.example.:5")]
    [InlineData("kv_1:65535", "kv_1:65535")]
    [InlineData("::1", "[::1]:5")]
    [InlineData("[::1]", "[::1]:5")]
    [InlineData("[::1]:1", "[::1]:1")]
    public void A_seed_is_a_host_with_or_without_a_port(string text, string read) => Assert.Equal(read, $"{Seed.Parse(text, 5, "Seeds")}");

    [Theory]
    [InlineData("a:0")]
    [InlineData("a:65536")]
    [InlineData("a:")]
    [InlineData(":1")]
    [InlineData("11111")]
    [InlineData("10.0.1")]
    [InlineData("10.0.0.256")]
    [InlineData("a b")]
    [InlineData("a;b")]
    [InlineData("http://a:1")]
    public void What_is_no_seed_is_refused(string text) =>
        Assert.Contains($"Seeds has '{text}'", Assert.Throws<ArgumentException>(() => Seed.Parse(text, 5, "Seeds")).Message);

    [Fact]
    public void There_are_at_most_64_seeds()
    {
        var most = string.Join(',', Enumerable.Repeat("a", 64));
        Assert.Equal(64, Seed.ParseAll(most, 5, "Seeds").Length);
        Assert.Throws<ArgumentException>(() => Seed.ParseAll($"{most},a", 5, "Seeds"));
    }

    private static byte[] Frame(string json) => [.. "OKVA"u8, .. BitConverter.GetBytes(json.Length), .. Encoding.UTF8.GetBytes(json)];

    private static Task<AddressMessage> ReadAsync(byte[] bytes) =>
        AddressWire.ReadAsync(PipeReader.Create(new ReadOnlySequence<byte>(bytes)), AddressWire.MaxRequestBytes, CancellationToken.None);
}
