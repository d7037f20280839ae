using System.Diagnostics;
using System.Text;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Versioning;

namespace OrleansKv.Replicas;

/// <summary>
/// One client writes through the key's first node, and then through a node that has not got those writes yet. That is no fault: with W = 2,
/// the client has its answer before the third replica has the write.
/// </summary>
[Collection(TimedClusters.Name)]
public sealed class LateNodeTests : IAsyncLifetime
{
    private const string First = "Silo_0";
    private const string Late = "Silo_1";

    private readonly TaskCompletionSource _caughtUp = new();
    private KvTestCluster _kv = null!;
    private ObjectKey _key;
    private volatile bool _isLate;
    private volatile bool _failsReads;
    private volatile bool _holdsReads;
    private volatile bool _firstHangs;

    public async Task InitializeAsync()
    {
        _kv = await KvTestCluster.StartAsync(
            3,
            static options => options with { Merges = [new ValueMergeTests.Union()] },
            configureSilo: (node, silo) => silo.InterceptReplicaCalls(async call =>
            {
                if ((node == Late && _isLate && call is StoreCall) || (_holdsReads && call is ReadCall)) await _caughtUp.Task;
                if (node == First && _firstHangs && call is StoreCall or MintCall) await _caughtUp.Task;
                if (_failsReads && call is ReadCall) throw new IOException("unreadable");
            }),
            pausesAntiEntropy: true);
        (_key, _) = await _kv.FindKeyAsync(static homes => homes[0] == First);
        _kv.EntersByNode = First;
    }

    public async Task DisposeAsync()
    {
        _caughtUp.SetResult();
        await _kv.DisposeAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_tag_of_a_write_after_a_delete_is_the_tag_of_the_key(bool lateNodeHasValue)
    {
        _isLate = !lateNodeHasValue;
        Assert.Null((await _kv.PutAsync(_key, "old", w: lateNodeHasValue ? 3 : 2)).Error);
        _isLate = true;
        Assert.Null((await _kv.DeleteAsync(_key)).Error);

        _kv.EntersByNode = Late;
        var written = await _kv.PutAsync(_key, "new");

        _kv.EntersByNode = First;
        Assert.Null(written.Error);
        Assert.Equal((await _kv.GetAsync(_key)).ETag, written.ETag);
        Assert.Null((await _kv.PutAsync(_key, "next", precondition: new Precondition(false, [written.ETag!]))).Error);
        Assert.Equal(["next"], await _kv.ValuesAsync(_key));
    }

    [Fact]
    public async Task A_write_with_w_1_succeeds_while_the_first_node_hangs()
    {
        var properties = new BucketProperties(3, 3, 1, ConflictPolicy.Siblings, Consistency.Eventual);
        Assert.Null((await _kv.Coordinator.PutBucketAsync(_key.Bucket, properties, CancellationToken.None)).Error);
        _kv.EntersByNode = Late;
        Assert.Null((await _kv.PutAsync(_key, "old", w: 3)).Error);

        _firstHangs = true;
        var written = await _kv.PutAsync(_key, "new", timeout: TimeSpan.FromSeconds(4));

        Assert.Null(written.Error);
    }

    [Fact]
    public async Task The_tag_of_a_write_after_a_delete_does_not_cover_a_value_that_the_writer_has_not_seen()
    {
        _isLate = true;
        Assert.Null((await _kv.PutAsync(_key, "old")).Error);
        Assert.Null((await _kv.DeleteAsync(_key)).Error);
        Assert.Null((await _kv.PutAsync(_key, "unseen")).Error);

        _kv.EntersByNode = Late;
        var written = await _kv.PutAsync(_key, "new");

        _kv.EntersByNode = First;
        var refused = await _kv.PutAsync(_key, "next", precondition: new Precondition(false, [written.ETag!]));
        Assert.Equal(KvErrorCode.PreconditionFailed, refused.Error?.Code);
        Assert.Null((await _kv.PutAsync(_key, "next", written.Context)).Error);
        Assert.Equal(["next", "unseen"], await _kv.ValuesAsync(_key));
    }

    [Fact]
    public async Task A_write_after_a_delete_succeeds_when_the_key_cannot_be_read_for_its_tag()
    {
        _isLate = true;
        Assert.Null((await _kv.PutAsync(_key, "old")).Error);
        Assert.Null((await _kv.DeleteAsync(_key)).Error);

        (_kv.EntersByNode, _failsReads) = (Late, true);
        var written = await _kv.PutAsync(_key, "new");

        (_kv.EntersByNode, _failsReads) = (First, false);
        Assert.Null(written.Error);
        Assert.NotEqual((await _kv.GetAsync(_key)).ETag, written.ETag);
        Assert.Null((await _kv.PutAsync(_key, "next", written.Context)).Error);
        Assert.Equal(["next"], await _kv.ValuesAsync(_key));
    }

    [Fact]
    public async Task A_write_after_a_delete_is_answered_before_its_deadline_when_the_read_for_its_tag_hangs()
    {
        var timeout = TimeSpan.FromSeconds(4);
        // The late node learns the bucket now, so that the write has no other read to wait for.
        _kv.EntersByNode = Late;
        Assert.Empty(await _kv.ValuesAsync(_key));
        (_kv.EntersByNode, _isLate) = (First, true);
        Assert.Null((await _kv.PutAsync(_key, "old")).Error);
        Assert.Null((await _kv.DeleteAsync(_key)).Error);

        (_kv.EntersByNode, _holdsReads) = (Late, true);
        var clock = Stopwatch.StartNew();
        var idle = await IdleWatch.MeasureAsync(async () => Assert.Null((await _kv.PutAsync(_key, "new", timeout: timeout)).Error));

        Assert.InRange(clock.Elapsed, timeout * 0.4, TimeSpan.MaxValue);
        Assert.InRange(idle, TimeSpan.Zero, timeout * 0.8);
    }

    [Theory]
    [InlineData(true, "eggs")]
    [InlineData(false, "bread,eggs")]
    public async Task A_merge_of_the_application_does_not_bring_back_what_was_deleted_or_replaced(bool deletes, string expected)
    {
        var properties = new BucketProperties(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Merge, Consistency.Eventual);
        Assert.Null((await _kv.Coordinator.PutBucketAsync(_key.Bucket, properties, CancellationToken.None)).Error);
        var context = await PutListAsync("bread,milk", w: 3);
        _isLate = true;
        if (deletes) Assert.Null((await _kv.DeleteAsync(_key, context)).Error);
        else await PutListAsync("bread", context);

        _kv.EntersByNode = Late;
        await PutListAsync("eggs");

        _kv.EntersByNode = First;
        Assert.Equal([expected], await _kv.ValuesAsync(_key));
    }

    private async Task<string?> PutListAsync(string list, string? context = null, QuorumSize? w = null)
    {
        var put = new PutRequest(_key, [.. Encoding.UTF8.GetBytes(list)], ValueMergeTests.Union.Type, context, null, w, null);
        var result = await _kv.Coordinator.PutAsync(put, CancellationToken.None);
        Assert.Null(result.Error);
        return result.Context;
    }
}
