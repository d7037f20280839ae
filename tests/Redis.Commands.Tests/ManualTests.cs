using OrleansKv.Infra;
using OrleansKv.Redis.Commands.Table;

namespace OrleansKv.Redis;

public sealed class ManualTests
{
    private const string Page = "docs/reference/redis-commands.md";
    private const string Rewrite = "KV_WRITE_BASELINE=1 dotnet test tests/Redis.Commands.Tests --filter ManualTests";
    private const string Marker = $"<!-- The rest is generated. To update: {Rewrite} -->";

    [Fact]
    public void The_manual_lists_the_commands_of_the_table()
    {
        var expected = RepositoryFiles.Read(Page).ReplaceLineEndings("\n").Split(Marker)[0] + string.Join('\n', Lines()) + "\n";
        if (Environment.GetEnvironmentVariable("KV_WRITE_BASELINE") == "1") File.WriteAllText(RepositoryFiles.PathOf(Page), expected);
        Assert.True(expected == RepositoryFiles.Read(Page).ReplaceLineEndings("\n"), $"{Page} is out of date. Run: {Rewrite}");
    }

    private static IEnumerable<string> Lines()
    {
        yield return Marker;
        foreach (var group in CommandTable.Groups.GroupBy(group => group.Name, group => group.Rows))
        {
            // A command such as CLIENT does nothing without a subcommand.
            var rows = group.SelectMany(each => each).Where(row => row.Accepts(1) || !CommandTable.SubcommandsOf(row.Name).Any()).ToArray();
            yield return $"\n## {Title(group.Key)}\n";
            if (rows.All(row => row.Run is null))
            {
                yield return string.Join(",\n", rows.Select(Name).Chunk(6).Select(names => string.Join(", ", names)));
                continue;
            }

            yield return "| Commands | Keys | Rights |\n|---|---|---|";
            foreach (var alike in rows.GroupBy(row => $"{Keys(row)} | {Rights(row)}"))
                yield return $"| {string.Join(", ", alike.Select(Name))} | {alike.Key} |";
        }
        yield return "\n## Refused\n\n| Commands | Reason |\n|---|---|";
        foreach (var rows in RefusedRows.All.GroupBy(row => row.Refusal))
            yield return $"| {string.Join(", ", rows.Select(Name))} | {rows.Key}. |";
    }

    private static string Name(CommandSpec row) => $"`{row.Name.Replace('|', ' ').ToUpperInvariant()}`";

    private static string Rights(CommandSpec row) =>
        row.Run is null && row.UsualNeeds() == CommandNeeds.Read ? "list" : row.UsualNeeds().ToString().ToLowerInvariant();

    private static string Keys(CommandSpec row) => row.Kind switch
    {
        CommandKind.OneKey or CommandKind.EachKey => row.HasOneKeyPlace ? "one" : "several",
        _ => "none",
    };

    private static string Title(string group) => group switch
    {
        "string" => "Strings and counters",
        "bitmap" => "Bits",
        "generic" => "Keys and expiry",
        "hash" => "Hashes",
        "list" => "Lists",
        "set" => "Sets",
        "sorted-set" => "Sorted sets",
        "pubsub" => "Publish and subscribe",
        "cluster" => "Cluster probes",
        _ => char.ToUpperInvariant(group[0]) + group[1..],
    };
}
