using Microsoft.Extensions.Diagnostics.HealthChecks;
using OrleansKv.AspNetCore.Health;
using OrleansKv.Client;

// Where AddHealthChecks is, so that an application needs no further using.
namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds a health check of OrleansKv.</summary>
public static class KvHealthCheckExtensions
{
    /// <summary>
    /// Checks that the application can read and write the store, with a quorum of replicas each time. It uses one key of the bucket
    /// <c>orleanskv-health</c> for each process, which goes away ten minutes after its last check. It also checks the
    /// application's grain storage, caches, cache invalidation and data protection, unless their client has another check.
    /// </summary>
    /// <param name="builder">What <c>AddHealthChecks</c> returns.</param>
    /// <param name="name">The check's name.</param>
    /// <param name="failureStatus">What a failure is reported as; null: <see cref="HealthStatus.Unhealthy"/>.</param>
    /// <param name="tags">By which endpoints choose their checks; null: none.</param>
    /// <param name="timeout">How long a check may take; null: as long as a call of the client may.</param>
    /// <param name="client">The name of the <see cref="IKvClient"/> to use, as <c>[FromKeyedServices]</c> has it; null: the one without a
    /// name.</param>
    public static IHealthChecksBuilder AddOrleansKv(
        this IHealthChecksBuilder builder, string name = "orleanskv", HealthStatus? failureStatus = null, IEnumerable<string>? tags = null,
        TimeSpan? timeout = null, string? client = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        // Of this process alone, so that no two write it at once.
        var key = Guid.NewGuid().ToString("N");
        builder.Services.AddSingleton(new CheckedClient(client));
        return builder.Add(new HealthCheckRegistration(
            name, services => new KvHealthCheck(services, client, key), failureStatus, tags, timeout));
    }
}
