using System.Net.Http.Json;
using System.Text.Json;
using OrleansKv.Silo.Export;

namespace OrleansKv.Silo.Serve;

public sealed class NodeTuningTests
{
    private const string Trace = "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01";

    [Theory]
    [Trait("Part", "slow")]
    [InlineData(true, "3")]
    [InlineData(false, "0")]
    public async Task A_node_is_scheduled_as_it_is_told_and_names_the_trace_of_a_client_without_making_a_span(bool isBatch, string policy)
    {
        var (process, url) = KvProcess.ServeAlone(
            new Dictionary<string, string>(), "--Kv:Store:Kind=Memory", $"--Kv:Node:BatchScheduling={isBatch}");
        await using var node = process;
        await Eventually.TrueAsync(
            () => Task.FromResult(node.Said.Contains("Application started", StringComparison.Ordinal) && node.SchedulingPolicy == policy),
            () => $"it has started, with policy {policy}:\n{node.Said}");

        Assert.Equal(Trace, await TraceIdAsync(url, Trace));
        Assert.Matches("^[0-9A-Z]+:[0-9A-F]+$", await TraceIdAsync(url, "no trace"));
        Assert.Equal(policy, node.SchedulingPolicy);
    }

    private static async Task<string?> TraceIdAsync(string url, string sent)
    {
        using var http = new HttpClient { DefaultRequestHeaders = { { "traceparent", sent } } };
        using var answer = await http.GetAsync($"{url}/nothing");
        return (await answer.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("traceId").GetString();
    }
}
