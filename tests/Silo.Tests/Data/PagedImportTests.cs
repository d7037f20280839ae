using System.Text;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Files;
using OrleansKv.Commands.Data.Import;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Data;

/// <summary>An import of some pages of a dump, and one on a machine whose clock is wrong.</summary>
public sealed class PagedImportTests(ExportImportTests.Clusters clusters) : IClassFixture<ExportImportTests.Clusters>, IDisposable
{
    private readonly DataDirectory _files = new();

    public void Dispose() => _files.Dispose();

    [Theory]
    [InlineData("etcd", "{'header':{'cluster_id':1},'kvs':[{'key':'MQ=='}],'more':true}", "{'header':{'cluster_id':1}}")]
    [InlineData("dynamo", "{'Items':[{'id':{'N':'1'}}],'LastEvaluatedKey':{'id':{'N':'1'}}}", "{'Items':[{'id':{'N':'2'}}]}")]
    public async Task A_page_changes_nothing_unless_the_rest_follows_or_it_is_asked_for(string bucket, string first, string last)
    {
        var (page, end, other) = (Save("1.json", first), Save("2.json", last), Save("rows.csv", "id,x\n1,a"));
        string[][] refused = [[page], ["-"], [other, page], [page, other], [end, page], [page, "--keep-going"], [page, "--dry-run"]];
        foreach (var arguments in refused)
        {
            var import = await ImportAsync(arguments);
            Assert.Equal((1, true), (import.Code, import.Error.Contains("add --partial")));
        }

        Assert.Equal(3, (await CommandRun.RunAsync(clusters.Into.Url, [], isTerminal: false, "get", bucket, "1")).Code);
        Assert.Matches("(?s)warning: .*is partial.*1 written", (await ImportAsync("-", "--partial")).Error);
        var whole = await ImportAsync(page, end);
        Assert.Equal((0, false), (whole.Code, whole.Error.Contains("partial")));

        Task<CommandRun.Result> ImportAsync(params string[] arguments) => CommandRun.RunAsync(
            clusters.Into.Url, File.ReadAllBytes(page), isTerminal: false, ["import", .. arguments, "--bucket", bucket]);
    }

    [Theory]
    [InlineData("items", "{'Items':[{'id':{'N':'1'},'s':{'N':'?'}}]}", "id,s")]
    [InlineData("documents", "{'_id':?,'id':1}", "_id")]
    public async Task Different_records_with_one_key_fail_the_import_even_in_different_files(string bucket, string file, string unique)
    {
        var (first, second) = (Save("1.json", file.Replace('?', '1')), Save("2.json", file.Replace('?', '2')));
        Assert.Contains("1 record(s) are left out", await ImportAsync(1, first, second, "--dry-run"));
        Assert.Contains("1 record(s) are left out", await ImportAsync(1, first, second, first));
        await ImportAsync(0, first, first);
        await ImportAsync(0, first, second, "--partial");
        await ImportAsync(0, first, second, "--key-column", unique);

        async Task<string> ImportAsync(int exitCode, params string[] arguments)
        {
            var import = await CommandRun.RunAsync(clusters.Into.Url, [], isTerminal: false, ["import", .. arguments, "--bucket", bucket]);
            Assert.True(import.Code == exitCode, import.Error);
            return import.Error;
        }
    }

    [Fact]
    public async Task A_pipe_that_is_larger_than_memory_should_hold_is_read_twice()
    {
        var bytes = new byte[20 << 20];
        new Random(1).NextBytes(bytes);
        await using var pipe = new RewindableInput(new MemoryStream(bytes));
        for (var part = 0; part < 18; part++) await pipe.ReadExactlyAsync(new byte[1 << 20]);
        pipe.Rewind();
        using var copy = new MemoryStream();
        await pipe.CopyToAsync(copy);
        Assert.True(bytes.AsSpan().SequenceEqual(copy.ToArray()));
    }

    [Fact]
    public void Expiry_goes_by_the_time_of_the_cluster()
    {
        var (time, behind) = (new ClusterTime(), DateTimeOffset.UtcNow.AddDays(-30));
        time.Set(behind.ToUnixTimeMilliseconds());
        var entry = new Entry("b", "k", [new(Encoding.UTF8.GetBytes("v"), null, behind.AddDays(1))]);
        var put = new KeyImporter(null!, keepsExisting: false, time).CreationOf(entry);
        Assert.InRange(Assert.NotNull(put?.Options?.Ttl), TimeSpan.FromHours(23), TimeSpan.FromHours(25));
    }

    private string Save(string name, string text)
    {
        var path = Path.Combine(_files.Info.FullName, name);
        File.WriteAllText(path, text.Replace('\'', '"'));
        return path;
    }
}
