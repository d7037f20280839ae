using OrleansKv.Scrub;
using OrleansKv.Storage;
using OrleansKv.Storage.Log;

namespace OrleansKv.Services.Scrub;

/// <summary>Log messages of scrubs: event ids 1224 to 1229.</summary>
internal static partial class ScrubLog
{
    [LoggerMessage(1224, LogLevel.Information, "Node {Node} begins to scrub its store")]
    public static partial void ScrubBegan(this ILogger logger, string node);

    [LoggerMessage(1225, LogLevel.Information, "Node {Node} has scrubbed {Bytes} bytes: {Damaged} records damaged, {Repaired} repaired")]
    public static partial void ScrubEnded(this ILogger logger, string node, long bytes, long damaged, long repaired);

    [LoggerMessage(1226, LogLevel.Error, "Node {Node} has {Lost} damaged records that no replica can repair; 'kv scrub' names their keys")]
    public static partial void KeysLost(this ILogger logger, string node, long lost);

    [LoggerMessage(1227, LogLevel.Warning, "Node {Node} could not repair {Waiting} damaged records yet; anti-entropy goes on trying")]
    public static partial void RepairsWait(this ILogger logger, string node, long waiting);

    [LoggerMessage(1228, LogLevel.Warning, "The scrub of node {Node} is held up, and goes on later: {Reason}")]
    public static partial void ScrubHeldUp(this ILogger logger, string node, string reason);

    [LoggerMessage(1229, LogLevel.Debug, "Node {Node} did not answer a call of a scrub: {Reason}")]
    public static partial void ScrubCallFailed(this ILogger logger, string node, string reason);
}

/// <summary>Only a node whose store has a scrub has these.</summary>
internal static class ScrubMetrics
{
    public static readonly NodeSources<ScrubProgress> Nodes = new();

    static ScrubMetrics()
    {
        Show(
            "kv.scrub.age", "s", "Time since the node's last scrub ended, or before the first, since it could have run one.",
            static node => node.AgeSeconds);
        Show("kv.scrub.interval", "s", "The time between scrubs; 0 if they run only on request.", static node => node.IntervalSeconds);
        Show("kv.scrub.unrepaired", "{key}", "Keys that are known to be damaged on the node now.", static node => node.DamagedKeys);
    }

    private static void Show(string name, string unit, string description, Func<ScrubProgress, long> figure) =>
        KvMetrics.Meter.CreateObservableGauge(name, () => Nodes.Measure(figure), unit, description);
}

/// <summary>How a node's scrubs stand. Its <see cref="ScrubGrain"/> writes it, and any thread may read it.</summary>
internal sealed class ScrubProgress(INodeStore store, AntiEntropyOptions options, TimeProvider time)
{
    private volatile ScrubState _state = new();

    /// <summary>Kept, because a metric may be read after the store is closed.</summary>
    public LogScrub? Log => field ??= store.Scrub;

    public ScrubState State { get => _state; set => _state = value; }

    public long AgeSeconds => Math.Max(0, (long)((time.GetUtcNow() - State.Ended)?.TotalSeconds ?? 0));

    public long IntervalSeconds => (long)options.ScrubInterval.TotalSeconds;

    public long DamagedKeys => Log?.DamagedKeys ?? 0;

    public ScrubStatus Status => Log is { } log && State is var state
        ? new ScrubStatus(
            Supported: true, state.Passes, state.Passes > 0 ? AgeSeconds : null, PercentOf(state.Running, log), state.IsQueued,
            log.DamagedKeys, state.Last)
        : new ScrubStatus(Supported: false);

    private static int? PercentOf(ScrubPass? pass, LogScrub log) => pass is null ? null
        : pass.Next is { } next ? (int)(100 * pass.Bytes / Math.Max(1, pass.Bytes + log.BytesLeft(next, pass.LastSegment)))
        : 100;
}
