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
    public static readonly string[] OfBuckets = ["after", "limit"];

    /// <summary>What a page of a bucket's keys may be asked with.</summary>
    public static readonly string[] OfKeys = ["prefix", "after", "limit", "values"];

    /// <summary>What a stream of all keys may be asked with.</summary>
    public static readonly string[] OfStream = ["prefix", "values"];

    /// <summary>Reads a query.</summary>
    public static ListQuery Parse(string? text, string[] known)
    {
        var query = default(ListQuery);
        var reader = new QueryReader(text);
        while (reader.Read(known)) query = query.With(reader.Name, reader.DecodeValue());
        return query;
    }

    private ListQuery With(ReadOnlySpan<char> name, string value) => name switch
    {
        "prefix" => this with { Prefix = value },
        "after" => this with { After = value },
        // How many are too many, the coordinator decides.
        "limit" when int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var limit) => this with { Limit = limit },
        "limit" => throw new BadInputException($"limit is '{value}'; it must be a whole number."),
        _ when value is "true" or "false" => this with { WithValues = value == "true" },
        _ when value is "operations" => this with { WithValues = true, AsOperations = true },
        _ => throw new BadInputException($"values is '{value}'; it must be true, false or operations."),
    };
}
