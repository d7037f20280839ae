using OrleansKv.Backup;
using OrleansKv.Replication;
using OrleansKv.Services.Replication;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Replication;

/// <summary>The network between two clusters. The URL of a node is https://REGION/NODE.</summary>
internal sealed class WideArea(SimulatedWorld east, SimulatedWorld west)
{
    private static readonly TimeSpan OneWay = TimeSpan.FromMilliseconds(40);

    private readonly Random _random = Randomness.Stream(east.Plan.Seed, "wide area");
    private double _loss;
    private double _lateShare;

    /// <summary>The regions that no batch reaches.</summary>
    public HashSet<SimulatedWorld> Cut { get; } = [];

    /// <summary>Those with records or deletions. An idle link still checks its target.</summary>
    public long Batches { get; private set; }

    /// <summary>The batches that only ask for the target's state.</summary>
    public long Checks { get; private set; }

    public string NameOf(SimulatedWorld region) => region == east ? "east" : "west";

    public LinkTarget TargetOf(SimulatedWorld region) => new([.. region.Nodes.Select(node => $"https://{NameOf(region)}/{node.Name}")]);

    public ILinkTransport TransportFor(TimeProvider clock) => new Transport(this, clock, east.Plan.NodeOptions.Replication.SendTimeout);

    /// <summary>Cuts, loses, delays and repeats batches until the faults end. The last cut stays.</summary>
    public async Task DisturbAsync()
    {
        while (!east.IsSafetyOver)
        {
            (_loss, _lateShare) = (_random.Pick([0, 0, 0.3]), _random.Pick([0, 0.3]));
            Cut.Clear();
            Cut.UnionWith(_random.Pick<SimulatedWorld[]>([[], [], [], [east], [west], [east, west]]));
            await east.DelayAsync(_random.Between(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(12)));
        }

        (_loss, _lateShare) = (0, 0);
    }

    private Task<ReceiveReply> Send(Uri url, string bucket, byte[] batch)
    {
        if (LinkBatch.Read(batch) is not { Properties: null, Deletions: null or [] }) Batches++;
        else Checks++;
        var (region, answer) = (url.Host == "east" ? east : west, new TaskCompletionSource<ReceiveReply>());
        _ = east.Outside.Run(() => DeliverAsync(OneWay));
        if (_random.Chance(_lateShare)) _ = east.Outside.Run(() => DeliverAsync(_random.Between(OneWay, TimeSpan.FromSeconds(5))));
        return answer.Task;

        async Task DeliverAsync(TimeSpan delay)
        {
            if (Cut.Contains(region) || _random.Chance(_loss)) return;
            await east.DelayAsync(delay);
            var reply = await region.AskAsync(
                region.Node(url.Segments[1]), (IReplicationGrain grain) => grain.ReceiveAsync(bucket, new BackupRecords([.. batch])));
            east.Trace.Add(
                east.Now, "batch", $"{url} {bucket}", reply?.Error?.Detail ?? reply?.Receipt?.Generation ?? "lost", batch.Length);
            await east.DelayAsync(OneWay);
            if (reply is not null && !_random.Chance(_loss)) answer.TrySetResult(reply);
        }
    }

    private sealed class Transport(WideArea network, TimeProvider clock, TimeSpan timeout) : ILinkTransport
    {
        public async Task<BatchReceipt> SendAsync(
            LinkTarget target, string url, string bucket, byte[] batch, CancellationToken cancellationToken)
        {
            try
            {
                var (error, receipt) = await network.Send(new Uri(url), bucket, batch).WaitAsync(timeout, clock, cancellationToken);
                return error is null ? receipt! : throw new LinkFailedException(error.Detail);
            }
            catch (TimeoutException)
            {
                throw new LinkFailedException($"{url} did not answer in time.");
            }
        }
    }
}

internal static class RegionCalls
{
    /// <summary>Calls a stateless worker of a node. Null if the node is down, or dies meanwhile.</summary>
    public static async Task<T?> AskAsync<TGrain, T>(this SimulatedWorld region, SimulatedNode node, Func<TGrain, ValueTask<T>> ask)
        where TGrain : IGrainWithIntegerKey
        where T : class
    {
        if (!node.IsUp) return null;
        var (process, grain) = (node.Process!, node.Service<IGrainFactory>().GetGrain<TGrain>(0));
        try
        {
            var asked = process.Run(() => ask(grain).AsTask());
            await Task.WhenAny(asked, process.Death);
            return asked.IsCompleted ? await asked : null;
        }
        catch (Exception exception)
        {
            if (exception is not (OrleansException or TimeoutException or OperationCanceledException))
                region.History.Unexpected.Add((region.Now, exception.ToString()));
            return null;
        }
    }
}
