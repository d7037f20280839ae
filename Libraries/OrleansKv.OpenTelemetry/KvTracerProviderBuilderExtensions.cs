// Where OpenTelemetry has its own, so that an application needs no further using.
namespace OpenTelemetry.Trace;

/// <summary>Adds the traces of OrleansKv.</summary>
public static class KvTracerProviderBuilderExtensions
{
    /// <summary>
    /// Adds a span for each call of the client, and one for each request to a node that runs in this process. None has a key, a bucket or a
    /// value in it.
    /// </summary>
    /// <param name="builder">The traces' builder.</param>
    public static TracerProviderBuilder AddOrleansKvInstrumentation(this TracerProviderBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.AddSource("OrleansKv", "OrleansKv.*");
    }
}
