using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.AspNetCore.OutputCaching;
using OrleansKv.Client;

namespace OrleansKv.Caching;

/// <summary>
/// The store of ASP.NET's output caching. Each tag has a generation, an entry of its own: a random text that changes when the tag is
/// evicted. Responses keep the generations of their tags, and are found as long as these are still the same. So an eviction is one write,
/// however many responses have the tag.
/// </summary>
internal sealed class KvOutputCacheStore(CacheEntries entries) : IOutputCacheBufferStore
{
    private const string TaggedType = "application/octet-stream; tagged=1";

    /// <summary>
    /// A response that lives less than a second has its <see cref="EntryLife.Padding"/> as the generation of an extra tag: this prefix, and
    /// ticks. No real generation looks like that.
    /// </summary>
    private const string Padded = "padding=";

    /// <summary>
    /// The longest that a response lives. Generations live longer, so that none is forgotten while there are responses of an older one.
    /// </summary>
    private static readonly TimeSpan MostLife = TimeSpan.FromDays(30);
    private static readonly TimeSpan GenerationLife = MostLife + TimeSpan.FromDays(1);

    public async ValueTask<byte[]?> GetAsync(string key, CancellationToken cancellationToken) =>
        (await FindAsync(key, cancellationToken))?.ToArray();

    public async ValueTask<bool> TryGetAsync(string key, PipeWriter destination, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(destination);
        if (await FindAsync(key, cancellationToken) is not { } response)
            return false;
        await destination.WriteAsync(response, cancellationToken);
        return true;
    }

    public async ValueTask SetAsync(string key, byte[] value, string[]? tags, TimeSpan validFor, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(value);
        await SetAsync(key, new ReadOnlySequence<byte>(value), tags.AsMemory(), validFor, cancellationToken);
    }

    public async ValueTask SetAsync(
        string key, ReadOnlySequence<byte> value, ReadOnlyMemory<string> tags, TimeSpan validFor, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(key);
        var names = tags.ToArray();
        var generations = await GenerationsAsync(names, cancellationToken);
        // Without them, nobody could tell whether it was evicted.
        if (generations.Contains(null))
            return;
        var life = new EntryLife(null, TimeSpan.FromTicks(Math.Clamp(validFor.Ticks, 0, MostLife.Ticks)));
        if (life.Padding > TimeSpan.Zero)
            (names, generations) = ([.. names, ""], [.. generations, $"{Padded}{life.Padding.Ticks}"]);
        var put = new KvPutOptions { ContentType = names.Length > 0 ? TaggedType : null, Ttl = life.Total + life.Padding };
        var bytes = names.Length > 0 ? WithTags(value, names, generations!) : value.IsSingleSegment ? value.First : value.ToArray();
        try
        {
            await entries.WriteAsync(NameOf(key), bytes, put, cancellationToken);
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

    private async Task<ReadOnlyMemory<byte>?> FindAsync(string key, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(key);
        if (await entries.ReadAsync(NameOf(key), cancellationToken) is not { IsFound: true } read)
            return null;
        var value = CacheEntries.Latest(read);
        if (value.ContentType != TaggedType)
            return value.Bytes;

        var bytes = MemoryMarshal.TryGetArray(value.Bytes, out var array) ? array : value.Bytes.ToArray();
        using var reader = new BinaryReader(new MemoryStream(bytes.Array!, bytes.Offset, bytes.Count, writable: false), Encoding.UTF8);
        var kept = new (string Tag, string Generation)[reader.Read7BitEncodedInt()];
        for (var i = 0; i < kept.Length; i++)
            kept[i] = (reader.ReadString(), reader.ReadString());
        if (kept is [.., (_, var last)] && last.StartsWith(Padded, StringComparison.Ordinal))
        {
            if (value.ExpiresAt - read.ReadAt <= TimeSpan.FromTicks(long.Parse(last[Padded.Length..], CultureInfo.InvariantCulture)))
                return null;
            kept = kept[..^1];
        }
        var generations = await GenerationsAsync([.. kept.Select(static each => each.Tag)], cancellationToken);
        if (!kept.Select(static each => each.Generation).SequenceEqual(generations))
            return null;
        return value.Bytes[(int)reader.BaseStream.Position..];
    }

    /// <summary>The present generation of each tag: empty for one that was never evicted, null where the cluster did not answer.</summary>
    private Task<string?[]> GenerationsAsync(string[] tags, CancellationToken cancellationToken) =>
        Task.WhenAll(tags.Select(tag => GenerationAsync(tag, cancellationToken)));

    private async Task<string?> GenerationAsync(string tag, CancellationToken cancellationToken)
    {
        if (await entries.ReadAsync(TagNameOf(tag), cancellationToken) is not { } read)
            return null;
        return read.IsFound ? Convert.ToHexString(CacheEntries.Latest(read).Bytes.Span) : "";
    }

    private static byte[] WithTags(ReadOnlySequence<byte> value, string[] tags, string[] generations)
    {
        using var whole = new MemoryStream();
        using var writer = new BinaryWriter(whole, Encoding.UTF8);
        writer.Write7BitEncodedInt(tags.Length);
        foreach (var (tag, generation) in tags.Zip(generations))
        {
            writer.Write(tag);
            writer.Write(generation);
        }
        foreach (var segment in value)
            writer.Write(segment.Span);
        return whole.ToArray();
    }

    private static string NameOf(string key) => "response:" + key;

    private static string TagNameOf(string tag) => "tag:" + tag;
}
