namespace OrleansKv.Testing;

public sealed class QuorumHealthTests
{
    private static readonly string[] Checks = ["ready", "writable", "majority"];

    [Fact]
    public async Task Each_side_of_a_split_passes_the_checks_for_what_it_can_do()
    {
        await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions { Nodes = 4, Http = true });
        using var http = new HttpClient();
        await PassesAsync("node-1", Checks);

        cluster.Cut("node-1", "node-2");
        await PassesAsync("node-1", "ready", "writable");
        await cluster.ClientOf("node-1").PutAsync("b", "k", default);

        cluster.Heal();
        cluster.Cut("node-1");
        await PassesAsync("node-1", "ready");
        await PassesAsync("node-2", Checks);

        Task PassesAsync(string node, params string[] expected) => Eventually.TrueAsync(
            async () =>
            {
                var answers = await Task.WhenAll(Checks.Select(check => http.GetAsync(new Uri(cluster.Urls[node], $"/health/{check}"))));
                return Checks.Where((_, index) => answers[index].IsSuccessStatusCode).SequenceEqual(expected);
            },
            $"{node} passes only {string.Join(", ", expected)}");
    }
}
