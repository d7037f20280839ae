using Microsoft.OpenApi;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Trips;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>Describes trips.</summary>
internal static class TripPaths
{
    public static IEnumerable<(string Path, OpenApiPathItem Item)> All(OperationBuilder operations)
    {
        var answers = new OpenApiResponse { Description = "The frames of the answers, each sent as soon as it is there." };
        var post = operations.Operation(
            "runTrip",
            $"Runs up to {TripFormat.MaxCalls} independent requests for single keys. docs/reference/http-api.md describes the frames.",
            [],
            [(200, answers.With(TripFormat.MediaType, OperationBuilder.AnyBytes()))],
            [.. OperationBuilder.Always, ProblemKind.RequestTimeout, ProblemKind.ValueTooLarge, ProblemKind.UnsupportedMediaType]);
        post.RequestBody = new OpenApiRequestBody { Description = $"The frames of the requests. At most {TripFormat.MaxBytes} bytes." }
            .With(TripFormat.MediaType, OperationBuilder.AnyBytes());
        return [(TripFormat.Path, OperationBuilder.Path((HttpMethod.Post, post)))];
    }
}
