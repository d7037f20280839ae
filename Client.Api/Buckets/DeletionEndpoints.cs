using System.Collections.Immutable;
using System.Text.Json;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Deletions;
using OrleansKv.Membership;

namespace OrleansKv.Client.Api.Buckets;

/// <summary>
/// Empties a bucket, deletes a prefix or drops a bucket. It is not a DELETE of the bucket: clients and proxies turn the delete of the
/// key <c>..</c>, or of an empty one, into that.
/// </summary>
internal sealed class DeletionEndpoints(ClusterGrains grains, ICoordinators coordinators, JsonBody json, ProblemWriter problems)
{
    public async Task StartAsync(HttpContext context)
    {
        var bucket = RawPath.Of(context).GetBucket();
        RequestHeaders.CheckDocument(context.Request.Headers, "a deletion");
        if (context.Request.Headers.ContainsKey("Idempotency-Key"))
            throw new BadInputException("Idempotency-Key is not supported for a deletion.");
        var (scope, prefix) = Read(JsonInput.ReadObject(await json.ReadAsync(context)));
        // No other node is tried: the first call could arrive late, and delete what was written after the answer.
        var (error, started) = await grains.Cluster.StartDeletionAsync(bucket, scope, prefix).AsTask().WaitAsync(context.RequestAborted);
        if (error is not null)
        {
            await problems.WriteAsync(context, error);
            return;
        }
        context.Response.StatusCode = StatusCodes.Status202Accepted;
        await JsonText.WriteAsync(context, started[0], ApiJson.Default.DeletionStatus);
    }

    public async Task ListAsync(HttpContext context)
    {
        var bucket = RawPath.Of(context).GetBucket();
        var (error, all) = await coordinators.AskAsync(
            (IClusterGrain cluster, CancellationToken _) => cluster.ListDeletionsAsync(bucket), context.RequestAborted);
        if (error is not null) await problems.WriteAsync(context, error);
        else await JsonText.WriteAsync(context, new DeletionsDocument(all), ApiJson.Default.DeletionsDocument);
    }

    private static (DeletionScope Scope, string? Prefix) Read(JsonElement body)
    {
        string? scope = null, prefix = null;
        foreach (var field in body.EnumerateObject())
        {
            if (field.NameEquals("scope")) scope = JsonInput.TextOf(field.Value);
            else if (field.NameEquals("prefix"))
                prefix = JsonInput.TextOf(field.Value) ?? throw new BadInputException("prefix must be text.");
            else throw new BadInputException($"The field '{field.Name}' is not known; known are: scope, prefix.");
        }
        foreach (var known in Enum.GetValues<DeletionScope>())
            if (EnumText.Of(known) == scope) return (known, prefix);
        throw new BadInputException("scope must be 'prefix', 'keys' to empty the bucket, or 'bucket' to drop it.");
    }
}

internal sealed record DeletionsDocument(ImmutableArray<DeletionStatus> Deletions);
