using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Buckets;
using OrleansKv.Commands.Up;
using OrleansKv.Coordination;
using OrleansKv.Node.Stores;

namespace OrleansKv.Silo.Data;

public sealed class UsageCommandTests
{
    private static readonly BucketProperties Limited = new CoordinationOptions().DefaultBucket with { QuotaBytes = 7 };

    [Theory]
    [InlineData("1", 1L)]
    [InlineData("500 MB", 500_000_000L)]
    [InlineData("1.5gib", 3L << 29)]
    [InlineData("9223372TB", 9_223_372_000_000_000_000)]
    [InlineData("none", null)]
    public void A_quota_is_a_number_of_bytes_or_a_size(string text, long? bytes) =>
        Assert.Equal(bytes, BucketCommand.ChangeOf([$"quota={text}"]).ApplyTo(Limited, Limited).QuotaBytes);

    [Theory]
    [InlineData("")]
    [InlineData("GB")]
    [InlineData("1.5")]
    [InlineData("1,5GB")]
    [InlineData("-1GB")]
    [InlineData("9223373TB")]
    public void Any_other_quota_is_refused(string text) =>
        Assert.Throws<CommandException>(() => BucketCommand.ChangeOf([$"quota={text}"]));

    [Fact]
    public async Task People_see_sizes_and_scripts_get_names_unless_they_ask()
    {
        await using var up = await UpApplication.StartAsync(new UpSettings(1, 0, StoreSettings.Memory), CancellationToken.None);
        await RunAsync("put", "shop", "k", new string('x', 20_000));
        Assert.Contains("at least 1 byte", (await RunAsync("bucket", "shop", "quota=0")).Error);
        Assert.Contains("10 kB", (await RunAsync("bucket", "shop", "quota=10kB")).Text);

        Assert.Equal("shop\n", (await RunAsync("ls")).Text);
        Assert.Equal("{\"bucket\":\"shop\"}\n", (await RunAsync("ls", "--json")).Text);
        var table = (await CommandRun.RunAsync(up.Url, [], true, "ls")).Text;
        Assert.Matches(@"^bucket +keys +size +quota +used\nshop +1 +20 kB +10 kB +20\d%\n$", table);
        Assert.Equal(table, (await RunAsync("ls", "--usage")).Text);
        Assert.Matches(
            """^{"bucket":"shop","keys":1,"bytes":20\d+,"quota":10000,"partial":false}$""",
            (await RunAsync("ls", "shop", "--usage", "--json")).Text);
        Assert.Equal(2, (await RunAsync("ls", "shop", "--usage", "--prefix", "k")).Code);
        Assert.Contains("quota is 10000", (await RunAsync("put", "shop", "more", "v")).Error);

        Task<CommandRun.Result> RunAsync(params string[] args) => CommandRun.RunAsync(up.Url, [], false, args);
    }
}
