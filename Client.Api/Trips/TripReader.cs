using System.Text;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Trips;

namespace OrleansKv.Client.Api.Trips;

/// <summary>One call of a trip, and the endpoint that would serve it if it came alone.</summary>
internal sealed record TripRequest(HttpRequestFeature Head, Endpoint Endpoint, ReadOnlyMemory<byte> Body = default);

/// <summary>Reads the body of a trip. It refuses only what a web server would. The endpoints check the rest, call by call.</summary>
internal static class TripReader
{
    private const int MaxHeaders = 100;

    /// <exception cref="BadInputException">The body is malformed, or has too many calls.</exception>
    public static List<TripRequest> Read(ReadOnlyMemory<byte> body, RawEndpoints endpoints)
    {
        List<TripRequest> requests = [];
        try
        {
            for (var mayHaveBody = false; TripFormat.TryRead(ref body, out var frame); mayHaveBody = frame.Kind == FrameKind.Head)
            {
                if (frame.Kind == FrameKind.Body && mayHaveBody && frame.Call == requests.Count - 1)
                    requests[^1] = requests[^1] with { Body = frame.Content };
                else if (frame.Kind != FrameKind.Head || frame.Call != requests.Count)
                    throw new InvalidDataException("Calls are numbered from 0. Each has a head, and then at most one body.");
                else if (requests.Count == TripFormat.MaxCalls)
                    throw new InvalidDataException($"A trip has at most {TripFormat.MaxCalls} calls.");
                else
                    requests.Add(ReadHead(new(frame.Content.Span), endpoints));
            }

            return body.IsEmpty ? requests : throw new InvalidDataException("The last frame is cut off.");
        }
        catch (InvalidDataException malformed)
        {
            throw new BadInputException($"The trip is malformed after {requests.Count} calls. {malformed.Message}");
        }
    }

    private static TripRequest ReadHead(HeadReader head, RawEndpoints endpoints)
    {
        var line = head.ReadLine();
        var space = line.IndexOf((byte)' ');
        if (space < 0 || line[(space + 1)..] is not [(byte)'/', ..] rest || rest.Contains((byte)' '))
            throw new InvalidDataException("A call must begin with a method, a space, and a path with its query.");
        var (method, target) = (Encoding.ASCII.GetString(line[..space]), Encoding.ASCII.GetString(rest));
        var query = target.IndexOf('?', StringComparison.Ordinal) is >= 0 and var start ? target[start..] : "";
        if (target.AsSpan(..^query.Length).Contains("%00", StringComparison.Ordinal))
            throw new InvalidDataException("A path cannot have the character NUL.");
        var route = RawPath.Parse(target).Route;
        if (route is not (RawRoute.Object or RawRoute.Touch) || endpoints.Find(route, method) is not { } endpoint)
            throw new InvalidDataException("A call must be a request for one key, with a method that the key's route has.");

        var request = new HttpRequestFeature { Method = method, RawTarget = target, QueryString = query };
        for (var count = 1; head.ReadHeader() is var (name, value); count++)
        {
            if (count > MaxHeaders) throw new InvalidDataException($"A call has at most {MaxHeaders} headers.");
            request.Headers[name] = StringValues.Concat(request.Headers[name], value);
        }

        return request.Headers is { Authorization: [], TransferEncoding: [] } && !request.Headers.ContainsKey("Content-Length")
            ? new(request, endpoint)
            : throw new InvalidDataException("Authorization, Content-Length and Transfer-Encoding belong to the trip, not to a call.");
    }
}
