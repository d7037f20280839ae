using System.Collections.Concurrent;
using System.Text;
using OrleansKv.Redis.Listener.PubSub;

namespace OrleansKv.Redis.PubSub;

/// <summary>Which commands travel between the listeners of three nodes, while time stands still.</summary>
public sealed class InterestTests
{
    private readonly ManualTime _time = new();
    private readonly Dictionary<string, FakeNode> _nodes = [];
    private readonly ConcurrentQueue<(string To, int Messages)> _sent = new();

    public InterestTests()
    {
        foreach (var name in (string[])["a", "b", "c"]) _nodes[name] = new(name, this);
    }

    [Fact]
    public async Task A_batch_goes_only_to_the_nodes_that_have_a_subscriber_and_has_only_their_channels()
    {
        await _nodes["b"].RunAsync("SUBSCRIBE tea");
        await _nodes["c"].RunAsync("PSUBSCRIBE j?m");
        await LearnAsync();

        Assert.Equal("1 0 1", await PublishAsync("tea", "milk", "tea"));
        Assert.Equal([("b", 2)], _sent);
        Assert.Equal("1", await PublishAsync("jam"));
        Assert.Equal([("c", 1)], _sent);
    }

    [Fact]
    public async Task A_subscription_waits_for_the_lease_of_a_publisher_that_it_cannot_reach()
    {
        await LearnAsync();
        _nodes["a"].IsReached = false;

        var subscribing = _nodes["b"].RunAsync("SUBSCRIBE tea");
        await Eventually.TrueAsync(() => Task.FromResult(_time.Timers > 0), "the subscription waits");
        Assert.False(subscribing.IsCompleted);
        _time.Advance(TimeSpan.FromSeconds(1));
        await subscribing;

        Assert.Equal("1", await PublishAsync("tea"));
    }

    [Fact]
    public async Task During_a_rolling_upgrade_each_message_goes_alone_to_all_nodes()
    {
        _nodes["a"].HasBatches = false;
        await PublishAsync("tea", "jam");
        Assert.Equal([("b", 1), ("c", 1), ("b", 1), ("c", 1)], _sent);
    }

    private static byte[][] WordsOf(string line) => [.. line.Split(' ').Select(Encoding.ASCII.GetBytes)];

    private Task LearnAsync() => Eventually.TrueAsync(async () => await PublishAsync("none") == "0" && _sent.IsEmpty, "no node gets it");

    private async Task<string> PublishAsync(params string[] channels)
    {
        _sent.Clear();
        var words = channels.SelectMany(static channel => WordsOf($"PUBLISH {channel} m"));
        return string.Join(' ', await _nodes["a"].Channels.PublishAsync(words));
    }

    private sealed class FakeNode : IBroadcast
    {
        private readonly InterestTests _test;
        private Func<byte[][], Task<BroadcastDone>> _receiver = null!;

        public FakeNode(string name, InterestTests test) => (Node, _test, Channels) = (name, test, new(this, null!, test._time));

        public Channels Channels { get; }

        public bool IsReached { get; set; } = true;

        public int MaxBytes => 1_024;

        public string Node { get; }

        public IEnumerable<string> Others => _test._nodes.Keys.Except([Node]);

        public bool HasBatches { get; set; } = true;

        public Task RunAsync(string line) => Channels.SubscribeAsync(Channels.Open(static _ => { }), WordsOf(line));

        public void Listen(Func<byte[][], Task<BroadcastDone>> receiver) => _receiver = receiver;

        public Task<BroadcastDone[]> SendAsync(byte[][] command) => throw new NotSupportedException();

        public Task<BroadcastDone> SendAsync(string node, byte[][] command)
        {
            if (command[0].AsSpan().SequenceEqual("PUBLISH"u8)) _test._sent.Enqueue((node, command.Length / 3));
            return _test._nodes[node] is { IsReached: true } other ? other._receiver(command) : Task.FromResult(BroadcastDone.Nothing);
        }
    }
}
