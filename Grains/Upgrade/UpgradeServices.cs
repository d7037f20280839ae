using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Catalog;
using OrleansKv.Coordination;
using OrleansKv.Logging;
using OrleansKv.Replication;
using OrleansKv.Ring;
using OrleansKv.Telemetry;
using OrleansKv.Versioning;

namespace OrleansKv.Upgrade;

/// <summary>Replaces five services by ones that also work at feature level 1. A release without that level needs none of this.</summary>
internal static class UpgradeServices
{
    public static void AddUpgrade(this IServiceCollection services) => services
        .AddSingleton<BucketCache>().AddSingleton<BucketObjects>().AddSingleton<BucketDecisions>().AddSingleton<AccessObject>()
        .AddSingleton<LevelOne>()
        .AddSingleton<ClusterCatalog, UpgradingCatalog>()
        .AddSingleton<BucketLookup, UpgradingLookup>()
        .AddSingleton<BucketChanges, UpgradingChanges>()
        .AddSingleton<ReplicationTable, UpgradingLinks>()
        .LogSparingly<BucketLookup>();
}

internal sealed class UpgradingLookup(Peers peers, ClusterCatalog catalog, BucketsInUse inUse, LevelOne old, BucketObjects objects)
    : BucketLookup(peers, catalog, inUse)
{
    public override ValueTask<(RequestError? Error, BucketProperties? Properties)> FindAsync(string bucket, DateTimeOffset deadline) =>
        old.IsInUse ? FindOldAsync(bucket, deadline) : base.FindAsync(bucket, deadline);

    public override bool HasType(string bucket) => old.IsInUse ? objects.HasType(bucket) : base.HasType(bucket);

    public override Task<BucketResult> ReadAsync(string bucket, DateTimeOffset deadline) =>
        old.IsInUse ? objects.ReadAsync(bucket, deadline) : base.ReadAsync(bucket, deadline);

    /// <summary>A strong bucket goes by what a quorum has confirmed.</summary>
    private async ValueTask<(RequestError? Error, BucketProperties? Properties)> FindOldAsync(string bucket, DateTimeOffset deadline)
    {
        var found = await objects.FindAsync(bucket, deadline);
        return found.Properties?.Consistency == Consistency.Strong ? await objects.FindAsync(bucket, deadline, isStrict: true) : found;
    }
}

internal sealed class UpgradingChanges : BucketChanges
{
    private readonly Peers _peers;
    private readonly LevelOne _old;
    private readonly BucketObjects _objects;
    private readonly BucketDecisions _decisions;
    private readonly ILogger _logger;

    public UpgradingChanges(
        Peers peers, ClusterCatalog catalog, BucketLookup lookup, HybridLogicalClock clock, LevelOne old, BucketObjects objects,
        BucketDecisions decisions, CatalogJournal journal, Random random, ILogger<ClusterCatalog> logger)
        : base(peers, catalog, lookup, clock, journal, random, logger) =>
        (_peers, _old, _objects, _decisions, _logger) = (peers, old, objects, decisions, logger);

    public override Task<BucketResult> SetAsync(
        string bucket, BucketProperties asked, Func<BucketEntry, bool> stays, DateTimeOffset deadline, long? written = null,
        BucketProperties? expected = null) =>
        _old.RunAsync(
            () => SetOldAsync(bucket, asked with { DeadNodes = null }, stays, deadline),
            () => base.SetAsync(bucket, asked, stays, deadline, written, expected), static error => new(error, null), deadline);

    public override Task EndOldReservationsAsync() => _old.IsInUse ? Task.CompletedTask : base.EndOldReservationsAsync();

    public override async Task<(bool HasKeys, List<string> Absent)> FindKeysAsync(
        string bucket, Func<List<string>, bool> mayBeAbsent, DateTimeOffset deadline)
    {
        if (!_old.IsInUse) return await base.FindKeysAsync(bucket, mayBeAbsent, deadline);
        var nodes = _peers.Ring.Snapshot.Nodes.ToList();
        var answers = await _peers.AskAllAsync(
            nodes, (IRingGrain node) => node.HasKeysAsync(bucket), 2 * Waits.Half(_peers, deadline),
            (node, exception) => _logger.BucketsNotAsked(node, exception.Reason()));
        return (answers.ContainsValue(true), [.. nodes.Except(answers.Keys)]);
    }

    private async Task<BucketResult> SetOldAsync(
        string bucket, BucketProperties wanted, Func<BucketEntry, bool> stays, DateTimeOffset deadline)
    {
        if (wanted.QuotaBytes is not null)
            return new(RequestRules.Invalid("A quota needs feature level 2. Finish the upgrade of all nodes first.").NotDone(), null);
        if (await _objects.ReadAsync(bucket, deadline) is { Error: not null } failed) return failed;
        if (Staying() is null && wanted.Kind().IsLinearizable && await _decisions.CreateAsync(bucket, wanted, deadline) is { } error)
            return new(error, null);
        return Staying() ?? await _objects.WriteAsync(bucket, wanted, deadline);

        BucketResult? Staying() => _peers.Catalog.Find(bucket) is { Properties: { } own } entry && stays(entry) ? new(null, own) : null;
    }
}

/// <summary>Until the catalog sets the links, nodes tell each other of them, and the later entry wins.</summary>
internal sealed class UpgradingLinks(ReplicationOptions options) : ReplicationTable(options)
{
    /// <summary>Removed links that are remembered, so that a node which was away does not bring them back.</summary>
    private const int MaxRemoved = 1_000;

    private readonly Lock _lock = new();
    private bool _hasCatalog;

    public override void SetLinks(ImmutableArray<ClusterLink> links)
    {
        lock (_lock) _hasCatalog = true;
        base.SetLinks(links);
    }

    public override void Learn(ReplicationState news)
    {
        lock (_lock)
        {
            if (!_hasCatalog && !news.Links.IsEmpty)
            {
                var links = Join(State.Links, news.Links, static each => each.Name, static each => (each.Version, each.IsPaused ? 1 : 0));
                var removed = links.Where(static each => each.Target is null).OrderByDescending(static each => each.Version);
                base.SetLinks(links.RemoveRange(removed.Skip(MaxRemoved)));
            }
        }

        base.Learn(news);
    }
}
