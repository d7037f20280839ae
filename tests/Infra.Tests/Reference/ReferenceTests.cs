using System.Text.RegularExpressions;
using OrleansKv.Infra.Observability;

namespace OrleansKv.Infra.Reference;

[Collection(nameof(RunningCluster))]
public sealed class ReferenceTests(RunningCluster cluster)
{
    [Fact]
    public void The_settings_page_matches_the_code() => Check("settings", SettingsPage.Generate());

    [Fact]
    public void The_metrics_page_matches_the_code() =>
        Check("metrics", MetricsPage.Generate(cluster.Metrics.Concat(Metric.AllOf("OrleansKv.Client"))));

    [Fact]
    public void The_log_events_page_matches_the_code() => Check("log-events", LogEventsPage.Generate());

    [Fact]
    public void The_commands_page_matches_the_code() => Check("commands", CommandsPage.Generate());

    [Fact]
    public async Task A_node_serves_its_metrics_with_the_documented_labels()
    {
        using var read = await cluster.Http.GetAsync("/v1/buckets/reference/keys/missing");
        var served = Regex.Matches(await cluster.Http.GetStringAsync("/metrics"), @"(?m)^(kv_\w+)(?:[{,](\w+)=""[^""]*"")*");

        Assert.Contains(served, static series => series.Groups[1].Value == "kv_request_duration_seconds_count");
        Assert.All(served, series =>
        {
            var metric = Assert.Single(cluster.Metrics, metric => MetricNames.SeriesOf(metric).Contains(series.Groups[1].Value));
            var labels = series.Groups[2].Captures.Select(static label => label.Value).Except(["le", "otel_scope_name"]);
            Assert.Equal(metric.Labels!.Keys.Order(), labels.Order());
        });
    }

    private static void Check(string name, Page page)
    {
        var (path, expected) = ($"docs/reference/{name}.md", page.ToString());
        if (Environment.GetEnvironmentVariable("KV_WRITE_BASELINE") == "1") File.WriteAllText(RepositoryFiles.PathOf(path), expected);
        var actual = RepositoryFiles.Read(path).ReplaceLineEndings("\n");
        var missing = string.Join('\n', expected.Split('\n').Except(actual.Split('\n')));
        Assert.True(expected == actual, $"{path} is out of date. Run: {Page.Rewrite}\n{missing}");
    }
}
