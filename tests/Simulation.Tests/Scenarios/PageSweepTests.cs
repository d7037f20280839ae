using System.Text;
using OrleansKv.AntiEntropy;
using OrleansKv.Backup;
using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.Primitives.Consensus;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Redis;
using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Commands.Pages;
using OrleansKv.Replicas;
using OrleansKv.Simulation.Transactions;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Log;
using OrleansKv.Transactions;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>When the unused pages of a large list go, and when they must stay.</summary>
public sealed class PageSweepTests
{
    private const int Count = 5_000;

    private static readonly ObjectKey Key = new("b", "k0");
    private static readonly byte[][] Push = Words($"RPUSH k {string.Join(' ', Enumerable.Range(1_000_000, Count))}");

    [Fact]
    public Task A_delete_frees_the_pages_at_once() => RunAsync(kv =>
    {
        Send(kv, Push);
        Assert.NotEqual(0, CountPages(kv));
        Send(kv, Words("DEL k"));
        kv.Pass(2);
        Assert.Equal(0, CountPages(kv));
    });

    [Fact]
    public Task After_a_delete_in_a_transaction_the_pages_stay_for_its_readers_and_then_go() => RunAsync(kv =>
    {
        Send(kv, Push);
        kv.Pass(10);
        var pages = CountPages(kv);
        var request = new TransactionRequest(
            [new(TransactionAction.Delete, Key), new(TransactionAction.Put, Key with { Key = "other" }) { Value = [1] }]);
        Assert.Null(kv.At(0, node => node.Service<IGrainFactory>().GetGrain<ITransactionGrain>(0).TransactAsync(request, default)).Error);
        kv.Pass(3);
        Assert.Equal((true, pages), (pages > 0, CountPages(kv)));
        kv.Pass(60);
        Assert.Equal(0, CountPages(kv));
    });

    [Fact]
    public Task Restored_pages_wait_for_their_head_although_the_node_that_took_them_has_failed() => RunAsync(kv =>
    {
        var head = RestorePagesAndFail(kv);
        Restore(kv, [head]);
        Assert.Equal(Enumerable.Range(1_000_000, Count), RedisLists.Parse(Send(kv, Words("LRANGE k 0 -1"))));
    });

    [Fact]
    public Task Restored_pages_go_once_a_client_has_written_their_key() => RunAsync(kv =>
    {
        RestorePagesAndFail(kv);
        Send(kv, Words("SET k other"));
        kv.Pass(120);
        Assert.Equal(0, CountPages(kv));
    });

    private static Task RunAsync(Action<Scenario> test) => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket(Key.Bucket, Scenario.Plain with { Consistency = Consistency.Linearizable });
        kv.Pass(5);
        test(kv);
    });

    /// <summary>No node knows of the restore afterwards, and several sweeps have passed. Returns the head that the pages lack.</summary>
    private static KeyVersions RestorePagesAndFail(Scenario kv)
    {
        var (value, _, _) = KeyCommands.Run(null, [Push], new(0, 1 << 20, false, new Random(0)) { MayPage = true });
        var (head, pages) = PagedHead.Read(value!.Bytes).Spill()!.Value;
        Restore(kv, pages.ConvertAll(static page => RecordOf(PageNames.KeyOf(Key, page.Key), PageNames.ContentOf(page.Value))));
        kv.Nodes[0].Kill();
        kv.Run(kv.Nodes[0].StartAsync);
        kv.Pass(150);
        Assert.Equal(pages.Count, CountPages(kv));
        return RecordOf(Key, ValueChecksum.Create([.. head.Write()], RedisLists.MediaType));

        static KeyVersions RecordOf(ObjectKey key, ValueContent content) =>
            new(key, RegisterRecords.SetOf(new Proposal(1, new(2), content, new RegisterNotes { Revision = 1 }.Write())));
    }

    private static void Restore(Scenario kv, List<KeyVersions> records)
    {
        using var body = new MemoryStream();
        LooseRecords.Write(records, body);
        Assert.Null(kv.At(0, node => node.Service<IGrainFactory>().GetGrain<IRestoreGrain>(0).RestoreAsync(new([.. body.ToArray()]))));
    }

    private static byte[][] Words(string line) => [.. line.Split(' ').Select(Encoding.ASCII.GetBytes)];

    private static byte[] Send(Scenario kv, byte[][] command)
    {
        var (error, replies, _) = kv.At(
            1, node => node.Service<IGrainFactory>().GetGrain<IRedisGrain>(0).RunAsync(Key, CommandBatch.Of([command]), default));
        Assert.Null(error);
        return replies.Items[0];
    }

    private static int CountPages(Scenario kv) => kv.At(1, async node =>
    {
        var counts = node.Service<NodeIndex>().Current.Ranges.Select(keys => keys.ScanAsync(scan => scan.PagesOf(Key).Count()).AsTask());
        return (await Task.WhenAll(counts)).Sum();
    });
}
