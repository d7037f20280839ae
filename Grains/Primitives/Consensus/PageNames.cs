using System.Globalization;
using System.Runtime.InteropServices;
using OrleansKv.Redis.Commands.Pages;

namespace OrleansKv.Primitives.Consensus;

/// <summary>The pages of a large Redis collection as keys of its bucket, and its head as a value.</summary>
internal static class PageNames
{
    /// <summary>Stands behind the keys of all pages, and before all later ones.</summary>
    public static readonly string End = PartitionNames.PageMark[..^1] + '\u0001';

    /// <summary>What the keys of a collection's pages begin with. The length keeps them apart from those of a longer key.</summary>
    public static string PrefixOf(string owner) =>
        string.Create(CultureInfo.InvariantCulture, $"{PartitionNames.PageMark}{owner.Length:x3}{owner}");

    public static ObjectKey KeyOf(ObjectKey owner, PageId id) => owner with { Key = $"{PrefixOf(owner.Key)}{id}" };

    public static ObjectKey OwnerOf(ObjectKey page) => page with { Key = PartitionNames.OwnerOf(page.Key).ToString() };

    /// <summary>Null for a key that is no page's.</summary>
    public static PageId? IdOf(string key) => PartitionNames.IsPage(key) ? PageId.Parse(key.AsSpan(^PartitionNames.PageIdLength)) : null;

    /// <summary>The bytes of a page; null for a tombstone, or content that is not what its key names.</summary>
    public static byte[]? BytesOf(ObjectKey page, ValueContent? content) =>
        content is { IsTombstone: false } && IdOf(page.Key) == PageId.Of(content.Value.AsSpan())
            ? ImmutableCollectionsMarshal.AsArray(content.Value)
            : null;

    /// <summary>Whether a record from outside is a page of a key that clients can use.</summary>
    public static bool IsSound(ObjectKey page, ValueContent content) =>
        BytesOf(page, content) is not null && OwnerOf(page) is var owner && RequestRules.Check(owner) is null
        && KeyOf(owner, IdOf(page.Key)!.Value) == page;

    public static ValueContent ContentOf(byte[] page) => ValueChecksum.Create(ImmutableCollectionsMarshal.AsImmutableArray(page), null);

    public static bool IsHead(ValueContent? content) => content is not null && PagedHead.Is(content.Value.AsSpan(), content.ContentType);

    /// <summary>Null for any other value, and for a head that cannot be read.</summary>
    public static PagedHead? HeadOf(ValueContent? content) =>
        IsHead(content) ? PagedHead.Find(ImmutableCollectionsMarshal.AsArray(content!.Value)!, content.ContentType) : null;

    /// <summary>For a record of a link or a backup, which has one version.</summary>
    public static PagedHead? HeadIn(VersionSet set) => set.Siblings is [var only] ? HeadOf(only.Content) : null;
}
