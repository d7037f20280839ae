// Where OpenTelemetry has its own, so that an application needs no further using.
namespace OpenTelemetry.Metrics;

/// <summary>Adds the metrics of OrleansKv.</summary>
public static class KvMeterProviderBuilderExtensions
{
    /// <summary>Adds the metrics of the client, and of nodes that run in this process. None has a key, a bucket or a value in it.</summary>
    /// <param name="builder">The metrics' builder.</param>
    public static MeterProviderBuilder AddOrleansKvInstrumentation(this MeterProviderBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.AddMeter("OrleansKv", "OrleansKv.*");
    }
}
