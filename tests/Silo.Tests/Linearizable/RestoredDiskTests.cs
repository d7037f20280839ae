using OrleansKv.Commands.Up;
using OrleansKv.Silo.Up;
using OrleansKv.Storage.Log;

namespace OrleansKv.Silo.Linearizable;

public sealed class RestoredDiskTests
{
    private const string A = "node-1", B = "node-2", C = "node-3";

    [Fact]
    [Trait("Part", "slow")]
    public Task A_copy_of_a_running_node_has_no_vote_until_it_is_rebuilt() => RunAsync(FsyncPolicy.Always, isRestored: true);

    [Fact]
    public Task A_killed_node_keeps_its_vote_even_with_fsync_never() => RunAsync(FsyncPolicy.Never, isRestored: false);

    private static async Task RunAsync(FsyncPolicy fsync, bool isRestored)
    {
        using var data = new DataDirectory();
        var settings = new UpSettings(3, 0, data.Settings with { Fsync = fsync }).WithKeyRanges(16);
        await using var up = await UpApplication.StartAsync(settings, CancellationToken.None);
        await up.SucceedAsync("PUT names", HttpCalls.Linearizable);
        await up.SucceedAsync("PUT names/keys/k", "v1");
        await up.SucceedAsync("PUT strong", """{"consistency":"strong"}""");
        await up.SucceedAsync("PUT strong/keys/k?w=all", "plain");
        // B hears nothing after the copy, so only C's store can tell.
        await up.Cluster.KillAsync(B);
        // The running node may delete a file that the copy has listed.
        if (isRestored) await ShellAsync($"for i in 1 2 3; do rm -rf copy; cp -a {C} copy && exit; done");
        await AwaitAsync("PUT names/keys/k", "v2");
        await up.Cluster.KillAsync(C);
        if (isRestored) await ShellAsync($"rm -r {C} && mv copy {C}");
        await up.Cluster.KillAsync(A);
        await up.Cluster.RestartAsync(B);
        await up.Cluster.RestartAsync(C);

        if (isRestored)
        {
            await AssertNoMajorityAsync();
            await up.Cluster.KillAsync(C);
            await up.Cluster.RestartAsync(C);
            await AssertNoMajorityAsync();
            Assert.Equal(503, (await up.SendAsync("GET names/keys")).Status);
            await up.Cluster.RestartAsync(A);
            await Eventually.TrueAsync(
                async () => (await up.SendAsync("GET /v1/cluster/repair")).Json["nodes"]!.AsArray()
                    .Single(static node => (string?)node!["node"] == C)!["ranges"]!.AsArray()
                    .All(static range => range!["ageSeconds"] is not null),
                "C has compared all ranges");
            await up.Cluster.KillAsync(A);
        }

        Assert.Equal("v2", await AwaitAsync("GET names/keys/k"));

        async Task AssertNoMajorityAsync()
        {
            Assert.Equal("plain", await AwaitAsync("GET strong/keys/k"));
            Assert.Equal(503, (await up.SendAsync("GET names/keys/k?timeout=300")).Status);
            Assert.Equal(503, (await up.SendAsync("PUT names/keys/k?timeout=300", "v3")).Status);
        }

        async Task<string> AwaitAsync(string line, string? body = null)
        {
            HttpCalls.Answer answer = null!;
            await Eventually.TrueAsync(async () => (answer = await up.SendAsync(line, body)).Status < 500, () => $"{line}: {answer.Body}");
            return answer.Body;
        }

        Task ShellAsync(string command) => new ChildProgram("sh", "-c", command) { Directory = data.Info.FullName }.SucceedAsync();
    }
}
