using System.Runtime.CompilerServices;

namespace OrleansKv.Access;

/// <summary>The tables of docs/reference/permissions.md that say what callers need.</summary>
internal static class NeedTable
{
    /// <summary>How the tables say it.</summary>
    public static readonly IReadOnlyDictionary<AccessNeed, string> Words = new Dictionary<AccessNeed, string>
    {
        [AccessNeed.Nothing] = "nothing",
        [AccessNeed.Key] = "any key",
        [AccessNeed.Bucket] = "any right on the bucket",
        [AccessNeed.Read] = "read",
        [AccessNeed.Write] = "write",
        [AccessNeed.Delete] = "delete",
        [AccessNeed.List] = "list",
        [AccessNeed.ReadAndWrite] = "read and write",
        [AccessNeed.ReadAndList] = "read and list",
        [AccessNeed.AdministerBucket] = "administer",
        [AccessNeed.AdministerAndDelete] = "administer and delete",
        [AccessNeed.AdministerCluster] = "administer the cluster",
        [AccessNeed.Monitor] = "monitor",
    };

    /// <summary>Each single right, as the tables call it, on the bucket <c>b</c> or on the cluster.</summary>
    public static readonly IReadOnlyDictionary<string, AccessGrant> SingleRights = new Dictionary<string, AccessGrant>
    {
        ["read"] = new("b", AccessRights.Read),
        ["write"] = new("b", AccessRights.Write),
        ["delete"] = new("b", AccessRights.Delete),
        ["list"] = new("b", AccessRights.List),
        ["administer"] = new("b", AccessRights.Administer),
        ["administer the cluster"] = new(null, AccessRights.Administer),
        ["monitor"] = new(null, AccessRights.Monitor),
    };

    /// <summary>Whether a table lets a caller with one right through.</summary>
    public static bool LetsIn(string need, string right) =>
        need is "nothing" or "any key" || need == right || (need, right) is ("monitor", "administer the cluster")
        || (need == "any right on the bucket" && SingleRights[right].Buckets is not null);

    /// <summary>The table under a heading: what is needed, by what it is for. Details follow a semicolon, and are left out.</summary>
    public static SortedDictionary<string, string> Read(string heading)
    {
        var rows = File.ReadLines(Path.Combine(Path.GetDirectoryName(Here())!, "../../../docs/reference/permissions.md"))
            .SkipWhile(line => line != heading).Skip(1)
            .TakeWhile(static line => !line.StartsWith('#'))
            .Where(static line => line.StartsWith("| `", StringComparison.Ordinal))
            .Select(static line => line.Split('|', StringSplitOptions.TrimEntries));
        return new(rows.ToDictionary(static cells => cells[1].Trim('`'), static cells => cells[2].Split(';')[0]), StringComparer.Ordinal);
    }

    private static string Here([CallerFilePath] string source = "") => source;
}
