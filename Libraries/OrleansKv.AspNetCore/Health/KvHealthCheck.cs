using Microsoft.Extensions.Diagnostics.HealthChecks;
using OrleansKv.Client;
using OrleansKv.Coordination;

namespace OrleansKv.AspNetCore.Health;

/// <summary>Reads and writes a key of the store. A failure is an exception, of which ASP.NET Core makes the result.</summary>
internal sealed class KvHealthCheck(IKvClient client, string key) : IHealthCheck
{
    private const string Bucket = "orleanskv-health";
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(10);

    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        var read = await client.GetAsync(Bucket, key, new KvGetOptions { R = QuorumSize.Quorum }, cancellationToken);
        var options = new KvPutOptions { Context = read.Context, W = QuorumSize.Quorum, Ttl = Lifetime };
        await client.PutAgainIfUnsureAsync(Bucket, key, default, options, cancellationToken);
        return HealthCheckResult.Healthy();
    }
}
