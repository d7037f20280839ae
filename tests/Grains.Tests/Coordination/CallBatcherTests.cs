using OrleansKv.Coordination.Batches;
using OrleansKv.Replicas;
using OrleansKv.Storage.Log;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

public sealed class CallBatcherTests
{
    private const int MaxBytes = CallBatcher<WriteStatus>.MaxBytes;

    private readonly FakeReplicas _nodes = new(3);
    private readonly FakeReplica _replica = new("other");
    private readonly CallBatcher<WriteStatus> _merges = new();

    public CallBatcherTests()
    {
        _nodes.Requests.Begin(0);
        _nodes.Requests.Begin(0);
    }

    [Fact]
    public void The_call_of_the_only_request_goes_alone_and_at_once()
    {
        _nodes.Requests.End();
        _ = SendAsync(Merge("a"));
        Assert.Single(_replica.Merges);
        _nodes.Work.Run();
        Assert.Empty(_replica.Batches);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 1)]
    public void The_call_of_a_nodes_only_request_begins_a_batch_while_its_process_runs_another(int ofProcess, int batches)
    {
        _nodes.Requests.End();
        for (var i = 0; i < ofProcess; i++) _nodes.Process.Begin();
        _ = SendAsync(Merge("a"));
        _nodes.Work.Run();
        Assert.Equal((1 - batches, batches), (_replica.Merges.Count, _replica.Batches.Count));
    }

    [Fact]
    public async Task Calls_that_are_ready_together_share_a_message_and_each_gets_its_own_answer()
    {
        var calls = SendTwo();
        Assert.Equal(["a", "b"], KeysOf(Assert.Single(_replica.Batches).Request));
        _replica.Batches[0].Answer(new([(byte)WriteStatus.StaleRing, (byte)WriteStatus.Stored]));
        Assert.Equal([WriteStatus.StaleRing, WriteStatus.Stored], await Task.WhenAll(calls));
        Assert.Empty(_replica.Merges);
    }

    [Fact]
    public void A_batch_does_not_wait_for_the_answer_to_the_one_before()
    {
        SendTwo();
        SendTwo();
        Assert.Equal([2, 2], _replica.Batches.Select(static batch => KeysOf(batch.Request).Count));
    }

    [Theory]
    [InlineData(MaxBytes / 2, 0, new[] { 2, 1 })]
    [InlineData((MaxBytes / 2) + 1, 3, new int[0])]
    public void A_full_batch_is_followed_by_another_and_a_large_call_goes_alone(int bytes, int alone, int[] batches)
    {
        var value = new string('v', bytes - (int)Merge("a").MaxLength);
        for (var i = 0; i < 3; i++) _ = SendAsync(Merge("a", value));
        _nodes.Work.Run();
        Assert.Equal(alone, _replica.Merges.Count);
        Assert.Equal(batches, _replica.Batches.Select(static batch => KeysOf(batch.Request).Count));
    }

    [Fact]
    public async Task The_calls_of_a_failed_batch_are_sent_again_alone_so_that_one_bad_call_fails_no_other()
    {
        var calls = SendTwo();
        _replica.Batches[0].Fail(new ArgumentException("too long"));
        _replica.Merges[0].Fail(new ArgumentException("too long"));
        _replica.Merges[1].Answer(WriteStatus.Stored);
        await Assert.ThrowsAsync<ArgumentException>(() => calls[0]);
        Assert.Equal(WriteStatus.Stored, await calls[1]);
    }

    [Theory]
    [InlineData(-1, 1)]
    [InlineData(0, 2)]
    public void After_a_failed_batch_there_is_no_other_for_a_while(int ticksAfterPause, int batches)
    {
        SendTwo();
        _replica.Batches[0].Fail(new NotSupportedException());
        _nodes.Time.Advance(CallBatcher<WriteStatus>.Pause + TimeSpan.FromTicks(ticksAfterPause));
        SendTwo();
        Assert.Equal(batches, _replica.Batches.Count);
    }

    [Theory]
    [InlineData(-1, 2)]
    [InlineData(0, 0)]
    public void Nothing_is_sent_again_once_the_replica_has_had_its_time(int ticksAfterTimeout, int sentAgain)
    {
        var calls = SendTwo();
        _nodes.Time.Advance(_nodes.Options.ReplicaTimeout + TimeSpan.FromTicks(ticksAfterTimeout));
        _replica.Batches[0].Fail(new TimeoutException());
        Assert.Equal(sentAgain, _replica.Merges.Count);
        Assert.Equal(2 - sentAgain, calls.Count(static call => call.Exception?.InnerException is TimeoutException));
        SendTwo();
        Assert.Single(_replica.Batches);
    }

    [Fact]
    public async Task Of_a_batch_of_reads_only_those_that_found_something_else_are_asked_again()
    {
        var reads = new CallBatcher<ReadReply>();
        var (same, other) = (ReadAsync("same"), ReadAsync("other"));
        _nodes.Work.Run();
        Assert.Single(_replica.Batches).Answer(new([(byte)ReadStatus.Same, IKeyRangeGrain.SendAlone]));
        Assert.Equal("other", Assert.Single(_replica.Reads).Request.Key);
        _replica.Reads[0].Answer(new ReadReply(ReadStatus.Missing, null));
        Assert.Equal((ReadStatus.Same, ReadStatus.Missing), ((await same).Status, (await other).Status));

        Task<ReadReply> ReadAsync(string key) =>
            _nodes.Work.BeginAsync(() => reads.SendAsync(new BatchedRead(_replica, new(1, 1, 7, new("b", key))), _nodes.Reader.Batches));
    }

    [Fact]
    public void Any_merge_is_read_as_it_was_written_and_none_that_is_cut_short()
    {
        var random = new Random(1);
        for (var i = 0; i < 200; i++)
        {
            var set = random.GetItems(LogStores.Ending, 1)[0];
            for (var more = random.Next(4); more > 0; more--)
                set = FakeReplicas.Minted($"ñ{more}", 9, new string('v', random.Next(300)), set);
            var key = new ObjectKey("b", new string(random.GetItems<char>("a/\0é語", random.Next(1, 300))));
            var (range, command) = (random.Next(65_536), new MergeCommand(key, set, (ConflictPolicy)random.Next(3), random.NextInt64()));
            var merge = new BatchedMerge(_replica, range, command);
            var buffer = new byte[merge.MaxLength];
            var length = merge.Write(buffer);

            var read = Assert.Single(Read(buffer.AsSpan(0, length)));
            Assert.Equal((range, command), (read.Range, read.Command with { Set = set }));
            Assert.True(VersionSets.AreEqual(set, read.Command.Set) && read.Command.Set.Verify());
            Assert.Equal(FakeReplicas.Values(set), FakeReplicas.Values(read.Command.Set));
            Assert.Throws<FormatException>(() => Read(buffer.AsSpan(0, random.Next(1, length))));
        }
    }

    private static List<(int Range, MergeCommand Command)> Read(ReadOnlySpan<byte> batch)
    {
        var merges = new List<(int, MergeCommand)>();
        while (!batch.IsEmpty) merges.Add(BatchedMerge.Read(ref batch));
        return merges;
    }

    private static List<string> KeysOf(CallBatch batch) => Read(batch.Value.AsSpan()).ConvertAll(static merge => merge.Command.Key.Key);

    private BatchedMerge Merge(string key, string value = "") =>
        new(_replica, 0, new MergeCommand(new ObjectKey("b", key), FakeReplicas.Minted("n", 1, value), ConflictPolicy.Siblings, 1));

    private Task<WriteStatus> SendAsync(BatchedMerge merge) =>
        _nodes.Work.BeginAsync(() => _merges.SendAsync(merge, _nodes.Reader.Batches));

    private Task<WriteStatus>[] SendTwo()
    {
        Task<WriteStatus>[] calls = [SendAsync(Merge("a")), SendAsync(Merge("b"))];
        _nodes.Work.Run();
        return calls;
    }
}
