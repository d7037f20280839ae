using System.Text;
using Microsoft.AspNetCore.OutputCaching;
using OrleansKv.Client;

namespace OrleansKv.Caching;

/// <summary>
/// The store of ASP.NET's output caching. Each tag has a generation, an entry of its own: a random text that changes when the tag is
/// evicted. Responses keep the generations of their tags, and are found as long as these are still the same. So an eviction is one write,
/// however many responses have the tag.
/// </summary>
internal sealed class KvOutputCacheStore(CacheEntries entries) : IOutputCacheStore
{
    private const string TaggedType = "application/octet-stream; tagged=1";

    /// <summary>
    /// The longest that a response lives. Generations live longer, so that none is forgotten while there are responses of an older one.
    /// </summary>
    private static readonly TimeSpan MostLife = TimeSpan.FromDays(30);
    private static readonly TimeSpan GenerationLife = MostLife + TimeSpan.FromDays(1);

    public async ValueTask<byte[]?> GetAsync(string key, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(key);
        if (await entries.ReadAsync(NameOf(key), cancellationToken) is not { IsFound: true } read)
            return null;
        var value = read.Siblings[^1];
        var bytes = value.Bytes.ToArray();
        if (value.ContentType != TaggedType)
            return bytes;

        using var reader = new BinaryReader(new MemoryStream(bytes), Encoding.UTF8);
        var kept = new (string Tag, string Generation)[reader.Read7BitEncodedInt()];
        for (var i = 0; i < kept.Length; i++)
            kept[i] = (reader.ReadString(), reader.ReadString());
        var generations = await GenerationsAsync([.. kept.Select(static each => each.Tag)], cancellationToken);
        return kept.Select(static each => each.Generation).SequenceEqual(generations) ? bytes[(int)reader.BaseStream.Position..] : null;
    }

    public async ValueTask SetAsync(string key, byte[] value, string[]? tags, TimeSpan validFor, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(value);
        var put = new EntryLife(null, EntryLife.InBounds(validFor < MostLife ? validFor : MostLife)).ToPut();
        if (tags is { Length: > 0 })
        {
            var generations = await GenerationsAsync(tags, cancellationToken);
            // Without them, nobody could tell whether it was evicted.
            if (generations.Contains(null))
                return;
            value = WithTags(value, tags, generations!);
            put = put with { ContentType = TaggedType };
        }
        try
        {
            await entries.WriteAsync(NameOf(key), value, put, cancellationToken);
        }
        catch (KvException exception) when (exception.Code == KvCodes.ValueTooLarge)
        {
            // The response has its reader already; the next one is made anew.
        }
    }

    public async ValueTask EvictByTagAsync(string tag, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(tag);
        var put = new KvPutOptions { Ttl = GenerationLife };
        // Who evicts must know when the old responses are still there.
        await entries.WriteAsync(TagNameOf(tag), Guid.NewGuid().ToByteArray(), put, cancellationToken, mustSucceed: true);
    }

    /// <summary>The present generation of each tag: empty for one that was never evicted, null where the cluster did not answer.</summary>
    private Task<string?[]> GenerationsAsync(string[] tags, CancellationToken cancellationToken) =>
        Task.WhenAll(tags.Select(tag => GenerationAsync(tag, cancellationToken)));

    private async Task<string?> GenerationAsync(string tag, CancellationToken cancellationToken)
    {
        if (await entries.ReadAsync(TagNameOf(tag), cancellationToken) is not { } read)
            return null;
        return read.IsFound ? Convert.ToHexString(read.Siblings[^1].Bytes.Span) : "";
    }

    private static byte[] WithTags(byte[] value, string[] tags, string[] generations)
    {
        using var whole = new MemoryStream();
        using var writer = new BinaryWriter(whole, Encoding.UTF8);
        writer.Write7BitEncodedInt(tags.Length);
        foreach (var (tag, generation) in tags.Zip(generations))
        {
            writer.Write(tag);
            writer.Write(generation);
        }
        writer.Write(value);
        return whole.ToArray();
    }

    private static string NameOf(string key) => "response:" + key;

    private static string TagNameOf(string tag) => "tag:" + tag;
}
