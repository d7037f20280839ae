using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Services.Backup;
using OrleansKv.Storage.Files;

namespace OrleansKv.Storage.Log;

/// <summary>A log store keeps what consensus relies on, or says that it may have lost it.</summary>
public sealed class KeptVotesTests : IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("orleanskv-");

    public void Dispose() => _root.Delete(recursive: true);

    [Theory]
    [InlineData("names", true, true)]
    [InlineData("$states", false, true)]
    [InlineData("$buckets", false, true)]
    [InlineData("carts", false, false)]
    public async Task With_fsync_never_a_power_loss_takes_only_plain_writes(string bucket, bool isVote, bool survives)
    {
        var (directory, key) = (new FakeDirectory(), new ObjectKey(bucket, "k"));
        var crashed = await LogStores.OpenAsync(directory, LogStores.Small with { Fsync = FsyncPolicy.Never });
        await (await crashed.RangeAsync()).WriteAsync(key, isVote ? RegisterRecords.MarkOf(1) : LogStores.SetOf("value"));
        directory.Crash();

        await using var store = await LogStores.OpenAsync(directory);
        Assert.Equal(survives, await (await store.RangeAsync()).ReadAsync(key) is not null);
        Assert.Equal((true, false, crashed.Origin), (store.MayHaveForgotten, store.MayHaveLostVotes, store.Origin));
    }

    [Theory]
    [InlineData("true", false)]
    [InlineData("mv data moved && ln -s moved data", false)]
    [InlineData("chmod -R g+r data", false)]
    [InlineData("chown -R $(id -u):$(id -g) data", false)]
    [InlineData("touch data/*", false)]
    [InlineData("cp -al data links", false)]
    // As the directory of a release that kept no such file.
    [InlineData("rm data/stamp", false)]
    [InlineData("rm -r data && mv copy data", true)]
    [InlineData("cp -a data same && cp -a same/. data", true)]
    [InlineData("cp -a copy/. data && chmod -R g+r data", true)]
    [InlineData("tar -cf copy.tar -C copy . && tar -xf copy.tar -C data", true)]
    [InlineData("cp -a copy/. data", true)]
    [InlineData("rm data/*.log && cp -a copy/*.log data", true)]
    [InlineData("rm -r data && mv backup data", true)]
    [InlineData("cp -r backup offsite && cp offsite/* data", true)]
    [InlineData("rm data/lock", true)]
    public async Task The_origin_changes_once_when_files_are_put_back(string command, bool isCopy)
    {
        var directory = new SystemStoreDirectory(Path.Combine(_root.FullName, "data"));
        var first = await LogStores.OpenAsync(directory);
        var range = await first.RangeAsync();
        for (var i = 0; i < 3; i++) await range.PutAsync(LogStores.Key(i), new string('v', 2000));
        await RunAsync("cp -a data copy");
        new StoreCopy(directory.Name, Path.Combine(_root.FullName, "backup")).TakeAll();
        await range.WriteAsync(LogStores.Key(9), RegisterRecords.MarkOf(1));
        await first.DisposeAsync();

        await RunAsync(command);
        var second = await LogStores.OpenAsync(directory);
        await second.DisposeAsync();
        Assert.Equal(isCopy, second.Origin != first.Origin);
        await RunAsync("chmod -R u+r data");
        await using var third = await LogStores.OpenAsync(directory);
        Assert.Equal(second.Origin, third.Origin);
    }

    [Theory]
    [InlineData("rsync -a --delete copy/ data/")]
    [InlineData("rsync -a --delete --inplace copy/ data/")]
    [InlineData("rsync -a --delete copy/ data/ && chmod -R g+r data")]
    public async Task A_restore_that_skips_unchanged_files_is_noticed(string command)
    {
        var directory = new SystemStoreDirectory(Path.Combine(_root.FullName, "data"));
        var origins = new List<string>();
        foreach (var next in (string[])["cp -a data copy", command, "true", "true"])
        {
            await using (var store = await LogStores.OpenAsync(directory))
            {
                await (await store.RangeAsync()).WriteAsync(LogStores.Key(origins.Count), RegisterRecords.MarkOf(1));
                origins.Add(store.Origin);
            }

            await RunAsync(next);
        }

        Assert.Equal([false, true, false], origins.Zip(origins.Skip(1), static (before, after) => before != after));
    }

    [Fact]
    public async Task A_release_without_the_stamp_file_takes_no_earlier_chmod_for_a_copy()
    {
        var directory = new SystemStoreDirectory(Path.Combine(_root.FullName, "data"));
        var origins = new HashSet<string>();
        foreach (var command in (string[])["chmod 640 data/lock", "rm data/stamp", "true"])
        {
            await using (var store = await LogStores.OpenAsync(directory)) origins.Add(store.Origin);
            await RunAsync(command);
        }

        Assert.Single(origins);
    }

    private Task<string> RunAsync(string command) => new ChildProgram("sh", "-c", command) { Directory = _root.FullName }.SucceedAsync();
}
