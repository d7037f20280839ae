using System.Collections.Concurrent;
using System.Diagnostics;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;

namespace OrleansKv.AspNetCore.Telemetry;

public sealed class InstrumentationTests(WebCluster cluster) : IClassFixture<WebCluster>
{
    [Fact]
    public async Task An_application_sees_its_client_and_the_nodes_in_its_process_in_one_trace()
    {
        var exporter = new Kept<Activity>();
        var processor = new SimpleActivityExportProcessor(exporter);
        using (Sdk.CreateTracerProviderBuilder().AddOrleansKvInstrumentation().AddProcessor(processor).Build())
            await cluster.Client.GetAsync("secret", "secret");

        var asked = Assert.Single(exporter.Items, static span => span.OperationName == "kv.client.get");
        Assert.Equal(asked.TraceId, Assert.Single(exporter.Items, static span => span.OperationName == "kv.get").TraceId);
        Assert.DoesNotContain(exporter.Items.SelectMany(static span => span.TagObjects), static tag => $"{tag.Value}".Contains("secret"));
    }

    [Fact]
    public async Task An_application_sees_the_metrics_of_its_client_and_of_the_nodes_in_its_process()
    {
        var exporter = new Kept<Metric>();
        var reader = new BaseExportingMetricReader(exporter);
        using (var metrics = Sdk.CreateMeterProviderBuilder().AddOrleansKvInstrumentation().AddReader(reader).Build())
        {
            await cluster.Client.GetAsync("secret", "secret");
            Assert.True(metrics.ForceFlush());
        }

        var names = exporter.Items.Select(static metric => metric.Name).ToArray();
        Assert.Contains("kv.client.call.duration", names);
        Assert.Contains("kv.request.duration", names);
    }

    internal sealed class Kept<T> : BaseExporter<T> where T : class
    {
        public ConcurrentQueue<T> Items { get; } = new();

        public override ExportResult Export(in Batch<T> batch)
        {
            foreach (var item in batch) Items.Enqueue(item);
            return ExportResult.Success;
        }
    }
}
