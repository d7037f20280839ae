using System.Collections.Concurrent;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Redis;

namespace OrleansKv.Services.PubSub;

/// <summary>Sends commands to listeners. The links batch them, and leave out nodes that are down. Safe on any thread.</summary>
internal sealed class Broadcast(Peers peers, NodeLinks links) : IBroadcast
{
    private static readonly Task<BroadcastDone> Nothing = Task.FromResult(BroadcastDone.Nothing);

    private readonly ConcurrentDictionary<string, long> _losses = new(StringComparer.Ordinal);
    private readonly Dictionary<string, (int Generation, long Losses)> _latest = new(StringComparer.Ordinal);
    private volatile Func<byte[][], Task<BroadcastDone>> _receiver = static _ => Nothing;

    public int MaxBytes => peers.Options.MaxValueBytes;

    public string Node => peers.Node;

    public IEnumerable<string> Others => peers.Nodes.Names.Where(node => node != peers.Node);

    public bool HasBatches => peers.Level >= FeatureLevel.PeerProof;

    public void Listen(Func<byte[][], Task<BroadcastDone>> receiver) => _receiver = receiver;

    public Task<BroadcastDone[]> SendAsync(byte[][] command) =>
        Task.WhenAll(Others.Select(node => SendAsync(node, command)).Append(_receiver(command)));

    /// <summary>A call that its sender gave up may arrive after the next one. It is dropped, to keep the order.</summary>
    public Task<BroadcastDone> ServeAsync(BroadcastCall call)
    {
        var (node, stamp) = (call.From.Node, (call.From.Generation, call.Losses));
        lock (_latest)
        {
            // A node that restarts after its clock went back has a lower generation than before.
            var latest = _latest.GetValueOrDefault(node);
            var isNewProcess = stamp.Generation != latest.Generation && stamp.Generation == peers.Nodes.AddressOf(node)?.Generation;
            if (stamp.CompareTo(latest) < 0 && !isNewProcess) return Nothing;
            _latest[node] = stamp;
            return _receiver(call.Command.Items);
        }
    }

    public async Task<BroadcastDone> SendAsync(string node, byte[][] command)
    {
        var link = links.To(node);
        if (!await link.ProveAsync()) return BroadcastDone.Nothing;
        var call = new BroadcastCall(ByteStrings.Of(command), link.Self, _losses.GetValueOrDefault(node));
        if (await link.CallAsync(call, peers.Options.RequestTimeout) is BroadcastDone done) return done;
        _losses.AddOrUpdate(node, 1, static (_, losses) => losses + 1);
        return BroadcastDone.Nothing;
    }
}
