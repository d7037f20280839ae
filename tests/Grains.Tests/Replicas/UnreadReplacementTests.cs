using OrleansKv.Catalog;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Log;
using OrleansKv.Versioning;
using TestReplica = OrleansKv.AntiEntropy.TestReplica;

namespace OrleansKv.Replicas;

/// <summary>Replicas with log stores that have no cache.</summary>
public sealed class UnreadReplacementTests : IAsyncLifetime
{
    private static readonly ObjectKey Key = new("b", "k");

    private readonly List<LogNodeStore> _stores = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var store in _stores) await store.DisposeAsync();
    }

    [Fact]
    public async Task A_replica_reads_its_record_only_if_that_is_not_the_one_which_the_minter_replaced()
    {
        var disk = new FakeDirectory();
        var (minter, copy) = (await OpenAsync("minter"), await OpenAsync("copy", disk));
        await MergeAsync(copy, await MintAsync(minter));

        var reads = 0;
        disk.Before = (operation, file) => reads += operation == "read" && file != "index" ? 1 : 0;
        await MergeAsync(copy, await MintAsync(minter));
        Assert.Equal(0, reads);

        await MintAsync(minter);
        await MergeAsync(copy, await MintAsync(minter));
        Assert.Equal(1, reads);
        Assert.Equal(await minter.ContentsAsync(), await copy.ContentsAsync());
    }

    [Fact]
    public async Task A_minter_names_no_record_while_a_node_of_the_last_release_may_run()
    {
        var minter = await OpenAsync("minter", level: FeatureLevel.Catalog);
        await MintAsync(minter);
        Assert.Equal(RecordFingerprint.Unknown, (await MintAsync(minter)).Replaces);
    }

    /// <summary>Minters race, and messages are lost, late and repeated. Only one of two copies is told what each write replaces.</summary>
    [Theory]
    [InlineData(ConflictPolicy.Siblings, 1)]
    [InlineData(ConflictPolicy.Siblings, 2)]
    [InlineData(ConflictPolicy.LastWriteWins, 3)]
    [InlineData(ConflictPolicy.LastWriteWins, 4)]
    [Trait("Part", "long")]
    public async Task A_replica_that_replaces_records_unread_stores_the_same_bytes_as_one_that_merges(ConflictPolicy conflict, int seed)
    {
        var (random, replies, unread) = (new Random(seed), new List<WriteReply>(), 0);
        TestReplica[] minters = [await OpenAsync("a"), await OpenAsync("b"), await OpenAsync("c")];
        var (told, twin) = (await OpenAsync("told"), await OpenAsync("twin"));
        for (var step = 1; step <= 400; step++)
        {
            var minter = minters[random.Next(minters.Length)];
            var context = random.Next(4) == 0 ? null : (await minter.Store.ReadAsync(Key))?.Context;
            var content = random.Next(6) switch
            {
                0 => ValueChecksum.CreateTombstone(),
                1 => ValueChecksum.Create([(byte)step], null, expiresAt: random.Next(2) == 0 ? 2 : 4_000_000_000_000),
                _ => ValueChecksum.Create([(byte)step], "text/plain"),
            };
            var id = random.Next(3) == 0 ? new WriteId((ulong)random.Next(40), 1) : null;
            replies.Add(await MintAsync(minter, content, context, conflict, id));
            foreach (var other in minters.Where(each => each != minter && random.Next(5) > 0))
                await MergeAsync(other, replies[^1], conflict);

            var arriving = random.Next(5) == 0 ? replies[random.Next(replies.Count)] : replies[^1];
            if (arriving.Replaces != RecordFingerprint.Unknown && arriving.Replaces == told.Store.FindFingerprint(Key)) unread++;
            Assert.Equal(await MergeAsync(twin, arriving with { Replaces = 0 }, conflict), await MergeAsync(told, arriving, conflict));
            Assert.Equal<byte>(LogStores.Bytes((await twin.Store.ReadAsync(Key))!), LogStores.Bytes((await told.Store.ReadAsync(Key))!));
        }

        Assert.InRange(unread, 100, 350);
    }

    private static async Task<WriteReply> MintAsync(
        TestReplica minter, ValueContent? content = null, CausalContext? context = null,
        ConflictPolicy conflict = ConflictPolicy.LastWriteWins, WriteId? id = null)
    {
        content ??= ValueChecksum.Create([1], null);
        var command = new WriteCommand(Key, content, context ?? CausalContext.Empty, conflict, null, null, 1, DateTimeOffset.MaxValue);
        var reply = await minter.Grain.WriteAsync(command with { WriteId = id });
        Assert.Equal(WriteStatus.Stored, reply.Status);
        return reply;
    }

    private static ValueTask<WriteStatus> MergeAsync(
        TestReplica replica, WriteReply minted, ConflictPolicy conflict = ConflictPolicy.LastWriteWins) =>
        replica.Grain.MergeAsync(new MergeCommand(Key, minted.Set!, conflict, 1) { IsNewWrite = true, Replaces = minted.Replaces });

    private async Task<TestReplica> OpenAsync(string node, FakeDirectory? disk = null, int level = FeatureLevel.Latest)
    {
        _stores.Add(await LogStores.OpenAsync(disk ?? new FakeDirectory(), LogStores.Small with { SegmentBytes = 1 << 20 }, node));
        var replica = new TestReplica(node, _stores[^1], options: null);
        replica.Fakes.Services.Catalog.Update(state => state with { Version = 1, Level = level }, []);
        return replica;
    }
}
