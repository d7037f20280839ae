using System.Runtime.InteropServices;
using OrleansKv.Backup;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;

namespace OrleansKv.Client.Api.Backup;

/// <summary>Takes what a backup has, some at a time.</summary>
internal sealed class RestoreEndpoint(ClusterGrains grains, FrontDoorAdmission admission, ProblemWriter problems)
{
    /// <summary>No form of a web page can send it.</summary>
    internal const string MediaType = "application/octet-stream";

    /// <summary>The largest body: a record may be as large in a store, with all siblings of a key.</summary>
    internal const int MaxBytes = 128 * 1024 * 1024;

    public async Task PostAsync(HttpContext context)
    {
        if (context.Request.GetTypedHeaders().ContentType?.MediaType.Equals(MediaType, StringComparison.OrdinalIgnoreCase) != true)
            throw new BadInputException(
                $"The body must be records of a backup, with Content-Type: {MediaType}.", ProblemKind.UnsupportedMediaType);
        BodyReader.SetServerLimit(context, 2L * MaxBytes);
        using var room = admission.Reserve(BodyReader.MostBytes(context.Request, MaxBytes));
        if (room is null)
        {
            await problems.WriteAsync(
                context, ProblemKind.Overloaded, "The front door holds as many bytes as it may. Nothing was stored: try again later.");
            return;
        }
        var records = await BodyReader.ReadAsync(context.Request, MaxBytes, context.RequestAborted)
            ?? throw BodyReader.TooLarge("body", MaxBytes);
        if (await grains.Restore.RestoreAsync(new BackupRecords(ImmutableCollectionsMarshal.AsImmutableArray(records))).AsTask().WaitAsync(context.RequestAborted) is { } error)
            await problems.WriteAsync(context, error);
        else
            context.Response.StatusCode = StatusCodes.Status204NoContent;
    }
}
