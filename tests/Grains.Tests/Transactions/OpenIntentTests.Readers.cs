using System.Text;
using OrleansKv.AntiEntropy;
using OrleansKv.Backup;
using OrleansKv.Consensus;
using OrleansKv.Listing;
using OrleansKv.Primitives.Consensus;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Services.Changes;
using OrleansKv.Services.Replication;
using OrleansKv.Storage.Log;
using OrleansKv.Usage;
using OrleansKv.Versioning;
using static OrleansKv.Transactions.SteppedTransaction;

namespace OrleansKv.Transactions;

/// <summary>Those who read stored records, and not through a proposer.</summary>
public sealed partial class OpenIntentTests
{
    [Fact]
    public async Task Listings_scans_counts_and_links_show_a_transaction_only_after_its_commit()
    {
        using var open = await PrepareAsync(_kv, (Old, Put("new")), (Added, Put("new")), (Missing, SteppedTransaction.Lock));
        await AssertShownAsync("k/old=old");
        Assert.DoesNotContain(
            (await _kv.Grains.GetGrain<IListingGrain>(0).ListBucketsAsync(null, null, default)).Names, static name => name[0] == '$');
        await open.EndAsync();
        await AssertShownAsync("k/added=new", "k/old=new");

        async Task AssertShownAsync(params string[] pairs)
        {
            foreach (var key in new[] { Old, Added, Missing }) await _kv.UntilSameAsync(key);
            Assert.Equal(pairs, await ExportAsync());
            var scanned = (await StepsAsync(cursor => Keyspace.ScanAsync(_bucket, cursor, 10))).SelectMany(static step => step.Names);
            Assert.Equal(pairs.Select(static pair => pair.Split('=')[0]), scanned.Order());
            Assert.Equal(pairs.Length, (await StepsAsync(cursor => Keyspace.CountAsync(_bucket, cursor))).Sum(static step => step.Count));
            Assert.Equal(pairs.Length, (await _kv.Cluster.GetUsageAsync(_bucket)).Buckets[0].Keys);
            var sent = await Task.Run(
                () => _kv.Service<BucketDigests>().ReadAsync(_bucket, [Added.Key, Old.Key], FeedDetail.Records).ToListAsync().AsTask());
            Assert.Equal(pairs, PairsOf(sent.SelectMany(static some => some)));
        }
    }

    [Fact]
    public async Task A_backup_has_no_intent_and_its_restore_waits_for_the_verdict()
    {
        using var open = await PrepareAsync(_kv, (Old, Put("staged")), (Added, Put("staged")));
        var records = await BackUpAsync();
        Assert.Equal(["k/old=old"], PairsOf(records));
        Assert.Equal(-1, BytesOf(records).AsSpan().IndexOf("staged"u8));

        await open.CommitAsync();
        await RestoreAsync([.. records, new(Missing, StoredIntentTests.RecordOf("restored", "staged"))]);

        foreach (var key in new[] { Old, Added, Missing }) Assert.False(await _kv.IsLockedAsync(key));
        Assert.Equal(["k/added=staged", "k/old=staged", "missing=restored"], await ExportAsync());
        await open.DecideAsync(TableAction.Forget);
    }

    [Fact]
    public async Task A_backup_under_load_has_every_transaction_that_was_acknowledged_before_it()
    {
        var plan = new TransactionPlan(
            [.. new[] { Added, Missing }.Select(static key => new KeySteps(key, [new(RegisterAction.Increment) { Amount = 1 }]))]);
        var acknowledged = 0;
        await Task.WhenAll(IntentCluster.Nodes.Select(async node =>
        {
            for (var i = 0; i < 4; i++)
            {
                Assert.Null((await _kv.ServiceOf<ITransactionRunner>(node).RunAsync(plan, default)).Error);
                var before = Interlocked.Increment(ref acknowledged);
                var sets = (await BackUpAsync()).ToDictionary(static each => each.Key, static each => each.Set);
                Assert.All(plan.Keys, each => Assert.True(Register.NumberOf(sets[each.Key].Siblings[0].Content) >= before));
            }
        }));
    }

    private static string PairOf(string key, ValueContent content) => $"{key}={Encoding.UTF8.GetString(content.Value.AsSpan())}";

    private static IEnumerable<string> PairsOf(IEnumerable<KeyVersions> records) => records
        .SelectMany(static each => each.Set.Live(DateTimeOffset.UtcNow), static (each, live) => PairOf(each.Key.Key, live.Content)).Order();

    private static byte[] BytesOf(List<KeyVersions> records)
    {
        using var bytes = new MemoryStream();
        LooseRecords.Write(records, bytes);
        return bytes.ToArray();
    }

    private async Task RestoreAsync(List<KeyVersions> records) =>
        Assert.Null(await _kv.Grains.GetGrain<IRestoreGrain>(0).RestoreAsync(new([.. BytesOf(records)])));

    private async Task<List<KeyVersions>> BackUpAsync()
    {
        var records = await new GrainBackup(_kv.Grains.GetGrain<IBackupGrain>(0)).TakeAsync();
        Assert.DoesNotContain(records, static each => each.Set.HasIntent() || RegisterRecords.IsInternal(each.Key.Bucket));
        return records.FindAll(each => each.Key.Bucket == _bucket);
    }

    private async Task<List<string>> ExportAsync()
    {
        var (pairs, next) = (new List<string>(), (string?)null);
        do
        {
            (var error, var keys, next) = await _kv.Grains.GetGrain<IListingGrain>(0).ListValuesAsync(new(_bucket, After: next), default);
            Assert.Null(error);
            pairs.AddRange(keys.Select(static key => PairOf(key.Key, key.Versions.Single())));
        }
        while (next is not null);
        return [.. pairs.Order()];
    }
}
