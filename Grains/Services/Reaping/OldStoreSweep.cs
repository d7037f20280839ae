using OrleansKv.Coordination.Quorums;
using OrleansKv.Reaping;
using OrleansKv.Storage;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Reaping;

/// <summary>
/// Stores a node's horizon, and takes a node that is behind it through its ranges. It sleeps while nothing changes. Runs in the turns of
/// the node's <see cref="ReapGrain"/>.
/// </summary>
internal sealed class OldStoreSweep(
    NodeHorizon horizon, ReapedVersionsByRange replicas, RangeCompleteness completeness, INodeStore store, Peers peers,
    ILogger<ReapGrain> logger)
{
    private const int RangesAtOnce = 8;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>An obstacle is logged when it has lasted so long.</summary>
    private static readonly TimeSpan LongWait = TimeSpan.FromSeconds(30);

    private long _changed;

    /// <summary>Why ranges are withheld; null if none is.</summary>
    public string? WaitsFor { get; private set; }

    /// <summary>A node that has left gets no records, so it waits for nobody. Otherwise the horizon could outrun it.</summary>
    private bool IsMember => peers.Ring.Snapshot.Contains(peers.Node);

    public async Task RunAsync(CancellationToken stopping)
    {
        using var wakes = stopping.Register(horizon.Wake);
        for (var changed = horizon.Changed; !stopping.IsCancellationRequested; changed = horizon.Changed)
        {
            var isSaved = await horizon.SaveAsync();
            if (horizon.State.IsBehind) await SweepAsync(horizon.State, stopping);
            else await (isSaved ? changed : Task.Delay(RetryInterval, peers.Time, CancellationToken.None));
        }
    }

    /// <summary>Ends when all ranges are released, or there is a later horizon.</summary>
    private async Task SweepAsync(KeptHorizon state, CancellationToken stopping)
    {
        var (began, isTold) = (peers.Time.GetTimestamp(), false);
        long? quietSince = null;
        while (horizon.State.Reached == state.Reached && !stopping.IsCancellationRequested)
        {
            var obstacle = FindObstacle(state.Reached);
            quietSince = obstacle is null ? quietSince ?? peers.Time.GetTimestamp() : null;
            // Until then, a request may carry what it had read from an old store, and bring it back.
            if (quietSince is { } since && (!IsMember || peers.Time.GetElapsedTime(since) >= peers.Options.RequestTimeout))
            {
                obstacle = await Fallible.FailureOfAsync(() => SweepRangesAsync(state, stopping), "a node did not answer in time");
                if (obstacle is null) break;
            }

            WaitsFor = $"its store is old, and may hold reaped values: {obstacle ?? "it is about to remove them"}";
            if (!isTold && obstacle is not null && (isTold = peers.Time.GetElapsedTime(began) >= LongWait)) logger.OldStoreWaits(obstacle);
            await Task.Delay(RetryInterval, peers.Time, CancellationToken.None);
            await horizon.SaveAsync();
        }

        WaitsFor = null;
    }

    /// <summary>The node must know the homes of its keys, and no peer may still take its own old store for current.</summary>
    private string? FindObstacle(ReapHorizon reached)
    {
        var ring = peers.Ring.Snapshot;
        if (ReapHorizon.StartOf(ring.Version + 1) <= reached.Number || !peers.Catalog.Known.IsCompleted
            || peers.Catalog.State.Version < ring.State.CatalogVersion)
            return "it has not got the present ring and catalog yet";
        return IsMember && horizon.UnawarePeer is { } peer ? $"node {peer} may be old too, and has not heard so" : null;
    }

    private async Task SweepRangesAsync(KeptHorizon state, CancellationToken stopping)
    {
        var held = (await peers.ListOwnRangesAsync(store)).ToHashSet();
        foreach (var empty in Enumerable.Range(0, peers.Ring.Snapshot.KeyRanges).Except(held)) horizon.Cleared(empty, state.Reached);
        var (ranges, sweeps) = (new Queue<int>(held.Where(completeness.IsWithheld)), new List<Task>());
        await Task.WhenAll(Enumerable.Range(0, RangesAtOnce).Select(async _ =>
        {
            // One range that fails holds up no other.
            while (ranges.TryDequeue(out var range))
            {
                var sweep = SweepRangeAsync(range, state, stopping);
                sweeps.Add(sweep);
                await sweep.ConfigureAwait(Turns.InTurn);
            }
        }));
        await Task.WhenAll(sweeps);
        horizon.ClearedAll(state.Reached);
        if (_changed > 0) logger.OldStoreSwept(_changed);
        _changed = 0;
    }

    private async Task SweepRangeAsync(int range, KeptHorizon state, CancellationToken stopping)
    {
        await peers.OpenOwnAsync(range);
        var changed = await replicas[range].RemoveAsync(state, stopping);
        _changed += changed;
        horizon.Cleared(range, state.Reached);
    }
}
