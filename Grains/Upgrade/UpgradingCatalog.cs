using OrleansKv.AntiEntropy;
using OrleansKv.Catalog;
using OrleansKv.Coordination;
using OrleansKv.Ring;
using OrleansKv.Telemetry;

namespace OrleansKv.Upgrade;

/// <summary>
/// The catalog of a cluster that may still be at feature level 1. It finds out which level the cluster has, and raises it when all
/// nodes allow that. Until then it makes only calls that the last release knows.
/// </summary>
internal sealed class UpgradingCatalog : ClusterCatalog
{
    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(50), LongestSeal = TimeSpan.FromSeconds(15);

    private readonly LevelOne _old;
    private readonly AccessObject _access;
    private readonly RangeCompleteness _completeness;
    private readonly ILogger _logger;

    /// <summary>The process that holds the level back. Nothing is asked while it runs.</summary>
    private (string Node, SiloAddress? Silo)? _holder;

    /// <summary>Most nodes had met this one, and then none was at level 1. Only then may it begin an empty catalog.</summary>
    private volatile bool _isNewCluster;
    private long? _sealedAt;

    public UpgradingCatalog(
        Peers peers, RingAgreement agreement, CatalogJournal journal, CatalogSync sync, RangeCompleteness completeness, Random random,
        LevelOne old, AccessObject access, ILogger<ClusterCatalog> logger)
        : base(peers, agreement, journal, sync, completeness, random, logger) =>
        (_old, _access, _completeness, _logger) = (old, access, completeness, logger);

    private DateTimeOffset Deadline => Now + Peers.Options.RequestTimeout;

    private bool KnowsLevel => _isNewCluster || Peers.Catalog.State.Level > 0;

    public override async Task AttachAsync()
    {
        await _old.LoadAsync();
        await base.AttachAsync();
    }

    public override async Task JoinAsync()
    {
        // A node at level 1 asks too: the level may have risen while it was down.
        if (await MayUseCatalogAsync()) await base.JoinAsync();
        if (_old.IsInUse) await _old.JoinAsync();
    }

    public override async Task<CatalogReach> SyncAsync(DateTimeOffset deadline, bool waitsForAll = false)
    {
        if (Peers.Catalog.State.Level == 0 && !await Waits.EndsWithinAsync(Peers.Catalog.Known, deadline - Now, Peers.Time))
            return new(BucketLookup.NotKnown, []);
        return _old.IsInUse
            ? new(await _access.ReadAsync(deadline), [.. Peers.MembersAndSpares])
            : await base.SyncAsync(deadline, waitsForAll);
    }

    public override async Task<RequestError?> ChangeAsync(Func<CatalogState, Ruling> rule, DateTimeOffset deadline)
    {
        while (!KnowsLevel)
        {
            if (Now + Retry >= deadline)
                return new RequestError(KvErrorCode.QuorumNotMet, "A new node must first meet most of the other nodes.").NotDone();
            if (_completeness.IsRemembered) await Waits.EndsWithinAsync(InTurnAsync(MayUseCatalogAsync), deadline - Now, Peers.Time);
            if (!KnowsLevel) await Task.Delay(Retry, Peers.Time);
        }

        return await _old.RunAsync(
            () => _old.CommitAsync(rule(_old.State), deadline), () => base.ChangeAsync(rule, deadline), static error => error, deadline);
    }

    public override async Task MaintainAsync()
    {
        if (_old.IsInUse) await Task.WhenAll(_old.MaintainAsync(), RaiseAsync());
        else if (await MayUseCatalogAsync() && KnowsLevel) await base.MaintainAsync();
    }

    private static bool HoldsBack(NodeIntroduction node) => node.AllowedLevel < FeatureLevel.Catalog;

    private Task<Dictionary<string, T>> AskAsync<TGrain, T>(Func<TGrain, ValueTask<T>> ask, TimeSpan wait)
        where TGrain : IGrainWithStringKey =>
        Peers.AskAllAsync(Peers.MembersAndSpares, ask, wait, (node, exception) => _logger.CatalogNotSynced(node, exception.Reason()));

    private Task<Dictionary<string, NodeIntroduction>> IntroduceAsync() =>
        AskAsync(static (IRingAgreementGrain node) => node.IntroduceAsync(), Peers.Options.ReplicaTimeout);

    private bool IsMajority(IEnumerable<string> nodes) =>
        2 * nodes.Count(Peers.Ring.Snapshot.Ring.Contains) > Peers.Ring.Snapshot.Ring.Members.Length;

    /// <summary>A new store cannot tell by itself. False while too few nodes answer, or if the cluster is at level 1.</summary>
    private async Task<bool> MayUseCatalogAsync()
    {
        if (Peers.Catalog.State.Version > 0) return true;
        var (wasRemembered, nodes) = (_completeness.IsRemembered, await IntroduceAsync());
        if (nodes.Values.Any(static node => node.ClusterLevel >= FeatureLevel.Catalog)) return true;
        if (nodes.Values.Any(static node => node.ReleaseLevel == 0 || node.ClusterLevel == FeatureLevel.Oldest)
            || (IsMajority(nodes.Keys) && (nodes.Values.Any(HoldsBack) || _old.WasDamaged || _old.IsSealed)))
            _old.Begin();
        if (_old.IsInUse || !IsMajority(nodes.Keys)) return false;
        _isNewCluster |= wasRemembered;
        return true;
    }

    private async Task RaiseAsync()
    {
        if (!Peers.IsFirstMember || (!_old.IsSealed && !await SealAsync())) return;
        await base.SyncAsync(Deadline, waitsForAll: true);
        var exports = await AskAsync(static (IUpgradeGrain node) => node.ExportAsync(), TimeSpan.FromMinutes(1));
        // Every change has reached two nodes at least, so one that has died since the seal holds nothing up.
        var absent = Peers.MembersAndSpares.Where(node => exports.GetValueOrDefault(node) is null).ToList();
        if (absent.Count > 1 || !absent.TrueForAll(Peers.Nodes.IsDown))
        {
            if (Peers.Time.GetElapsedTime(_sealedAt ??= Peers.Time.GetTimestamp()) > LongestSeal)
                _logger.CatalogWorkFailed($"the feature level cannot rise without the metadata of {string.Join(", ", absent)}");
            return;
        }

        var all = CatalogImport.Join([.. exports.Values.OfType<CatalogRecord>().SelectMany(CatalogChange.Read)]);
        if (await base.ChangeAsync(state => new(state.Level == FeatureLevel.Oldest ? all : null), Deadline) is not null) return;
        _logger.LevelRaised(FeatureLevel.Catalog);
        // The last change travels with the ring's state, and this one may be large.
        await base.ChangeAsync(static state => new(state.Version == CatalogImport.Version ? new() : null), Deadline);
    }

    private async Task<bool> SealAsync()
    {
        var (ring, silos) = (Peers.Ring.Snapshot, Peers.MembersAndSpares.ToDictionary(static node => node, Peers.Nodes.AddressOf));
        if (!silos.Keys.All(Peers.IsReachable) || (_holder is var (holder, silo) && Equals(silos.GetValueOrDefault(holder), silo)))
            return false;
        var nodes = await IntroduceAsync();
        _holder = nodes.FirstOrDefault(static each => HoldsBack(each.Value)).Key is { } name ? (name, silos.GetValueOrDefault(name)) : null;
        if (_holder is not null || !silos.Keys.All(nodes.ContainsKey)) return false;
        await base.ChangeAsync(
            state => new(state.Version == 0 && Peers.Ring.Snapshot == ring ? new() { Level = FeatureLevel.Oldest } : null), Deadline);
        return _old.IsSealed;
    }
}
