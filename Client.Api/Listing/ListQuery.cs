using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using OrleansKv.Client.Api.Routing;

namespace OrleansKv.Client.Api.Listing;

/// <summary>What to list.</summary>
/// <param name="Prefix">What the keys begin with; null: anything.</param>
/// <param name="After">The token of the page before; null: the first page.</param>
/// <param name="Limit">The most names of a page; null: the default.</param>
/// <param name="WithValues">Whether the values are wanted as well; null: it does not say.</param>
/// <param name="AsOperations">Whether each value is wanted as the operation that makes it.</param>
internal readonly record struct ListQuery(string? Prefix, string? After, int? Limit, bool? WithValues, bool AsOperations)
{
    /// <summary>What a page of the list of buckets may be asked with.</summary>
    public const string OfBuckets = "after, limit";

    /// <summary>What a page of a bucket's keys may be asked with.</summary>
    public const string OfKeys = "prefix, after, limit, values";

    /// <summary>What a stream of all keys may be asked with.</summary>
    public const string OfStream = "prefix, values";

    /// <summary>Reads a query; on failure <paramref name="problem"/> is a sentence for the client.</summary>
    public static bool TryParse(string? text, string known, out ListQuery query, [NotNullWhen(false)] out string? problem)
    {
        (query, problem) = (default, null);
        var names = known.Split(", ");
        var reader = new QueryReader(text);
        while (problem is null && reader.Read())
        {
            var name = reader.Name.ToString();
            if (!names.Contains(name))
                problem = $"The query parameter '{name}' is not known here; known are: {known}.";
            else if (!reader.TryDecodeValue(out var value, out var reason))
                problem = $"The value of the query parameter '{name}' {reason}.";
            else
                query = query.With(name, value, out problem);
        }
        return problem is null;
    }

    private ListQuery With(string name, string value, out string? problem)
    {
        problem = null;
        switch (name)
        {
            case "prefix" when Prefix is null:
                return this with { Prefix = value };
            case "after" when After is null:
                return this with { After = value };
            // How many are too many, the coordinator decides.
            case "limit" when Limit is null && int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var limit):
                return this with { Limit = limit };
            case "values" when WithValues is null && value is ("true" or "false" or "operations"):
                return this with { WithValues = value != "false", AsOperations = value == "operations" };
            case "limit" when Limit is null:
                problem = $"limit is '{value}'; it must be a whole number.";
                return this;
            case "values" when WithValues is null:
                problem = $"values is '{value}'; it must be true, false or operations.";
                return this;
            default:
                problem = $"The query parameter '{name}' is given more than once.";
                return this;
        }
    }
}
