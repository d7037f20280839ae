using OrleansKv.Coordination.Quorums;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

public sealed class NodeLinkTests
{
    private static readonly MergeDone Stored = new(WriteStatus.Stored);

    private readonly FakeReplicas _nodes = new(3);
    private readonly OtherEnd _other = new();
    private readonly NodeLink _link;

    public NodeLinkTests()
    {
        ((FakeGrainFactory)_nodes.Services.Grains).Link = _other;
        _link = _nodes.Links.To(_nodes.Homes[1].Node);
    }

    [Fact]
    public void Calls_that_are_ready_together_share_a_message_and_no_reply_waits_for_another()
    {
        var (slow, fast) = (Call(), Call());
        _nodes.Work.Run();

        _link.Complete(Assert.Single(_other.Batches).Messages[1].Id, Stored);

        Assert.Equal(Stored, fast.Finished());
        Assert.False(slow.IsCompleted);
    }

    [Fact]
    public void Batches_take_the_lanes_in_turn_unless_they_must_keep_their_order()
    {
        var (keys, node) = (((FakeGrainFactory)_nodes.Services.Grains).LinkKeys, _nodes.Homes[1].Node);
        _link.Post(1, Stored);
        _link.Post(2, new YieldCall("other", 0, 1));
        _nodes.Work.Run();
        Assert.Equal([node], keys);

        for (var i = 0; i < NodeLink.Lanes; i++, _nodes.Work.Run()) _link.Post(i, Stored);

        Assert.Equal(Enumerable.Range(0, NodeLink.Lanes).Select(lane => $"{lane}@{node}"), keys.Skip(1).Order());
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 2)]
    public void A_full_batch_is_followed_by_another(int bytesTooMany, int batches)
    {
        _ = (Call(), Call(NodeLink.MaxBatchBytes - (2 * NodeLink.BytesPerMessage) + bytesTooMany));
        _nodes.Work.Run();
        Assert.Equal(batches, _other.Batches.Count);
    }

    [Fact]
    public void A_call_to_a_node_that_answers_pings_has_all_of_its_time()
    {
        _other.Ping.SetResult();
        var call = Call();
        Pass(4_900);
        Assert.False(call.IsCompleted);
        Pass(200);
        Assert.Equal(CallFailed.TimedOut, call.Finished());
        Assert.True(_link.IsUp());
    }

    [Fact]
    public void A_node_that_answers_pings_late_gets_fewer_until_that_is_long_ago()
    {
        _ = Call();
        Pass(90);
        _other.Ping.SetResult();
        _nodes.Work.Run();
        Assert.InRange(_other.Pings, 3, 4);
        _link.Complete(_other.Batches[0].Messages[0].Id, Stored);
        Pass(100);
        (_other.Ping, var before) = (new(), _other.Pings);

        _ = Call();
        Pass(50);
        Assert.Equal(before, _other.Pings);

        _link.Complete(_other.Batches[1].Messages[0].Id, Stored);
        Pass(1_000);
        _ = Call();
        Pass(30);
        Assert.Equal(before + 1, _other.Pings);
    }

    [Fact]
    public void A_refused_ping_ends_all_calls_soon()
    {
        _other.Ping.SetException(new IOException("refused"));
        var (merge, mint) = (Call(), Call(onEarly: static _ => { }));
        Pass(60);
        Assert.All([merge, mint], static call => Assert.IsType<CallFailed>(call.Finished()));
        Assert.False(_link.IsUp());
    }

    [Fact]
    public void A_node_that_dies_with_a_ping_unanswered_is_down_soon_after_its_sockets_close()
    {
        var mint = Call(onEarly: static _ => { });
        Pass(100);
        Assert.False(mint.IsCompleted);

        (_other.Ping = new()).SetException(new IOException("refused"));
        Pass(40);

        Assert.IsType<CallFailed>(mint.Finished());
    }

    [Fact]
    public void A_frozen_node_gets_few_pings_and_one_at_a_time_once_it_is_down()
    {
        _ = Call();
        Pass(1_500);
        var untilDown = _other.Pings;
        Assert.False(_link.IsUp());
        Pass(900);
        Assert.InRange(untilDown, 2, 20);
        Assert.Equal(untilDown + 1, _other.Pings);
    }

    [Fact]
    public void A_silent_node_is_down_until_it_replies_and_its_late_mint_is_still_heard()
    {
        var (merge, mint) = (Call(), Call(onEarly: static _ => { }));
        Pass(1_400);
        Assert.Equal(CallFailed.TimedOut, merge.Finished());
        Assert.False(_link.IsUp());

        _link.Complete(_other.Batches[0].Messages[1].Id, Stored);

        Assert.Equal(Stored, mint.Finished());
        Assert.True(_link.IsUp());
    }

    [Fact]
    public void Gossip_judges_an_idle_link_but_ends_no_call_under_way()
    {
        var (call, nodes) = (Call(), _nodes.Services.Nodes);
        foreach (var node in nodes.Names) nodes.NoteCall(node, nodes.AddressOf(node), isAnswered: false, new(0, default, []));
        _link.IsUp();
        Pass(100);

        _link.Complete(_other.Batches[0].Messages[0].Id, Stored);

        Assert.Equal(Stored, call.Finished());
        // The link is idle from the end of the ping that the call has caused.
        Pass(3_300);
        Assert.False(_link.IsUp());
    }

    [Fact]
    public void A_call_to_the_own_node_times_out_once_and_needs_no_batch_or_ping()
    {
        _other.Ping.SetException(new IOException("refused"));
        var (own, replies) = (_nodes.Links.To(_nodes.Services.Node), new List<LinkMessage>());
        _nodes.Dispatcher = _other;
        _ = _nodes.Work.BeginAsync(() =>
        {
            own.Call(Merge(0), TimeSpan.FromSeconds(1), replies.Add);
            return Task.FromResult(0);
        });
        Pass(900);
        Assert.Empty(replies);

        Pass(200);
        own.Complete(Assert.Single(_other.Received), Stored);

        Assert.Equal(CallFailed.TimedOut, Assert.Single(replies));
        Assert.Empty(_other.Batches);
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 0)]
    public void Only_a_message_that_is_larger_than_a_batch_travels_unpacked(int bytesTooMany, int packed)
    {
        _ = Call(NodeLink.MaxBatchBytes + bytesTooMany);
        _nodes.Work.Run();
        Assert.Equal((1, packed), (_other.Batches.Count, _other.Packed));
    }

    [Fact]
    public void One_ping_proves_a_link_for_all_who_wait()
    {
        var (first, second) = (Prove(), Prove());
        Pass(900);
        Assert.False(first.IsCompleted || second.IsCompleted);

        _other.Ping.SetResult();
        Pass(10);

        Assert.True(first.Finished() && second.Finished());
        Assert.Equal(1, _other.Pings);
    }

    [Fact]
    public void Nobody_waits_for_a_proof_beyond_the_time_out_but_a_late_one_counts()
    {
        var (proof, late) = (Prove(), _other.Ping);
        Pass(10);
        _other.Ping = new();
        Pass(1_100);
        Assert.False(proof.Finished());

        late.SetResult();
        Pass(10);

        Assert.True(_link.IsProven());
    }

    private static StoreCall Merge(int bytes) =>
        new(0, new(FakeReplicas.Key, FakeReplicas.Minted("elsewhere", 1, new string('v', bytes)), ConflictPolicy.Siblings, 1));

    private Task<bool> Prove() => _nodes.Work.BeginAsync(() => _link.ProveAsync().AsTask());

    private Task<LinkMessage> Call(int bytes = 0, Action<MintDone>? onEarly = null)
    {
        var merge = Merge(bytes);
        return _nodes.Work.BeginAsync(() =>
        {
            var reply = new TaskCompletionSource<LinkMessage>();
            _link.Call(merge, TimeSpan.FromSeconds(5), reply.SetResult, onEarly);
            return reply.Task;
        });
    }

    private void Pass(int milliseconds)
    {
        for (var left = milliseconds; left > 0; left -= 10)
        {
            _nodes.Time.Advance(TimeSpan.FromMilliseconds(10));
            _nodes.Work.Run();
        }
    }

    private sealed class OtherEnd : ILinkGrain, ICallDispatcher
    {
        public List<EnvelopeBatch> Batches { get; } = [];

        public TaskCompletionSource Ping { get; set; } = new();

        public int Pings { get; private set; }

        public int Packed { get; private set; }

        public List<long> Received { get; } = [];

        public void Dispatch(NodeLink link, long id, LinkMessage message) => Received.Add(id);

        public ValueTask DeliverAsync(EnvelopeBatch batch)
        {
            Batches.Add(batch);
            return ValueTask.CompletedTask;
        }

        public ValueTask DeliverPackedAsync(PackedBatch packed)
        {
            Packed++;
            return DeliverAsync(packed.Batch);
        }

        public ValueTask ResignAsync() => throw new NotSupportedException();

        public ValueTask ReturnAsync() => throw new NotSupportedException();

        public ValueTask PingAsync(LinkSender from)
        {
            Pings++;
            return new(Ping.Task);
        }
    }
}
