using System.IO.Compression;
using System.Text;
using OrleansKv.Commands.Data.FromRedis.Rdb;
using OrleansKv.Infra;
using OrleansKv.Redis.Commands.Values;
using Refusal = OrleansKv.Commands.Data.CommandException;

namespace OrleansKv.Redis.Import;

public sealed class RdbReaderTests
{
    /// <summary>Those whose dumps of <see cref="SourceServer.Fill"/> are kept as files.</summary>
    internal static readonly string[] Releases = ["redis-server-6.2", "redis-server-8.8", "valkey-server-9.1"];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_mutated_dump_is_refused_or_gives_values_that_a_node_can_read(bool hasChecksum)
    {
        var samples = Array.ConvertAll(Releases, release => hasChecksum ? DumpOf(release) : [.. DumpOf(release)[..^8], .. new byte[8]]);
        await Mutations.RunAsync(samples, Accepts, runs: 700);

        bool Accepts(byte[] bytes)
        {
            try
            {
                var reader = Open(bytes, 2_000);
                foreach (var (_, _, value, _) in reader.ReadFile())
                    if (value.MediaType is { } type) CollectionFormat.OffsetsOf(CollectionFormat.TypeOf(type), value.Bytes!);
                var isVouchedFor = !reader.HasCommands && reader.HasChecksum;
                if (isVouchedFor) Assert.Contains(samples, sample => sample.SequenceEqual(bytes));
                return true;
            }
            catch (Refusal)
            {
                return false;
            }
        }
    }

    [Theory]
    [InlineData("redis-server-8.8")]
    [InlineData("valkey-server-9.1")]
    public void A_hash_fits_from_the_moment_at_which_its_field_has_expired(string release)
    {
        Assert.All(HashesAt(7_000_000_000_122), static value => Assert.Contains("no field expiry", value.Problem));
        Assert.Equal([5, 103], HashesAt(7_000_000_000_123).Select(static value => value.Bytes!.Length).Order());

        IEnumerable<RedisValue> HashesAt(long now) => Open(DumpOf(release), now: now).ReadFile()
            .Where(static key => key.Name.Text.StartsWith("unfit-fields")).Select(static key => key.Value);
    }

    [Theory]
    [InlineData("yes")]
    [InlineData("no")]
    public void A_huge_key_is_passed_without_holding_it(string compression)
    {
        using var source = new SourceServer($"--rdbcompression {compression} --hash-max-ziplist-value 9999999");
        var huge = new string('x', 2_000_000);
        var file = File.ReadAllBytes(source.Run($"SET {huge} {huge}; RPUSH l {huge}; SADD s {huge}; HSET h f {huge}").Save());
        var before = GC.GetAllocatedBytesForCurrentThread();
        var keys = Open(file, 10_000).ReadFile().ToList();
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1_000_000);
        Assert.Equal(4, keys.Count(static key => key.Value.Problem!.Contains(" 2,000,0")));
    }

    [Theory]
    [InlineData("REDIS0012", "f4 05 01 00  00 016b 0176", "76")]
    [InlineData("REDIS0013", "f3 01 61626364 02 05 00  00 016b 0176", "76")]
    [InlineData("VALKEY080", "f3 016a 01 00 7fff  00 016b 0176", "76")]
    [InlineData("REDIS0009", "f7 810102030405060708 02 02 01 07 03 00000000 04 0000000000000000 05 0178 00  00 016b 0176", "76")]
    [InlineData("REDIS0006", "fd 02000000 01 016b 02 0161 0161", "0101610161 2000")]
    [InlineData("REDIS0006", "03 016b 02 0161 fe 0162 0132", "01016200000000000000400161000000000000F07F")]
    [InlineData("REDIS0011", "14 016b 09 09000000 ffff 0701 ff", "010137")]
    public void Rare_records_are_read(string header, string records, string expected)
    {
        var key = Assert.Single(Open(FileOf(header, records)).ReadFile());
        Assert.Equal($"k {expected}", $"{key.Name.Text} {Convert.ToHexString(key.Value.Bytes!)} {key.ExpiresAt}".Trim());
    }

    [Theory]
    [InlineData("REDIS0016", "", "version 16")]
    [InlineData("VALKEY082", "", "version 82")]
    [InlineData("REDIS0015", "16 016b", "unknown type 22")]
    [InlineData("VALKEY081", "18 016b", "unknown type 24")]
    [InlineData("REDIS0011", "02 016b 02 0161 0161", "member twice")]
    [InlineData("REDIS0011", "05 016b 01 0161 000000000000f87f", "not a number")]
    [InlineData("REDIS0011", "14 016b 09 09000000 0200 0701 ff", "listpack")]
    [InlineData("REDIS0003", "09 016b 07 02 0161 010062 ff", "zipmap")]
    [InlineData("REDIS0003", "09 016b 07 01 0161 010562 ff", "zipmap")]
    [InlineData("REDIS0003", "09 016b 01 ff", "zipmap")]
    [InlineData("REDIS0011", "00 016b c3 02 03 2000", "compressed")]
    [InlineData("REDIS0011", "00 016b 80ffffffff", "cut off")]
    public void What_cannot_be_understood_is_refused(string header, string records, string reason) =>
        Assert.Contains(reason, Assert.Throws<Refusal>(() => Open(FileOf(header, records)).ReadFile().ToList()).Message);

    [Theory]
    [InlineData("02")]
    [InlineData("fe")]
    public void A_zipmap_gives_the_hash_that_Redis_reads_from_it(string count)
    {
        // The first value has two unused bytes behind it, and the second one a length of five bytes.
        var file = FileOf("REDIS0006", $"09 016b 413d {count} 0161 0102 62 7878 0163 fe2c010000 00 {new string('7', 600)} ff");
        var folder = Directory.CreateTempSubdirectory("kv-zipmap-").FullName;
        File.WriteAllBytes(Path.Combine(folder, "dump.rdb"), file);
        using (var source = new SourceServer($"--dir {folder} --hash-max-ziplist-value 999")) source.Run("SAVE");
        var rewritten = File.ReadAllBytes(Path.Combine(folder, "dump.rdb"));
        Directory.Delete(folder, recursive: true);

        Assert.Equal(Assert.Single(Open(rewritten).ReadFile()).Value.Bytes, Assert.Single(Open(file).ReadFile()).Value.Bytes);
    }

    internal static string PathOf(string release) => RepositoryFiles.PathOf($"tests/Redis.Tests/Import/Dumps/{release}.rdb.gz");

    internal static byte[] FileOf(string header, string records) =>
        [.. Encoding.ASCII.GetBytes(header), .. Convert.FromHexString(records.Replace(" ", "")), 0xFF, .. new byte[8]];

    private static RdbReader Open(byte[] bytes, int maxValueBytes = 1 << 20, long now = 0) =>
        new(new RdbInput(new MemoryStream(bytes), bytes.Length, default), maxValueBytes, now);

    private static byte[] DumpOf(string release)
    {
        using var gzip = new GZipStream(File.OpenRead(PathOf(release)), CompressionMode.Decompress);
        using var bytes = new MemoryStream();
        gzip.CopyTo(bytes);
        return bytes.ToArray();
    }
}
