using System.Text;
using OrleansKv.Primitives.Crdts;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Services.Listing;
using OrleansKv.Storage;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Log;
using OrleansKv.Versioning;
using Xunit.Abstractions;

namespace OrleansKv;

/// <summary>Signatures and checksums stop most damage. So the parsers behind them get damaged input directly too.</summary>
public sealed class ParserMutationTests(ITestOutputHelper output)
{
    private static readonly ObjectKey Key = new("bucket", "k€y");
    private static readonly HybridTimestamp Now = new(1L << 50);
    private static readonly VersionSet Siblings =
        VersionSets.Sync(LogStores.SetOf("a", 300), LogStores.Next(VersionSet.Empty, new Dot(new Actor("n2", 9), 4), "b"));

    [Fact]
    public Task A_damaged_context_is_refused_or_usable()
    {
        var tokens = new ContextTokens(new VersioningOptions(), "cluster");
        var sample = Siblings.Context.With(new Dot(new Actor("n3", 1), 70_000), Now);
        var payload = new byte[ContextPayload.MaxLengthOf(sample)];
        return RunAsync([payload[..ContextPayload.Write(sample, payload)], Encoding.UTF8.GetBytes(tokens.Encode(Key, sample))], bytes =>
            (tokens.TryDecode(Key, Encoding.UTF8.GetString(bytes), out var context, out _) || ContextPayload.TryRead(bytes, out context))
            && tokens.Encode(Key, context.Union(sample)).Length <= ContextTokens.MaxLength);
    }

    [Fact]
    public Task A_damaged_list_token_is_refused() => RunAsync(
        [.. new ListToken[] { new(0, null), new(127, Key.Key) }.Select(static token => Encoding.UTF8.GetBytes(token.Write("b", "k")))],
        static bytes => ListToken.Read(Encoding.UTF8.GetString(bytes), "b", "k", 128) is not null);

    [Fact]
    public Task A_damaged_log_record_is_refused_or_usable() => RunAsync(
        [.. LogStores.Ending.Append(Siblings).Select(static set => LogStores.Bytes(set).ToArray())],
        static bytes =>
        {
            RecordCodec.TryReadKey(bytes, out _, out _);
            RecordCodec.NumbersOf(bytes);
            var mayEnd = VersionSetCodec.MayEnd(bytes);
            if (!VersionSetCodec.TryRead(bytes, out var set)) return false;
            Assert.Equal(set.MayEnd(), mayEnd);
            return !LogStores.Bytes(VersionSets.Sync(set, Siblings)).IsEmpty;
        });

    [Fact]
    public async Task A_damaged_log_never_yields_a_wrong_value()
    {
        const string segment = "0000000001.log";
        var directory = new FakeDirectory();
        await using (var store = await LogStores.OpenAsync(directory))
            for (var key = 0; key < 30; key++) await (await store.RangeAsync()).PutAsync(LogStores.Key(key), $"value {key}");
        output.WriteLine(await Mutations.RunAsync([directory[segment]], bytes => IsWholeAsync(bytes).GetAwaiter().GetResult(), runs: 300));

        async Task<bool> IsWholeAsync(byte[] bytes)
        {
            var copy = directory.Copy();
            copy[segment] = bytes;
            try
            {
                await using var store = await LogStores.OpenAsync(copy);
                for (var key = 0; key < 30; key++)
                    if (await (await store.RangeAsync()).ValueAsync(LogStores.Key(key)) is { } value) Assert.Equal($"value {key}", value);
                return store.Recovery.Keys == 30;
            }
            catch (IOException refusal) when (refusal.GetType().Namespace == typeof(RecordDamagedException).Namespace)
            {
                return false;
            }
        }
    }

    [Fact]
    public Task A_damaged_cell_is_refused_or_takes_operations()
    {
        (ObjectKey Key, CellOperation Operation)[] cells =
        [
            (new("$data:b", "k\0c"), new(CellOperationKind.Increment, 5, -3, [])),
            (new("$data:b", "k\0r"), new(CellOperationKind.Put, 6, 0, [.. "12"u8])),
        ];
        return RunAsync([.. cells.Select(cell => Apply(cell.Key, cell.Operation, VersionSet.Empty)!.Value.ToArray())], bytes =>
        {
            var set = LogStores.SetOf(ValueChecksum.Create([.. bytes], null));
            return cells.Count(cell => Cells.Check(cell.Key, set) is null && Apply(cell.Key, cell.Operation, set) is not null) > 0;
        });

        static ValueContent? Apply(ObjectKey key, CellOperation operation, VersionSet set) =>
            Cells.Apply(key, set, null, operation, Siblings.Siblings[0].Dot, Now, TimeSpan.FromMinutes(5)).Content;
    }

    private async Task RunAsync(byte[][] samples, Func<byte[], bool> accepts) =>
        output.WriteLine(await Mutations.RunAsync(samples, accepts));
}
