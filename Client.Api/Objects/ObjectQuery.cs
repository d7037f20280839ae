using System.Globalization;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Listing;

namespace OrleansKv.Client.Api.Objects;

/// <summary>The query of an object request.</summary>
/// <param name="Quorum"><c>r</c> of a read, <c>w</c> of a write; null: the bucket's.</param>
/// <param name="Timeout">How long the request may take; null: the configured default.</param>
/// <param name="Sibling">Which sibling to answer with; null: all.</param>
/// <param name="Sloppy">Whether fallbacks count; null: unless the bucket is strong.</param>
/// <param name="Ttl">How long the value of a write lives; zero: for ever; null: as the bucket says.</param>
/// <param name="WithValue">Whether an operation is answered with the value that it led to.</param>
internal readonly record struct ObjectQuery(
    QuorumSize? Quorum, TimeSpan? Timeout, string? Sibling, bool? Sloppy, TimeSpan? Ttl, bool WithValue)
{
    /// <summary>For a value that lives for ever, whatever its bucket says.</summary>
    private const string NoTtl = "none";

    /// <summary>What a read may carry.</summary>
    public static readonly string[] OfRead = ["r", "timeout", "sloppy", "sibling", "field", "contains", "count", "limit", "after"];

    /// <summary>What a put may carry.</summary>
    public static readonly string[] OfPut = ["w", "timeout", "sloppy", "ttl"];

    /// <summary>What an operation may carry.</summary>
    public static readonly string[] OfUpdate = ["w", "timeout", "sloppy", "value", "ttl"];

    /// <summary>What a delete may carry.</summary>
    public static readonly string[] OfDelete = ["w", "timeout", "sloppy"];

    /// <summary>What to read of a set or a map; null: all of it.</summary>
    public DataPart? Part { get; private init; }

    private DataPart PartSoFar => Part ?? new DataPart([]);

    /// <summary>Reads a query.</summary>
    public static ObjectQuery Parse(string? text, string[] known)
    {
        var query = default(ObjectQuery);
        var reader = new QueryReader(text);
        while (reader.Read(known, repeatable: "field")) query = query.With(reader.Name, reader.DecodeValue());
        return query is { Part: not null, Sibling: not null }
            ? throw new BadInputException("sibling cannot be combined with field, contains, count, limit or after.")
            : query;
    }

    /// <summary>The time-out alone. Null if the query has none, or a malformed one.</summary>
    public static TimeSpan? TimeoutOf(string? text)
    {
        for (var reader = new QueryReader(text); reader.Read();)
            if (reader.Name is "timeout" && TryParseTimeout(reader.Value, out var timeout)) return timeout;
        return null;
    }

    /// <summary>Reads a request's query. Its time-out is what is left after the wait for admission.</summary>
    public static ObjectQuery Of(HttpContext context, string[] known)
    {
        var query = Parse(context.Request.QueryString.Value, known);
        return query with { Timeout = DoorQueue.LeftOf(context, query.Timeout) };
    }

    /// <summary>Null for a text that is no time to live.</summary>
    public static TimeSpan? TtlOf(string text) =>
        text == NoTtl ? TimeSpan.Zero : text == KeptTtl.Text ? KeptTtl.Value : TtlText.TryParse(text, out var ttl) ? ttl : null;

    /// <summary>With one more parameter, which must be one of a query of this kind.</summary>
    public ObjectQuery With(ReadOnlySpan<char> name, string value) => name switch
    {
        "r" or "w" when QuorumSize.TryParse(value, out var quorum) => this with { Quorum = quorum },
        "r" or "w" => throw new BadInputException($"{name} is '{value}'; it must be one, quorum, local-quorum, all or a whole number."),
        "timeout" when TryParseTimeout(value, out var timeout) => this with { Timeout = timeout },
        "timeout" => throw new BadInputException(
            $"timeout is '{value}'; it must be a whole number over 0 of milliseconds, or one with the unit ms or s, such as 250ms or 2s."),
        "sibling" when value.Length > 0 => this with { Sibling = value },
        "sibling" => throw new BadInputException("sibling is empty; it must be the id of a sibling."),
        "ttl" when TtlOf(value) is { } ttl => this with { Ttl = ttl },
        "ttl" => throw new BadInputException($"ttl is '{value}'; it must be {NoTtl}, or {TtlText.Rule}."),
        "field" => this with { Part = PartSoFar with { Fields = PartSoFar.Fields.Add(value) } },
        "contains" => this with { Part = PartSoFar with { Element = value } },
        "after" => this with { Part = PartSoFar with { After = value } },
        "limit" when int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var limit) =>
            this with { Part = PartSoFar with { Limit = limit } },
        "limit" => throw new BadInputException($"limit is '{value}'; it must be a whole number from 1 to {ListLimits.MaxPage}."),
        "count" when value == "true" => this with { Part = PartSoFar with { IsCount = true } },
        "count" when value == "false" => this,
        "sloppy" when value is "true" or "false" => this with { Sloppy = value == "true" },
        "value" when value is "true" or "false" => this with { WithValue = value == "true" },
        _ => throw new BadInputException($"{name} is '{value}'; it must be true or false."),
    };

    /// <summary>Reads a time-out of up to nine digits, with or without a unit. How long is too long, the coordinator decides.</summary>
    private static bool TryParseTimeout(ReadOnlySpan<char> text, out TimeSpan timeout)
    {
        timeout = default;
        var unit = TimeSpan.TicksPerMillisecond;
        if (text.EndsWith("ms", StringComparison.Ordinal))
        {
            text = text[..^2];
        }
        else if (text.EndsWith('s'))
        {
            text = text[..^1];
            unit = TimeSpan.TicksPerSecond;
        }
        if (text.Length > 9 || !int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) || number == 0)
            return false;
        timeout = TimeSpan.FromTicks(number * unit);
        return true;
    }
}
