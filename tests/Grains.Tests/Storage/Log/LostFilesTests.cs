using OrleansKv.Storage.Files;

namespace OrleansKv.Storage.Log;

/// <summary>An operator changes the files of a running store. Its path is a link to the directory "real", and "old" is a copy.</summary>
public sealed class LostFilesTests : IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("lost-files-");

    public void Dispose() => _root.Delete(recursive: true);

    [Theory]
    [InlineData("rm -r real")]
    [InlineData("rm -r real/*")]
    [InlineData("mv real moved")]
    [InlineData("mv real moved; cp -a moved real")]
    [InlineData("ln -sfn old link")]
    [InlineData("rm real/lock")]
    [InlineData("mv old/lock real")]
    [InlineData("rm real/0000000001.log")]
    [InlineData("mv old/0000000001.log real")]
    [InlineData("rm $(ls real/*.log | tail -1)")]
    [InlineData("cp -a old/*.log real")]
    [InlineData(": > $(ls real/*.log | tail -1)")]
    public async Task No_write_is_acknowledged_after(string slip)
    {
        await using var store = await OpenAsync();
        await RunAsync(slip);
        await Assert.ThrowsAsync<StoreFailedException>(() => PutAsync(store, 10));
    }

    [Theory]
    [InlineData("chmod -R go-rwx real; touch real/lock")]
    [InlineData("cp -al real backup; rm -r backup")]
    [InlineData("touch real/notes; rm real/notes")]
    [InlineData("mv real moved; ln -sfn moved link")]
    public async Task Writes_go_on_after(string change)
    {
        await using var store = await OpenAsync();
        await RunAsync(change);
        await PutAsync(store, 10);
        await store.MaintainAsync();
        await PutAsync(store, 5_000);
    }

    [Fact]
    public async Task A_store_makes_no_segment_in_a_directory_that_took_the_place_of_its_own()
    {
        await using var store = await OpenAsync();
        var before = await RunAsync("ln -sfn old link; cksum old/*.log*");
        await Assert.ThrowsAsync<StoreFailedException>(() => PutAsync(store, 5_000));
        await store.DisposeAsync();
        Assert.Equal(before, await RunAsync("cksum old/*.log*"));
    }

    [Fact]
    public async Task A_large_store_checks_all_its_files_in_a_few_steps()
    {
        const int Count = HeldFiles.FilesPerCheck + 2;
        await RunAsync($"touch $(seq {Count})");
        var held = new HeldFiles(_root.FullName);
        for (var i = 1; i <= Count; i++) held.Add($"{i}");
        await RunAsync($"rm {Count - 1}");
        held.Check(all: false);
        Assert.Throws<IOException>(() => held.Check(all: false));
    }

    [Fact]
    public async Task Only_the_owner_can_read_a_new_store()
    {
        await using (var store = await LogStores.OpenAsync(new SystemStoreDirectory($"{_root.FullName}/new"))) await PutAsync(store, 10);
        Assert.Equal("", await RunAsync("find new -maxdepth 1 -perm /077"));
    }

    private static async Task PutAsync(LogNodeStore store, int bytes) =>
        await (await store.RangeAsync()).PutAsync(LogStores.Key(bytes), new string('x', bytes));

    private async Task<LogNodeStore> OpenAsync()
    {
        await RunAsync("mkdir real; ln -s real link");
        var store = await LogStores.OpenAsync(new SystemStoreDirectory($"{_root.FullName}/link"));
        for (var i = 0; i < 3; i++) await PutAsync(store, 2_000 + i);
        await RunAsync("cp -a real old");
        await PutAsync(store, 1);
        return store;
    }

    private Task<string> RunAsync(string script) => new ChildProgram("sh", "-ec", script) { Directory = _root.FullName }.SucceedAsync();
}
