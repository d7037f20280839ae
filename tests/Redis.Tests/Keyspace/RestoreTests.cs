using System.Net.Http.Json;
using OrleansKv.Node.Stores;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.Keyspace;

[Collection(RedisCluster.Name)]
[Trait("Part", "slow")]
public sealed class RestoreTests : IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("kv-redis-");

    public void Dispose() => _root.Delete(recursive: true);

    [Fact]
    public async Task A_single_node_restores_its_databases_over_the_one_that_its_listener_has_created()
    {
        var (data, backup) = (_root.CreateSubdirectory("data"), Path.Combine(_root.FullName, "backup"));
        using var http = new HttpClient();
        await using (var old = await RedisCluster.StartAsync(
            1, up => up with { Store = up.Store with { Kind = StoreKind.Log, Data = data } }))
        {
            using var writer = await old.ConnectAsync();
            await writer.RunAsync("SADD \xff a; SET gone v; DEL gone; SELECT 1; SET k v");
            using var changed = await http.PutAsJsonAsync(
                $"{old.Url}/v1/buckets/redis-0", new { consistency = "linearizable", changes = true });
            changed.EnsureSuccessStatusCode();
        }
        await KvAsync("backup", backup, "--data", data.FullName);

        await using var fresh = await RedisCluster.StartAsync(1);
        await KvAsync("restore", backup, "--url", fresh.Url);

        using var reader = await fresh.ConnectAsync();
        Assert.Equal("*1 $1 \xff; *1 $1 a; +OK; $1 v", await reader.RunAsync("KEYS *; SMEMBERS \xff; SELECT 1; GET k"));
        Assert.Contains("\"changes\":true", await http.GetStringAsync($"{fresh.Url}/v1/buckets/redis-0"));
    }

    private static Task<string> KvAsync(params string[] arguments) =>
        new ChildProgram(["dotnet", Path.Combine(AppContext.BaseDirectory, "OrleansKv.Silo.dll"), .. arguments]).SucceedAsync();
}
