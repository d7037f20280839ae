using OrleansKv.AntiEntropy;
using OrleansKv.Configuration;
using OrleansKv.Primitives.Consensus;
using OrleansKv.Primitives.Transactions;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Services.Backup;
using OrleansKv.Services.Transfer;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Log;
using OrleansKv.Storage.Postgres;
using OrleansKv.Versioning;

namespace OrleansKv.Transactions;

/// <summary>Records with intents in a store.</summary>
public sealed class StoredIntentTests
{
    private static readonly TransactionId Parallel = new(3, 0, -1, 1) { LastTerm = 5 };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_index_finds_the_intents_after_a_restart(bool isRebuilt)
    {
        var directory = await FilledAsync();
        if (isRebuilt) directory.Index.Delete();

        await using var store = await LogStores.OpenAsync(directory);
        var keys = ((LogRangeStore)await store.RangeAsync()).Keys;
        Assert.Equal(2, keys.Intents);
        Assert.Equal(["added", "held"], await keys.ScanAsync(static scan => scan.WithIntents().Select(each => each.Key.Key).ToList()));
    }

    [Fact]
    public async Task A_copied_directory_yields_neither_intents_nor_tables()
    {
        await using var reader = await StoreCopyReader.OpenAsync(await FilledAsync());
        var records = Assert.Single(await reader.ReadAsync(BackupPart.Values, new Dictionary<ulong, uint>(), default).ToListAsync());

        Assert.True(LooseRecords.TryRead(records, out var sets));
        Assert.Equal(["held", "settled"], sets.Select(static each => each.Key.Key).Order());
        Assert.All(sets, static each => Assert.True(each.Set.Verify() && !each.Set.HasIntent()));
        Assert.Equal(-1, records.AsSpan().IndexOf("staged"u8));
    }

    [Theory]
    [InlineData(TableAction.Stage, true, "staged")]
    [InlineData(TableAction.Stage, false, "old")]
    [InlineData(TableAction.Commit, false, "staged")]
    [InlineData(TableAction.Renew, true, "old")]
    [InlineData(TableAction.Withdraw, true, "old")]
    internal async Task Copied_directories_together_decide_a_transaction_that_is_not_settled(TableAction last, bool hasAll, string expected)
    {
        var metadata = new BackupMetadata();
        await using var first = await OpenAsync("x", RecordOf("old", "staged", Parallel), TableOf(TableAction.Stage));
        await using var second =
            await OpenAsync("y", RecordOf("old", hasAll ? "staged" : null, Parallel), TableOf(TableAction.Stage, last));

        var records = Assert.Single(await first.ReadAsync(BackupPart.Values, new Dictionary<ulong, uint>(), default).ToListAsync());
        Assert.True(LooseRecords.TryRead(records, out var sets));
        Assert.Equal(SteppedTransaction.Put(expected).Content!.Checksum, Assert.Single(sets).Set.Siblings[0].Content.Checksum);
        Assert.False(sets[0].Set.HasIntent());

        async Task<StoreCopyReader> OpenAsync(string key, VersionSet record, VersionSet table)
        {
            var directory = new FakeDirectory();
            await using (var store = await LogStores.OpenAsync(directory))
            {
                var range = await store.RangeAsync();
                await range.WriteAsync(("b", key), record);
                await range.WriteAsync(TransactionTable.KeyOf(Parallel.N, Parallel.Table), table);
            }

            return await StoreCopyReader.OpenAsync(directory, metadata);
        }
    }

    [Theory]
    [InlineData(3_900, true)]
    [InlineData(4_096, false)]
    public void The_limit_of_a_record_counts_the_staged_value_and_not_the_old_one(int bytes, bool fits)
    {
        var set = RecordOf(new string('o', 3_900), new string('s', bytes));
        Action[] stores = [() => RecordCodec.Set(0, ("b", "k"), set, 4_096), () => _ = new PendingWrite(0, ("b", "k"), set, 4_096)];
        Assert.All(stores, write => Assert.Equal(fits ? null : typeof(ArgumentException), Record.Exception(write)?.GetType()));
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_record_with_two_of_the_largest_values_fits_the_log_and_a_message()
    {
        var value = new string('x', 64 << 20);
        var record = new KeyVersions(("b", "k"), RecordOf(value, value));
        await using var store = await LogStores.OpenAsync(new FakeDirectory());
        var range = await store.RangeAsync();
        await range.WriteAsync(record.Key, record.Set);

        var packed = PackedRecords.Pack([record with { Set = (await range.ReadAsync(record.Key))! }]);
        Assert.InRange(packed.Sum(static chunk => chunk.Value.Length), 2 * value.Length, MessageSize.Most);
        Assert.Equal(value.Length, StoredIntents.IntentOf(PackedRecords.Unpack(packed).Single().Set)!.Staged!.Content.Value.Length);
    }

    internal static VersionSet RecordOf(string? value, string? staged, TransactionId? owner = null)
    {
        var intent = staged is null ? null : new Intent(owner ?? new(3, 0, 1, 1), new(ContentOf(staged), 2, 2));
        var notes = new RegisterNotes { Revision = 1, Intent = intent };
        return RegisterRecords.SetOf(new(2, default, ContentOf(value), notes.Write()));

        static ValueContent ContentOf(string? text) => text is null ? RegisterRecords.Nothing : SteppedTransaction.Put(text).Content!;
    }

    /// <summary>A table with the entry of the <see cref="Parallel"/> transaction, on the keys "x" and "y".</summary>
    private static VersionSet TableOf(params TableAction[] actions)
    {
        var manifest = new Manifest(1, 2, 3, [("b", "x"), ("b", "y")]) { LastTerm = Parallel.LastTerm, Replicas = new() { ["b"] = 3 } };
        var table = new TransactionTable();
        foreach (var action in actions)
            table.Apply(new(action, Parallel.Number) { LastTerm = Parallel.LastTerm, Manifest = manifest.Write() }, 0, 0, term: 1);
        return RegisterRecords.SetOf(new(2, default, table.Write(), new RegisterNotes().Write()));
    }

    private static async Task<FakeDirectory> FilledAsync()
    {
        var directory = new FakeDirectory();
        await using var store = await LogStores.OpenAsync(directory);
        var range = await store.RangeAsync();
        await range.WriteAsync(("b", "added"), RecordOf(null, "staged"));
        await range.WriteAsync(("b", "held"), RecordOf("old", "staged"));
        await range.WriteAsync(("b", "settled"), RecordOf("old", "staged"));
        await range.WriteAsync(("b", "settled"), RecordOf("old", null));
        await range.WriteAsync(TransactionTable.KeyOf(5, 0), TableOf(TableAction.Stage));
        return directory;
    }
}
