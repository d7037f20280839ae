using System.Collections.Immutable;
using OrleansKv.Coordination;
using OrleansKv.Listing;

namespace OrleansKv.Client.Api.Listing;

/// <summary>A page of the list of buckets.</summary>
/// <param name="Buckets">Their names.</param>
/// <param name="Next">What <c>after</c> takes for the next page; null after the last one.</param>
internal sealed record BucketsDocument(ImmutableArray<string> Buckets, string? Next);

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
/// <param name="Key">The key.</param>
/// <param name="Reason">Why.</param>
internal readonly record struct UnreadKey(string Key, RequestError Reason);
