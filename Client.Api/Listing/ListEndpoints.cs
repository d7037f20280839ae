using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Serialization;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Coordination;
using OrleansKv.Listing;
using OrleansKv.Membership;
using OrleansKv.Usage;

namespace OrleansKv.Client.Api.Listing;

/// <summary>Lists buckets and keys: a page at a time, or all keys as a stream.</summary>
internal sealed class ListEndpoints(ICoordinators coordinators, KeyStream stream, KeyWait waits, ProblemWriter problems)
{
    public async Task GetBucketsAsync(HttpContext context)
    {
        var query = ListQuery.Parse(context.Request.QueryString.Value, ListQuery.OfBuckets);
        var page = await coordinators.AskAsync((IListingGrain lists, CancellationToken token) =>
            lists.ListBucketsAsync(query.After, query.Limit, token), context.RequestAborted);
        var usage = page.Error is not null || !query.WithUsage ? null : await coordinators.AskAsync(
            (IClusterGrain cluster, CancellationToken _) => cluster.GetUsageAsync(page.Names), context.RequestAborted);
        if ((page.Error ?? usage?.Error) is { } error)
            await problems.WriteAsync(context, error);
        else
            await JsonText.WriteAsync(context, new BucketsDocument(page.Names, page.Next, usage?.Buckets), ApiJson.Default.BucketsDocument);
    }

    public async Task GetKeysAsync(HttpContext context)
    {
        var isStream = Negotiation.Prefers(context.Request.Headers.Accept, KeyStream.MediaType);
        var bucket = RawPath.Of(context).GetBucket();
        var query = ListQuery.Parse(context.Request.QueryString.Value, isStream ? ListQuery.OfStream : ListQuery.OfKeys);
        if (isStream && query.IsValuePage) throw new BadInputException("values=page is for pages. A stream takes values=true.");
        if (!isStream && query is { WithValues: true, IsValuePage: false })
            throw new BadInputException($"values=true needs 'Accept: {KeyStream.MediaType}'. For a page with values, use values=page.");
        if (query.Wait is { } wait && !await waits.WaitAsync(context, query.RequestFor(bucket), wait)) return;
        if (query.IsValuePage)
        {
            await stream.WritePageAsync(context, bucket, query);
            return;
        }
        if (isStream)
        {
            await stream.WriteAsync(context, bucket, query);
            return;
        }

        var request = query.RequestFor(bucket);
        var page = await coordinators.AskAsync((IListingGrain lists, CancellationToken token) => lists.ListKeysAsync(request, token),
            context.RequestAborted);
        context.Response.Headers.Vary = "Accept";
        DoorQueue.TicketOf(context)?.Charge(rows: page.Error is null ? page.Names.Length : 0);
        if (page.Error is not null)
            await problems.WriteAsync(context, page.Error);
        else
            await JsonText.WriteAsync(context, new KeysDocument(page.Names, page.Next), ApiJson.Default.KeysDocument);
    }
}

/// <summary>What to list.</summary>
/// <param name="Prefix">What the keys begin with; null: anything.</param>
/// <param name="After">The token of the page before; null: the first page.</param>
/// <param name="Limit">The most names of a page; null: the default.</param>
/// <param name="WithValues">Whether the values are wanted as well; null: it does not say.</param>
/// <param name="AsOperations">Whether each value is wanted as the operation that makes it.</param>
internal readonly record struct ListQuery(string? Prefix, string? After, int? Limit, bool? WithValues, bool AsOperations)
{
    /// <summary>What a page of the list of buckets may be asked with.</summary>
    public static readonly string[] OfBuckets = ["after", "limit", "usage"];

    /// <summary>What a page of a bucket's keys may be asked with.</summary>
    public static readonly string[] OfKeys = ["prefix", "after", "limit", "values", "from", "to", "reverse", "wait"];

    /// <summary>What a stream of all keys may be asked with.</summary>
    public static readonly string[] OfStream = ["prefix", "values", "from", "to", "reverse"];

    /// <summary>Whether one page with values is wanted.</summary>
    public bool IsValuePage { get; private init; }

    /// <summary>Whether the keys and bytes of each bucket are wanted.</summary>
    public bool WithUsage { get; private init; }

    /// <summary>How long an empty page of a partition waits for a key; null if it does not say.</summary>
    public TimeSpan? Wait { get; private init; }

    private string? From { get; init; }

    private string? To { get; init; }

    private bool Reverse { get; init; }

    public KeyListRequest RequestFor(string bucket) => new(bucket, Prefix, After, Limit) { From = From, To = To, Reverse = Reverse };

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
        "from" => this with { From = value },
        "to" => this with { To = value },
        "reverse" when value is "true" or "false" => this with { Reverse = value == "true" },
        "reverse" => throw new BadInputException($"reverse is '{value}'; it must be true or false."),
        "wait" => this with { Wait = KeyWait.Read(value) },
        // How many are too many, the coordinator decides.
        "limit" when int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var limit) => this with { Limit = limit },
        "limit" => throw new BadInputException($"limit is '{value}'; it must be a whole number."),
        "usage" when value is "true" or "false" => this with { WithUsage = value == "true" },
        "usage" => throw new BadInputException($"usage is '{value}'; it must be true or false."),
        _ when value is "true" or "false" => this with { WithValues = value == "true" },
        _ when value is "page" => this with { WithValues = true, IsValuePage = true },
        _ when value is "operations" => this with { WithValues = true, AsOperations = true },
        _ => throw new BadInputException($"values is '{value}'; it must be page, true, false or operations."),
    };
}

/// <summary>A page of the list of buckets.</summary>
/// <param name="Buckets">Their names.</param>
/// <param name="Next">What <c>after</c> takes for the next page; null after the last one.</param>
/// <param name="Usage">What they hold, if that was asked for.</param>
internal sealed record BucketsDocument(
    ImmutableArray<string> Buckets, string? Next,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] ImmutableArray<BucketUsage>? Usage);

/// <summary>A page of a bucket's keys.</summary>
/// <param name="Keys">The keys.</param>
/// <param name="Next">What <c>after</c> takes for the next page; null after the last one.</param>
internal sealed record KeysDocument(ImmutableArray<string> Keys, string? Next);

/// <summary>Some keys of a stream.</summary>
/// <param name="Error">Why there are none; null when there are.</param>
/// <param name="Keys">The keys, with what is wanted of their values.</param>
/// <param name="Unread">Keys whose values nobody can read.</param>
/// <param name="Next">The token of the next page; null after the last one.</param>
internal sealed record StreamPage(
    RequestError? Error, ImmutableArray<ListedKey> Keys, ImmutableArray<UnreadKey> Unread, string? Next)
{
    /// <summary>A page that could not be made.</summary>
    public static StreamPage Failed(RequestError error) => new(error, [], [], null);
}

/// <summary>A key whose value nobody can read: it is too large, or damaged.</summary>
internal readonly record struct UnreadKey(string Key, RequestError Reason);
