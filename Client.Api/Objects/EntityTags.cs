using System.Collections.Immutable;
using Microsoft.Extensions.Primitives;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Api.Objects;

/// <summary>The conditional headers (RFC 9110, section 13).</summary>
internal static class EntityTags
{
    /// <summary>Ends the tag of a <c>multipart/mixed</c> answer; no other tag has a full stop.</summary>
    private const string Multipart = ".m";

    /// <summary>An entity tag as the header carries it.</summary>
    public static string Quote(string etag) => string.Concat("\"", etag, "\"");

    /// <summary>The tag of siblings as <c>multipart/mixed</c>: other bytes than as JSON, so another strong tag.</summary>
    public static string? OfMultipart(string? etag) => etag + Multipart;

    /// <summary>Whether <c>If-Match</c> of a read allows an answer with this tag; without the header any.</summary>
    public static bool Matches(StringValues ifMatch, string etag) =>
        ifMatch.Count == 0 || (StrongTags(ifMatch) is { } tags && (tags is ["*"] || tags.Contains(WithoutForm(etag).ToString())));

    /// <summary>
    /// Whether <c>If-None-Match</c> of a read names the present tag. The comparison is weak, as section 13.1.2 asks; text
    /// that is no list of entity tags names nothing.
    /// </summary>
    public static bool Names(StringValues ifNoneMatch, string etag)
    {
        foreach (var line in ifNoneMatch)
        {
            if (line is null)
                continue;
            if (line.AsSpan().Trim() is "*")
                return true;
            var list = new EntityTagReader(line);
            while (list.Read())
            {
                if (list.Tag.SequenceEqual(etag))
                    return true;
            }
        }
        return false;
    }

    /// <summary>Reads the condition of a write; null if it has none.</summary>
    public static Precondition? ReadCondition(IHeaderDictionary headers, bool isDelete)
    {
        var (ifNoneMatch, ifMatch) = (headers.IfNoneMatch, headers.IfMatch);
        if (ifNoneMatch.Count == 0 && ifMatch.Count == 0)
            return null;
        if (ifNoneMatch.Count > 0 && !IsStar(ifNoneMatch))
            throw new BadInputException("If-None-Match of a write can only be *.");
        var tags = StrongTags(ifMatch)
            ?? throw new BadInputException("If-Match must be * or a list of quoted entity tags, such as \"abc\", \"def\".");
        if (isDelete && ifNoneMatch.Count > 0)
            throw new BadInputException("If-None-Match has no meaning for a delete; use If-Match.");
        // The strong comparison of section 13.1.1 never matches a weak tag.
        return ifMatch.Count == 0 || !tags.IsEmpty ? new Precondition(ifNoneMatch.Count > 0, tags) : throw new BadInputException(
            "If-Match lists only entity tags that no version can have, such as weak ones.", ProblemKind.PreconditionFailed);
    }

    private static bool IsStar(StringValues header) => header is [var only] && only.AsSpan().Trim() is "*";

    /// <summary>The tags of <c>If-Match</c> that can match; null if it is malformed.</summary>
    private static ImmutableArray<string>? StrongTags(StringValues ifMatch)
    {
        if (IsStar(ifMatch))
            return ["*"];
        var strong = ImmutableArray.CreateBuilder<string>();
        var any = false;
        foreach (var line in ifMatch)
        {
            var list = new EntityTagReader(line);
            while (list.Read())
            {
                any = true;
                // A quoted star is an entity tag like any other, which no version has; unquoted it would mean "any".
                if (!list.IsWeak && list.Tag is not "*")
                    strong.Add(WithoutForm(list.Tag).ToString());
            }
            if (list.IsMalformed || !any)
                return null;
        }
        return strong.ToImmutable();
    }

    /// <summary>What a write depends on is the versions, in whichever form they were read.</summary>
    private static ReadOnlySpan<char> WithoutForm(ReadOnlySpan<char> tag) => tag.EndsWith(Multipart) ? tag[..^Multipart.Length] : tag;
}
