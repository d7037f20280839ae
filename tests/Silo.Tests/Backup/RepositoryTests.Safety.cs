using OrleansKv.Commands.Backup;
using OrleansKv.Commands.Backup.Repositories;
using OrleansKv.Commands.Data;
using static OrleansKv.Silo.Backup.RestoreCluster;

namespace OrleansKv.Silo.Backup;

/// <summary>Damage, wrong clocks and wrong zones.</summary>
public sealed partial class RepositoryTests
{
    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public async Task A_damaged_link_of_the_chain_brings_a_full_backup_and_pruning_keeps_what_can_be_restored(int point, bool verifies)
    {
        await cluster.FillAsync("chain", "lww", "k");
        for (var each = 1; each <= 3; each++) await AddAsync(each == 1 ? "a full backup" : "an increment");
        Damage(point);
        if (verifies) await OfflineAsync("--verify", 1);
        await OfflineAsync("--prune 1ms", point == 3 ? 0 : 1);
        Assert.Contains("is damaged", await OfflineAsync("--verify", 1));
        if (!verifies) File.Delete(Path.Combine(_path, ".kv-damaged"));

        await AddAsync("is damaged");
        await AddAsync("an increment");
        await KvAsync(Up, $"restore {_path} --bucket chain");
        await OfflineAsync("--prune 1ms");
        await OfflineAsync("--verify");
    }

    [Fact]
    public async Task A_backup_that_follows_hears_of_a_failed_verification()
    {
        await cluster.FillAsync("followed", "lww", "k");
        var said = new StringWriter();
        var follower = new RepositoryCommand(new(_path), said, new ProgressLine(said, isTerminal: false), Eventually.Patience);
        using var client = new BackupClient([new Door(new Uri(Up.Url))], Eventually.Patience, said.WriteLine);
        for (var point = 1; point <= 3; point++) await follower.AddAsync(client, isFull: false, default);
        Damage(1);
        await OfflineAsync("--verify", 1);
        for (var point = 4; point <= 5; point++) await follower.AddAsync(client, isFull: false, default);

        Assert.Matches("(?s)is damaged.*Point 4 of \\S+ a full backup.*Point 5 of \\S+ an increment", said.ToString());
        Assert.False(File.Exists(Path.Combine(_path, ".kv-damaged")));
        Assert.Contains("INCOMPLETE", await VerifyOneAsync(Directory.GetFiles(_path, "00000005-*.kvb").Single()));

        static async Task<string> VerifyOneAsync(string increment)
        {
            var output = new StringWriter();
            Assert.Equal(1, await KvCommandLine.RunAsync(["backup", increment, "--verify"], output, output));
            return output.ToString();
        }
    }

    /// <remarks>The hours are before the last point, by the cluster's clock. That is <paramref name="days"/> ahead of this one.</remarks>
    [Theory]
    [InlineData(-30, new[] { 3, 2, 1, 0 }, 0)]
    [InlineData(-30, new[] { 50, 30, 1, 0 }, 1)]
    [InlineData(30, new[] { 50, 30, 1, 0 }, 1)]
    [InlineData(0, new[] { 3, 2, 900, 0 }, 0)]
    [InlineData(0, new[] { -900, 50, 30, 0 }, 2)]
    public async Task Pruning_goes_by_the_times_of_the_cluster(int days, int[] hours, int removed)
    {
        foreach (var _ in hours) await AddAsync("Point");
        var last = DateTimeOffset.UtcNow.AddDays(days);
        foreach (var (file, before) in Directory.GetFiles(_path, "*.point").Order(StringComparer.Ordinal).Zip(hours))
        {
            var point = StoredPoint.Read(await File.ReadAllBytesAsync(file))! with { Time = last.AddHours(-before) };
            await File.WriteAllBytesAsync(file, point.Write());
        }

        Assert.Contains($"Removed {removed} points", await OfflineAsync("--prune 24h"));
    }

    [Fact]
    public async Task A_local_time_goes_by_a_POSIX_zone_and_a_future_time_or_an_unknown_zone_is_refused()
    {
        await cluster.FillAsync("zoned", "lww", "k");
        var first = PointTime.Parse(await AddAsync("a full backup"), null, default);
        await AddAsync("an increment");
        var korean = $"{first.ToOffset(TimeSpan.FromHours(9)):yyyy-MM-ddTHH:mm:ss.fff}";

        Assert.Equal((0, true), await RestoreAsync("KST-9", "Point 1 of"));
        Assert.Equal((2, true), await RestoreAsync("Asia/Soul", "the variable TZ"));
        Assert.Contains("is in the future", await KvAsync(Up, $"restore {_path} --at {korean}Z --bucket zoned --replace --yes", 2));

        async Task<(int, bool)> RestoreAsync(string zone, string expected)
        {
            var kv = new ChildProgram(
                "dotnet", typeof(KvCommandLine).Assembly.Location, "restore", _path, "--at", korean, "--bucket", "zoned", "--url", Up.Url);
            kv.Environment["TZ"] = zone;
            var (code, _, error) = await kv.RunAsync();
            return (code, error.Contains(expected));
        }
    }

    private void Damage(int point)
    {
        var file = Directory.GetFiles(_path, $"0000000{point}-*.kvb").Single();
        var bytes = File.ReadAllBytes(file);
        bytes[^40] ^= 1;
        File.WriteAllBytes(file, bytes);
    }
}
