using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Silo.Backup;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Data;

public sealed class ToolVariablesTests
{
    [Fact]
    [Trait("Part", "long")]
    public async Task Commands_go_to_KV_URL_unless_a_flag_names_the_cluster_and_an_export_is_private()
    {
        const string Script = """
            kv() { dotnet "$KV" "$@"; }
            kv health
            KV_URL=ftp://wrong kv node status --port "${KV_URL##*:}"
            KV_URL=ftp://wrong kv node status 2>&1 | grep 'KV_URL must be'
            umask 0; kv export --file all.json; test "$(stat -c %a all.json)" = 600
            kv node kill node-3
            """;
        using var folder = new DataDirectory();
        await using var up = await RestoreCluster.StartAsync(new UpSettings(3, 0, StoreSettings.Memory));
        await new ChildProgram("bash", "-ec", Script)
        {
            Directory = folder.Info.FullName,
            Environment = { ["KV"] = Path.Combine(AppContext.BaseDirectory, "kv.dll"), ["KV_URL"] = up.Url },
        }.SucceedAsync();
        Assert.Equal("node-1 node-2", string.Join(' ', up.Nodes));
    }
}
