using OrleansKv.Commands.Up;
using OrleansKv.Silo.Linearizable;

namespace OrleansKv.Silo.Partitions;

internal static class PartitionCalls
{
    public const string Linearizable = """{"partitionBy":"/","consistency":"linearizable"}""";

    public static string Entry(string partition, long number) => $"{partition}/{number:D20}";

    public static string[] Entries(string partition, params IEnumerable<int> numbers) =>
        [.. numbers.Select(each => Entry(partition, each))];

    public static string Batch(int values) => $$"""{"values":[{{string.Join(',', Enumerable.Repeat("""{"value":"dg=="}""", values))}}]}""";

    /// <summary>Appends to a partition, such as <c>chat/partitions/room</c>, and returns the number.</summary>
    public static async Task<long> AppendAsync(this UpApplication up, string path, string value = "v", params string[] headers) =>
        (long)(await up.SucceedAsync($"POST {path}", value, headers)).Json["number"]!;

    /// <summary>The keys of one page.</summary>
    public static async Task<string[]> KeysAsync(this UpApplication up, string bucket, string query) =>
        [.. (await up.SucceedAsync($"GET {bucket}/keys?{query}")).Json["keys"]!.AsArray().GetValues<string>()];

    public static Task AwaitAllUpAsync(this UpApplication up) => Eventually.TrueAsync(
        async () => (await up.SucceedAsync("GET /v1/cluster")).Json["nodes"]!.AsArray()
            .Count(static node => (string?)node!["status"] == "up") == up.Nodes.Length,
        "all nodes are up");
}
