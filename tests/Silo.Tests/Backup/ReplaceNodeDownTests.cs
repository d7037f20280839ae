using static OrleansKv.Silo.Backup.ReplaceTests;
using static OrleansKv.Silo.Backup.RestoreCluster;

namespace OrleansKv.Silo.Backup;

/// <summary><c>kv restore --replace</c> while one of three nodes is down.</summary>
public sealed class ReplaceNodeDownTests(RestoreCluster cluster) : IClassFixture<RestoreCluster>
{
    [Fact]
    [Trait("Part", "long")]
    public async Task Each_kind_goes_back_but_a_bucket_or_a_backup_with_gaps_is_refused()
    {
        var (up, kinds) = (cluster.Up, Kinds.Keys.Except(["single"]).ToList());
        string[] keys = ["k-same", "k-changed", "k-deleted", "k-new"];
        await Task.WhenAll(Kinds.Keys.Select(kind => cluster.FillAsync(kind, kind, keys[..3])));
        var (file, partial) = (await cluster.BackUpAsync(), cluster.NewPath());
        var saved = await Task.WhenAll(kinds.Select(kind => StatesAsync(up, kind, keys)));
        await Task.WhenAll(Kinds.Keys.Select(kind => SpoilAsync(cluster, kind, kind)));
        var single = await ReadAsync(up, "single", keys);

        await up.Cluster.KillAsync("node-3");
        var refusing = KvAsync(up, $"restore {file} --bucket single --replace --yes", 1);
        await KvAsync(up, $"backup {partial} --stream --allow-incomplete --wait 1", 1);
        foreach (var said in await Task.WhenAll(kinds.Select(kind => KvAsync(up, $"restore {file} --bucket {kind} --replace --yes"))))
            Assert.Matches("(?s)No answer from node-3.*1 to change, 1 to bring back, 1 to delete", said);
        Assert.Equal(saved, await Task.WhenAll(kinds.Select(kind => StatesAsync(up, kind, keys))));
        Assert.Matches("'single' cannot be read completely.*node-3 did not answer.*Nothing was changed", await refusing);

        await up.Cluster.RestartAsync("node-3");
        await KvAsync(up, "status --wait-healthy");
        foreach (var said in await Task.WhenAll(kinds.Select(kind => KvAsync(up, $"restore {file} --bucket {kind} --replace --yes"))))
            Assert.Contains(NothingToDo, said);
        Assert.Contains("The backup is incomplete", await KvAsync(up, $"restore {partial} --bucket single --replace --yes", 1));
        var piped = PipeOf(await File.ReadAllBytesAsync(partial));
        Assert.Contains("The backup is incomplete", await KvAsync(up, "restore - --bucket single --replace --yes", 1, piped));
        Assert.Equal(single, await ReadAsync(up, "single", keys));
        Assert.Contains("has gaps, but none in 'lww'", await KvAsync(up, $"restore {partial} --bucket lww --replace --yes"));
    }
}
