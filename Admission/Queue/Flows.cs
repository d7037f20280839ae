using System.Runtime.InteropServices;
using OrleansKv.Admission.Load;
using OrleansKv.Traffic;

namespace OrleansKv.Admission.Queue;

/// <summary>An access key, or an address without one.</summary>
internal sealed class FlowClient(string name)
{
    public string Name => name;

    public Dictionary<string, Flow> Flows { get; } = new(StringComparer.Ordinal);

    /// <summary>The cost of its running requests.</summary>
    public int Held { get; set; }
}

/// <summary>The requests of one client to one bucket. Used under the lock of the <see cref="AdmissionControl"/>.</summary>
internal sealed class Flow(FlowClient client, string bucket)
{
    /// <summary>Figures cover the present period and the one before.</summary>
    internal static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    /// <summary>Work fades with this time constant, so that a load which has ended is not blamed for the next one.</summary>
    private static readonly TimeSpan Fading = TimeSpan.FromSeconds(1.5);

    private readonly FlowCounts?[] _counts = new FlowCounts?[2];
    private (double Sum, TimeSpan At) _work;
    private double _surcharge;

    /// <summary>Rises while over half of its requests are refused.</summary>
    private int _strain;
    private TimeSpan _refusedAt;
    private TimeSpan? _slowAt;

    public FlowClient Client => client;
    public string Bucket => bucket;

    /// <summary>The same on all nodes, and never 0: FNV-1a.</summary>
    public uint Hash { get; } = $"{client.Name}/{bucket}".Aggregate(2_166_136_261, static (hash, next) => (hash ^ next) * 16_777_619) | 1;

    public LinkedList<Ticket> Waiters { get; } = [];

    /// <summary>The cost of its running requests.</summary>
    public int Held { get; set; }

    /// <summary>The number of its last admission.</summary>
    public long Turn { get; set; }

    /// <summary>Whether its present overload has filled the queue.</summary>
    public bool HasOverflowed { get; set; }

    public Requester LastSender { get; set; }
    public TimeSpan SeenAt { get; set; }

    /// <summary>What its requests have lately cost beyond what was known of them, as with reads of large values.</summary>
    public int Surcharge => (int)_surcharge;

    public static double SecondsUpTo(TimeSpan now) =>
        Math.Max(1, (now < Period ? now : Period + TimeSpan.FromTicks(now.Ticks % Period.Ticks)).TotalSeconds);

    /// <summary>Clients come first, so that one with many buckets gets no more than one with a single bucket.</summary>
    public bool GoesBefore(Flow other) => (Client.Held, Held, Turn).CompareTo((other.Client.Held, other.Held, other.Turn)) < 0;

    public bool IsIdleAt(TimeSpan now) => Held + Waiters.Count == 0 && now - SeenAt > 2 * Period;

    /// <summary>A few refusals after a stall are no overload. A shorter patience would only make them last.</summary>
    public bool IsOverloadedAt(TimeSpan now) => _strain >= 16 && now - _refusedAt < AdmissionControl.OverloadPatience;

    public void CountRefusal(TimeSpan now)
    {
        (_strain, _refusedAt) = (Math.Min(_strain + 1, 512), now);
        CountsAt(now).Refused++;
    }

    public FlowCounts CountsAt(TimeSpan now)
    {
        var period = now.Ticks / Period.Ticks;
        ref var counts = ref _counts[period % 2];
        return counts?.Period == period ? counts : counts = new(period);
    }

    /// <summary>Counts a request that has ended. True if it is slow, and the flow has not just had such a one.</summary>
    public bool Count(Ticket ticket)
    {
        var (counts, latency) = (CountsAt(SeenAt = ticket.EndedAt), ticket.EndedAt - ticket.ArrivedAt);
        if (ticket.IsRefused) counts.Refused++;
        else counts.Requests += ticket.Requests;
        counts.Bytes += ticket.Bytes;
        _work = (WorkAt(ticket.EndedAt) + (ticket.Cost * (ticket.EndedAt - ticket.AdmittedAt).TotalSeconds), ticket.EndedAt);
        _strain = Math.Max(0, _strain - 1);
        counts.Latencies[Latencies.BinOf(latency)] += ticket.Requests;
        _surcharge += (ticket.Cost - ticket.KnownCost - _surcharge) / 8;
        // A greedy flow would otherwise push all others out of the record.
        if (latency < SlowRequests.Threshold || ticket.EndedAt - _slowAt < SlowRequests.Threshold) return false;
        _slowAt = ticket.EndedAt;
        return true;
    }

    public FlowReport Report(TimeSpan now)
    {
        var recent = _counts.OfType<FlowCounts>().Where(counts => counts.Period >= (now.Ticks / Period.Ticks) - 1).ToList();
        return new(
            client.Name, LastSender.Key is null ? null : LastSender.Address, LastSender.Key is not null, bucket,
            recent.Sum(static each => each.Requests), recent.Sum(static each => each.Bytes), recent.Sum(static each => each.Refused),
            WorkAt(now) / Fading.TotalSeconds, recent.Sum(static each => each.Waited), Waiters.Count,
            Latencies.Sum(recent.Select(static each => each.Latencies)));
    }

    private double WorkAt(TimeSpan now) => _work.Sum * Math.Exp((_work.At - now) / Fading);
}

/// <summary>What a flow has done in one period. See <see cref="FlowReport"/>.</summary>
internal sealed class FlowCounts(long period)
{
    public long Period => period;
    public long Requests { get; set; }
    public long Bytes { get; set; }
    public long Refused { get; set; }
    public double Waited { get; set; }
    public int[] Latencies { get; } = new int[Queue.Latencies.Bins];
}

/// <summary>Histograms of latency that nodes can add up: four bins for each doubling, from 0.1 ms to about 100 s.</summary>
internal static class Latencies
{
    public const int Bins = 80;

    public static int BinOf(TimeSpan latency) => Math.Min((int)(4 * Math.Log2(Math.Max(1, latency.TotalMilliseconds * 10))), Bins - 1);

    public static ImmutableArray<int> Sum(IEnumerable<IReadOnlyList<int>> histograms)
    {
        var sum = new int[Bins];
        foreach (var histogram in histograms)
            for (var i = 0; i < Bins; i++) sum[i] += histogram[i];
        return [.. sum];
    }

    /// <summary>In milliseconds, within a tenth; null without requests.</summary>
    public static double? Quantile(ImmutableArray<int> histogram, double part)
    {
        var (left, bin) = (part * histogram.Sum(static count => (double)count), 0);
        if (left == 0) return null;
        while ((left -= histogram[bin]) > 0) bin++;
        return Math.Round(Math.Pow(2, (bin + 0.5) / 4) / 10, 1);
    }
}

/// <summary>The flows that have lately been active. Beyond its bounds, new ones share a flow.</summary>
internal sealed class FlowTable
{
    /// <summary>Stands for the clients or buckets that have no flow of their own. No bucket has such a name.</summary>
    public const string Others = "$other";

    internal const int MaxClients = 1_024, MaxFlows = 2_048, MaxFlowsOfClient = 512;

    private readonly Dictionary<string, FlowClient> _clients = new(StringComparer.Ordinal);
    private TimeSpan _sweptAt;
    private int _count;

    public Flow Find(Requester who, string bucket, TimeSpan now)
    {
        if (now - _sweptAt > Flow.Period) Sweep(now);
        if (!_clients.TryGetValue(who.Name, out var client))
        {
            var name = _clients.Count < MaxClients ? who.Name : Others;
            client = CollectionsMarshal.GetValueRefOrAddDefault(_clients, name, out _) ??= new(name);
        }

        if (!client.Flows.TryGetValue(bucket, out var flow))
        {
            var fits = client.Flows.Count == 0 || (_count < MaxFlows && client.Flows.Count < MaxFlowsOfClient);
            if (!fits || !IsName(bucket)) bucket = Others;
            if (!client.Flows.TryGetValue(bucket, out flow)) (flow, _count) = (client.Flows[bucket] = new(client, bucket), _count + 1);
        }

        (flow.LastSender, flow.SeenAt) = (who, now);
        return flow;
    }

    public ImmutableArray<FlowReport> Report(TimeSpan now) =>
    [
        .. _clients.Values.SelectMany(static client => client.Flows.Values).Select(flow => flow.Report(now))
            .Where(static flow => flow.Requests + flow.Refused + flow.Waiting > 0),
    ];

    /// <summary>Other names are refused later. They must not take memory here, or show in the figures.</summary>
    private static bool IsName(string bucket) =>
        bucket.Length is > 0 and <= 64 && bucket.All(static each => char.IsAsciiLetterOrDigit(each) || each is '.' or '_' or '-');

    private void Sweep(TimeSpan now)
    {
        _sweptAt = now;
        foreach (var client in _clients.Values)
        {
            foreach (var flow in client.Flows.Values)
                if (flow.IsIdleAt(now) && client.Flows.Remove(flow.Bucket)) _count--;
            if (client.Flows.Count == 0) _clients.Remove(client.Name);
        }
    }
}
