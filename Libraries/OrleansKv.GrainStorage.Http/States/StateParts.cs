// A state that does not fit one value. Its parts are written first, under a new id, and the state's own key then gets a manifest by
// compare-and-set. So the state is replaced at once. These invariants hold:
//
// 1. Parts never change, and all exist before their manifest is sent.
// 2. A set of parts is noted in the state's register of sets before its first part is written. So a writer that dies leaves none unknown.
// 3. A writer removes other sets only after its own write has succeeded, and only those that were noted before it sent that write. They
//    belong to states that it has replaced, or to writes whose condition can no longer hold.
// 4. A reader that misses a part reads the manifest again. The state is damaged only if that is still the same.
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging;
using OrleansKv.Client;

namespace OrleansKv.GrainStorage.States;

/// <summary>The parts of one write. Its text is the manifest, and a line in the register of sets.</summary>
internal readonly record struct PartSet(Guid Id, int Length)
{
    /// <summary>Small enough not to hold up other requests for long.</summary>
    public const int PartBytes = 256 << 10;

    public int Count => (Length + PartBytes - 1) / PartBytes;

    /// <summary>Null for any other text.</summary>
    public static PartSet? Parse(string text) => text.Split(' ') is ["parts", var id, var length] && Guid.TryParse(id, out var parsed)
        && int.TryParse(length, NumberStyles.None, CultureInfo.InvariantCulture, out var bytes) && bytes <= StateParts.MaxBytes
            ? new(parsed, bytes)
            : null;

    public string KeyOf(int part) => string.Create(CultureInfo.InvariantCulture, $"#part-{Id:N}-{part}");

    public Range RangeOf(int part) => (part * PartBytes)..Math.Min(Length, (part + 1) * PartBytes);

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"parts {Id:N} {Length}");
}

/// <summary>The parts of the large states in a linearizable bucket.</summary>
internal sealed class StateParts(IKvClient client, string bucket, ILogger logger)
{
    public const int MaxBytes = 64 << 20;

    private const int MaxWholeBytes = 1 << 20;

    private static readonly KvPutOptions Lasting = new() { Ttl = TimeSpan.Zero }, Passing = new() { Ttl = TimeSpan.FromSeconds(1) };

    private volatile bool _mayDelete = true;

    public static bool AreNeeded(ReadOnlyMemory<byte> state) => state.Length > MaxWholeBytes;

    /// <summary>Null if a part is missing.</summary>
    public async Task<byte[]?> ReadAsync(PartSet set, CancellationToken cancellationToken)
    {
        var (state, isWhole) = (new byte[set.Length], true);
        await ForEachAsync(set, cancellationToken, async (part, token) =>
        {
            var (value, place) = ((await client.GetAsync(bucket, set.KeyOf(part), null, token)).Value, state.AsMemory(set.RangeOf(part)));
            if (value?.Bytes.Length == place.Length) value.Bytes.CopyTo(place);
            else isWhole = false;
        });
        return isWhole ? state : null;
    }

    /// <summary>Stores a state's parts. Returns them, and the sets that were noted before.</summary>
    /// <exception cref="KvException">The state is too large, or the store failed. The grain's state is as it was.</exception>
    public async Task<(PartSet Own, List<PartSet> Earlier)> WriteAsync(
        string key, ReadOnlyMemory<byte> state, CancellationToken cancellationToken)
    {
        if (state.Length > MaxBytes)
            throw new KvException(KvCodes.ValueTooLarge, $"The grain state has {state.Length} bytes; {MaxBytes} is the limit.");
        var own = new PartSet(Guid.NewGuid(), state.Length);
        try
        {
            var earlier = await ChangeSetsAsync(key, sets => [.. sets, own], cancellationToken);
            await ForEachAsync(own, cancellationToken, async (part, token) =>
                await client.PutAsync(bucket, own.KeyOf(part), state[own.RangeOf(part)], Lasting, token));
            return (own, earlier);
        }
        catch (KvException failure)
        {
            // After an outage this would only double the wait. The next large write removes them then.
            if (!failure.IsTransient || failure.Code == KvCodes.StoreFull) await RemoveAsync(key, [own]);
            throw failure.Restate($"The grain state of {state.Length} bytes was not stored. {failure.Message}", isUndone: true);
        }
    }

    public async Task<List<PartSet>> FindSetsAsync(string key, CancellationToken cancellationToken) =>
        SetsOf(await client.GetAsync(bucket, RegisterOf(key), null, cancellationToken));

    /// <summary>A failure leaves them noted, for the next large write.</summary>
    public async Task RemoveAsync(string key, List<PartSet> unused)
    {
        try
        {
            // One by one, so that a removal that breaks off need not begin again.
            foreach (var set in unused)
            {
                await ForEachAsync(set, CancellationToken.None, (part, token) => DeleteAsync(set.KeyOf(part), token));
                await ChangeSetsAsync(key, sets => [.. sets.Where(other => other != set)], CancellationToken.None);
            }
        }
        catch (KvException failure)
        {
            StateBucket.PartsNotRemoved(logger, bucket, failure);
        }
    }

    private static string RegisterOf(string key) => $"#parts-{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(key)))}";

    private static List<PartSet> SetsOf(KvGetResult register) =>
        [.. Encoding.ASCII.GetString((register.Value?.Bytes ?? default).Span).Split('\n').Select(PartSet.Parse).OfType<PartSet>()];

    private static Task ForEachAsync(PartSet set, CancellationToken cancellationToken, Func<int, CancellationToken, ValueTask> run) =>
        Parallel.ForAsync(0, set.Count, new ParallelOptions { MaxDegreeOfParallelism = 4, CancellationToken = cancellationToken }, run);

    /// <summary>Returns the sets from before the change.</summary>
    private async Task<List<PartSet>> ChangeSetsAsync(string key, Func<List<PartSet>, List<PartSet>> change, CancellationToken token)
    {
        for (var conflicts = 0; ; conflicts++)
        {
            var read = await client.GetAsync(bucket, RegisterOf(key), null, token);
            var before = SetsOf(read);
            var after = change(before);
            var options = (after.Count > 0 ? Lasting : Passing) with { Condition = KvCondition.Unchanged(read.ETag) };
            try
            {
                await client.PutAsync(bucket, RegisterOf(key), Encoding.ASCII.GetBytes(string.Join('\n', after)), options, token);
                return before;
            }
            catch (KvException conflict) when (conflict.Code == KvCodes.PreconditionFailed)
            {
                await client.BackOffAsync(conflicts, token);
            }
        }
    }

    /// <summary>The storage needs only the rights to read and write. But a bucket at its quota takes deletes alone.</summary>
    private async ValueTask DeleteAsync(string part, CancellationToken token)
    {
        try
        {
            await (_mayDelete ? client.DeleteAsync(bucket, part, null, token) : client.PutAsync(bucket, part, default, Passing, token));
        }
        catch (KvException refusal) when (refusal.Code == KvCodes.Forbidden)
        {
            _mayDelete = false;
            await client.PutAsync(bucket, part, default, Passing, token);
        }
    }
}
