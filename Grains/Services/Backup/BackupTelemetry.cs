using OrleansKv.Coordination.Quorums;

namespace OrleansKv.Services.Backup;

/// <summary>Log messages of backups: event ids 1940 to 1949.</summary>
internal static partial class BackupLog
{
    [LoggerMessage(1940, LogLevel.Debug, "Node {Node} did not answer a backup's read of range {Range}: {Reason}")]
    public static partial void NotReadForBackup(this ILogger logger, string node, int range, string reason);

    [LoggerMessage(1941, LogLevel.Debug, "Node {Node} did not answer a backup's call for its history or a cut: {Reason}")]
    public static partial void NotFollowedForBackup(this ILogger logger, string node, string reason);
}

internal static class BackupMetrics
{
    public static readonly NodeSources<BackupAge> Nodes = new();

    static BackupMetrics() => KvMetrics.Meter.CreateObservableGauge(
        "kv.backup.age", static () => Nodes.Measure(static age => age.Seconds), "s",
        "Time since the cluster's last complete backup began, at least 1; 0 if it has had none.");
}

/// <summary>The age of the last complete backup. It comes from the catalog, so it survives restarts and all nodes agree.</summary>
internal sealed class BackupAge(Peers peers) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>0 means "never", so a fresh backup is 1 second old.</summary>
    public long Seconds => peers.Catalog.State.LastBackup is > 0 and var began
        ? Math.Max(1_000, peers.Time.GetUtcNow().ToUnixTimeMilliseconds() - began) / 1_000
        : 0;

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(BackupAge), ServiceLifecycleStage.Active, _ => Task.FromResult(BackupMetrics.Nodes.Add(peers.Node, this)), _ =>
        {
            Dispose();
            return Task.CompletedTask;
        });

    public void Dispose() => BackupMetrics.Nodes.Remove(this);
}
