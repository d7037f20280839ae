using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Identity;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Upgrade;

/// <summary>
/// Makes a catalog from the nodes' <see cref="OldMetadata"/> after a full stop. It is one decision, so a crash leaves all of it or
/// nothing. Until then no node serves. Used in the turns of the ring grain.
/// </summary>
internal sealed class CatalogImport(
    Peers peers, ClusterCatalog catalog, CatalogSync sync, RingAgreement agreement, OldMetadata old, OldPeers oldPeers,
    RangeCompleteness completeness, ILogger<ClusterCatalog> logger)
{
    private static readonly TimeSpan WaitForLast = TimeSpan.FromSeconds(5), WarnAfter = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ExportTimeout = TimeSpan.FromMinutes(1), LongestStart = TimeSpan.FromSeconds(20);

    private long? _waitingSince;
    private long? _oneAbsentSince;

    private DateTimeOffset Deadline => peers.Time.GetUtcNow() + peers.Options.RequestTimeout;

    /// <summary>The last node to start waits for the import, so that a cluster whose nodes are all ready serves.</summary>
    /// <exception cref="OrleansConfigurationException">Other nodes still run a release before 0.3.0.</exception>
    public async Task StartAsync()
    {
        var areAllThere = peers.Catalog.AwaitsImport && await catalog.InTurnAsync(FindAbsentAsync) is [];
        oldPeers.ThrowIfMet();
        if (areAllThere) await Waits.EndsWithinAsync(peers.Catalog.Known, LongestStart, peers.Time);
    }

    /// <summary>One attempt, while the node awaits the import.</summary>
    public async Task ContinueAsync()
    {
        if (await TryImportAsync() is { } obstacle && HasLasted(ref _waitingSince, WarnAfter)) logger.ImportWaits(obstacle);
    }

    private static string Lacks(List<string> absent) => $"It needs the metadata of: {string.Join(", ", absent)}. Start them. "
        + "A node that is lost for good can start with an empty directory.";

    /// <summary>Returns what is in the way, or null.</summary>
    private async Task<string?> TryImportAsync()
    {
        var absent = await FindAbsentAsync();
        if (CatalogRules.IsInForce(agreement.State.Catalog)) return null;
        if (oldPeers.Refusal is { } refusal) return refusal;
        if (!MayDoWithout(absent)) return Lacks(absent);
        if (old.IsWhole)
        {
            // Stores of the first releases pass for copies, which vote only if all members do. But there was no catalog to forget.
            completeness.CaughtUp(completeness.Lapses);
            completeness.HasDecided = true;
        }

        return peers.IsFirstMember ? await ImportAsync() : null;
    }

    private async Task<string?> ImportAsync()
    {
        var answers = await peers.AskAllAsync(
            peers.Ring.Snapshot.Nodes, static (IUpgradeGrain node) => node.ExportAsync(), ExportTimeout,
            (node, exception) => logger.CatalogNotSynced(node, exception.Reason()));
        var exports = answers.Where(static each => each.Value is not null)
            .ToDictionary(static each => each.Key, static each => CatalogChange.Read(each.Value!)[0]);
        var absent = peers.Ring.Snapshot.Nodes.Except(exports.Keys).ToList();
        // An absent node may have the only copy left of what another has lost.
        if (!MayDoWithout(absent) || (absent.Count > 0 && exports.Values.Any(static each => each.Level is null))) return Lacks(absent);
        var error = await catalog.DecideAsync(
            state => new(state.Level < FeatureLevel.Catalog ? OldMetadata.Join(exports.Values, state.Version + 1) : null), Deadline);
        if (error is not null) return error.Detail;
        logger.Imported(FeatureLevel.Catalog);
        // The last change travels with the ring's state, and this one may be large.
        await catalog.DecideAsync(static _ => new CatalogChange(), Deadline);
        return null;
    }

    /// <summary>It also fetches the catalog, if another node has it.</summary>
    private async Task<List<string>> FindAbsentAsync()
    {
        var reach = await sync.RunAsync(Deadline, waitsForAll: true);
        return [.. peers.Ring.Snapshot.Nodes.Except(reach.Nodes)];
    }

    /// <summary>Each acknowledged change has reached two nodes at least, so one may be absent.</summary>
    private bool MayDoWithout(List<string> absent) => absent is [] || (absent is [_] && HasLasted(ref _oneAbsentSince, WaitForLast));

    private bool HasLasted(ref long? since, TimeSpan time) => peers.Time.GetElapsedTime(since ??= peers.Time.GetTimestamp()) >= time;
}

/// <summary>Log messages of the import.</summary>
internal static partial class UpgradeLog
{
    [LoggerMessage(1904, LogLevel.Information, "The metadata is imported: the cluster has feature level {FeatureLevel}")]
    public static partial void Imported(this ILogger logger, int featureLevel);

    [LoggerMessage(1906, LogLevel.Warning, "The cluster serves nothing until it has imported the metadata of feature level 1. {Reason}")]
    public static partial void ImportWaits(this ILogger logger, string reason);
}
