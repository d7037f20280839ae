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

    public Task PostAsync(HttpContext context) => ReadAsync(context, "records of a backup", async records =>
    {
        if (await grains.Restore.RestoreAsync(records).AsTask().WaitAsync(context.RequestAborted) is { } error)
            await problems.WriteAsync(context, error);
        else
            context.Response.StatusCode = StatusCodes.Status204NoContent;
    });

    /// <summary>Reads a body of records, and holds room for it while it is used.</summary>
    public async Task ReadAsync(HttpContext context, string what, Func<BackupRecords, Task> use)
    {
        if (context.Request.GetTypedHeaders().ContentType?.MediaType.Equals(MediaType, StringComparison.OrdinalIgnoreCase) != true)
            throw new BadInputException(
                $"The body must be {what}, with Content-Type: {MediaType}.", ProblemKind.UnsupportedMediaType);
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
        await use(new BackupRecords(ImmutableCollectionsMarshal.AsImmutableArray(records)));
    }
}
