using OrleansKv.Coordination;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Cluster;

/// <summary>Contexts and entity tags cover what their holder has seen or written, and nothing else.</summary>
public sealed class TokenTests(ObjectTests.FiveNodes nodes) : IClassFixture<ObjectTests.FiveNodes>
{
    private readonly ObjectKey _key = new("tokens", Guid.NewGuid().ToString());

    private KvTestCluster Kv => nodes.Kv;

    [Fact]
    public async Task A_condition_on_the_tag_of_an_own_write_fails_beside_a_value_that_the_writer_has_not_seen()
    {
        await Kv.PutAsync(_key, "milk");
        var blind = await Kv.PutAsync(_key, "bread");

        var put = await Kv.PutAsync(_key, "bread, butter", precondition: Matches(blind.ETag));

        Assert.Equal(KvErrorCode.PreconditionFailed, put.Error?.Code);
        Assert.Equal(["bread", "milk"], await Kv.ValuesAsync(_key));
        Assert.NotEqual(blind.ETag, (await Kv.GetAsync(_key)).ETag);
    }

    [Fact]
    public async Task A_condition_on_the_tag_of_an_own_write_holds_while_its_value_is_the_only_one()
    {
        var first = await Kv.PutAsync(_key, "1");
        var second = await Kv.PutAsync(_key, "2", precondition: Matches(first.ETag));
        Assert.Null(second.Error);
        Assert.Equal(second.ETag, (await Kv.GetAsync(_key)).ETag);

        // Neither a value that was deleted nor one that has expired is one that a writer could miss.
        await Kv.DeleteAsync(_key, w: 3);
        var blind = await Kv.PutAsync(_key, "3");
        Assert.Null((await Kv.PutAsync(_key, "4", precondition: Matches(blind.ETag))).Error);
        Assert.Equal(["4"], await Kv.ValuesAsync(_key));
    }

    [Fact]
    public async Task The_context_and_the_tag_of_a_single_sibling_cover_that_one_alone()
    {
        var a = await Kv.PutAsync(_key, "a");
        await Kv.PutAsync(_key, "b");
        var sibling = (await Kv.GetAsync(_key)).Siblings.Single(version => version.Content.Value is [(byte)'a']);
        await Kv.PutAsync(_key, "from another");

        var shown = await Kv.Coordinator.GetAsync(new GetRequest(_key, null, null) { Sibling = sibling.Dot }, CancellationToken.None);

        Assert.Equal(a.ETag, shown.ETag);
        Assert.Equal(KvErrorCode.PreconditionFailed, (await Kv.PutAsync(_key, "a2", precondition: Matches(shown.ETag))).Error?.Code);
        Assert.Null((await Kv.PutAsync(_key, "a2", shown.Context)).Error);
        Assert.Equal(["a2", "b", "from another"], await Kv.ValuesAsync(_key));
    }

    [Fact]
    public async Task A_sibling_that_is_the_only_value_is_shown_with_all_that_is_known_and_one_that_is_gone_with_no_token()
    {
        await Kv.PutAsync(_key, "a");
        var all = await Kv.GetAsync(_key);
        var only = await Kv.Coordinator.GetAsync(new GetRequest(_key, null, null) { Sibling = all.Siblings[0].Dot }, CancellationToken.None);
        Assert.Equal((all.Context, all.ETag), (only.Context, only.ETag));

        var gone = await Kv.Coordinator.GetAsync(new GetRequest(_key, null, null) { Sibling = new Dot(new Actor("node", 1), 1) }, CancellationToken.None);
        Assert.Equal((null, null), (gone.Context, gone.ETag));
        Assert.Single(gone.Siblings);
    }

    [Fact]
    public async Task Where_the_last_write_wins_a_tag_guards_what_was_written_since_and_a_context_does_not()
    {
        var key = new ObjectKey("tokens-lww", Guid.NewGuid().ToString());
        var properties = new BucketProperties(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.LastWriteWins, Consistency.Eventual);
        Assert.Null((await Kv.Coordinator.PutBucketAsync(key.Bucket, properties, CancellationToken.None)).Error);
        await Kv.PutAsync(key, "old");
        var read = await Kv.GetAsync(key);
        await Kv.PutAsync(key, "new");

        var guarded = await Kv.Coordinator.DeleteAsync(new DeleteRequest(key, null, Matches(read.ETag), null, null), CancellationToken.None);
        Assert.Equal(KvErrorCode.PreconditionFailed, guarded.Error?.Code);
        Assert.Equal(["new"], await Kv.ValuesAsync(key));

        Assert.Null((await Kv.DeleteAsync(key, read.Context)).Error);
        Assert.Empty(await Kv.ValuesAsync(key));
    }

    private static Precondition Matches(string? tag) => new(false, [tag!]);
}
