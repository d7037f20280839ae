using System.Globalization;
using OrleansKv.Changes;
using OrleansKv.Client.Api.Listing;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Listing;

namespace OrleansKv.Client.Api.Changes;

/// <summary>Reads a request for changes. An empty parameter counts as left out.</summary>
internal static class ChangesQuery
{
    public const string LastEventId = "Last-Event-ID";

    private static readonly string[] Known = ["since", "prefix", "limit", "wait", "values"];

    public static ChangesRequest Read(HttpRequest http)
    {
        var request = new ChangesRequest();
        var reader = new QueryReader(http.QueryString.Value);
        while (reader.Read(Known))
            if (reader.DecodeValue() is { Length: > 0 } value) request = With(request, reader.Name, value);

        // A browser reconnects to the same URL, so the header is newer than the parameter.
        return http.Headers[LastEventId] switch
        {
            [] or [""] => request,
            [var id] => With(request, "since", id!),
            _ => throw new BadInputException($"{LastEventId} is given more than once."),
        };
    }

    private static ChangesRequest With(ChangesRequest request, ReadOnlySpan<char> name, string value) => name switch
    {
        "since" => request with { Since = value },
        "prefix" => request with { Prefix = value },
        "limit" when WholeOf(value) is >= 1 and <= ListLimits.MaxPage and var limit => request with { Limit = limit },
        "limit" => throw new BadInputException($"limit is '{value}'; it must be a whole number from 1 to {ListLimits.MaxPage}."),
        "wait" => request with { Wait = KeyWait.Read(value) },
        _ when value is "true" or "page" or "false" => request with { WithValues = value != "false" },
        _ => throw new BadInputException($"values is '{value}'; it must be true or false."),
    };

    private static int? WholeOf(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
}
