using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using OrleansKv.Client;
using OrleansKv.Client.Hosting;
using OrleansKv.Coordination;

namespace OrleansKv.AspNetCore.Health;

/// <summary>Reads and writes a key of the store, and checks the features that the application builds on it.</summary>
internal sealed class KvHealthCheck(IServiceProvider services, string? clientName, string key) : IHealthCheck
{
    private const string Bucket = "orleanskv-health";
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(10);

    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        var others = services.GetServices<CheckedClient>().Select(each => services.GetKeyedService<IKvClient>(each.Name)).ToList();
        var own = services.GetKeyedService<IKvClient>(clientName);
        var checks = services.GetServices<FeatureCheck>().Where(each => each.Client == own || !others.Contains(each.Client)).ToList();
        // A grain storage can have a client that the application has not added.
        if (own is not null || clientName is not null || checks.Count == 0)
        {
            var client = services.GetRequiredKeyedService<IKvClient>(clientName);
            checks.Insert(0, new FeatureCheck("The store", client, token => ReadAndWriteAsync(client, token)));
        }

        var failures = (await Task.WhenAll(checks.Select(RunAsync))).Where(static each => each.Exception is not null).ToList();
        return failures.Count == 0 ? HealthCheckResult.Healthy() : new HealthCheckResult(
            context.Registration.FailureStatus, string.Join(' ', failures.Select(static each => each.Text)), failures[0].Exception);

        async Task<(string? Text, Exception? Exception)> RunAsync(FeatureCheck check)
        {
            try
            {
                await check.RunAsync(cancellationToken);
                return default;
            }
            catch (Exception exception) when (exception is not OperationCanceledException)
            {
                return ($"{check.Name} does not work: {exception.Message}", exception);
            }
        }
    }

    private async Task ReadAndWriteAsync(IKvClient client, CancellationToken cancellationToken)
    {
        var read = await client.GetAsync(Bucket, key, new KvGetOptions { R = QuorumSize.Quorum }, cancellationToken);
        var options = new KvPutOptions { Context = read.Context, W = QuorumSize.Quorum, Ttl = Lifetime };
        await client.PutAgainIfUnsureAsync(Bucket, key, default, options, cancellationToken);
    }
}

/// <summary>A client that has a health check. The other checks leave its features out.</summary>
internal sealed record CheckedClient(string? Name);
