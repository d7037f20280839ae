using System.Reflection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Usage;
using OrleansKv.Deletions;
using OrleansKv.Listing;
using OrleansKv.Pinning;
using OrleansKv.Services.Access;
using OrleansKv.Services.Deletions;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;
using OrleansKv.Usage;

namespace OrleansKv.Hosting;

/// <summary>Answers questions about the cluster, and starts deletions, on the silo that took the call.</summary>
internal sealed class ClusterGrain(
    CurrentRing currentRing, IOptions<ClusterOptions> cluster, IMemberStates states, Peers peers, BucketLookup buckets,
    DeletionRequests deletions, BucketCounter counter, FewerCopies fewerCopies, CatalogDoubt doubt, HealthChecks health,
    NodeDrains drains, PeerTrust trust)
    : WorkerGrain, IClusterGrain, IDeletionGrain, IHealthGrain, IDrainGrain, IUsageGrain, IOpenToClients
{
    private static readonly string Release =
        typeof(ClusterGrain).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "unknown";

    ValueTask<DeletionsResult> IDeletionGrain.StartAsync(string bucket, DeletionScope scope, string? prefix) =>
        deletions.StartAsync(bucket, scope, prefix);

    ValueTask<DeletionsResult> IDeletionGrain.TrimAsync(string bucket, string partition, string? to) =>
        deletions.TrimAsync(bucket, partition, to);

    ValueTask<DeletionsResult> IDeletionGrain.ListAsync(string bucket) => deletions.ListAsync(bucket);

    ValueTask<DrainReply> IDrainGrain.SetDrainedAsync(string node, bool isDrained) => drains.SetAsync(node, isDrained);

    ValueTask<UsageResult> IUsageGrain.GetAsync(string bucket) => counter.CountAsync([bucket]);

    ValueTask<UsageResult> IUsageGrain.GetManyAsync(ImmutableArray<string> names) => names.IsDefault || names.Length > ListLimits.MaxPage
        ? new(new UsageResult(RequestRules.Invalid($"A request may count up to {ListLimits.MaxPage} buckets."), []))
        : counter.CountAsync(names.Where(Caller.MayList));

    public ValueTask<ClusterView> GetClusterAsync()
    {
        var ring = currentRing.Snapshot;
        var options = peers.Options;
        var beliefs = states.Current;
        var age = peers.Time.GetUtcNow() - beliefs.At;
        var members = ring.Ring.Members.Select(static member => (member.Node, member.Zone, member.Weight, Role: NodeRole.Member));
        // Those of whom ranges still move away, and those that gossip knows beside them.
        var others = ring.Nodes.Union(beliefs.Members.Select(static member => member.Record.Node)).Where(node => !ring.Ring.Contains(node)).Order(StringComparer.Ordinal).Select(node =>
        {
            var facts = beliefs.Find(node)?.Record.Facts;
            return (Node: node, Zone: facts?.Zone ?? RingMember.DefaultZone, Weight: facts?.Weight ?? 1, Role: ring.Contains(node) ? NodeRole.Leaving : NodeRole.Spare);
        });
        // Without a majority, gossip never declares a node down. A dead node must not show as up for that.
        var hasMajority = beliefs.Members.Count(static member => member.Status == MemberStatus.Alive)
            > beliefs.Members.Count(static member => member.Status == MemberStatus.Suspect);
        var nodes = members.Concat(others).Select(node =>
        {
            var isDown = hasMajority ? peers.StandingOf(node.Node) == Standing.Down : peers.StandingOf(node.Node) >= Standing.Away;
            var address = isDown ? null : peers.Nodes.AddressOf(node.Node);
            return new NodeView(
                node.Node, node.Zone, node.Weight, address is null ? NodeStatus.Down : NodeStatus.Up, address?.ToParsableString(), BeliefOf(beliefs, node.Node, age))
            {
                Role = node.Role,
                // What a node said before it went down says nothing of it now.
                Condition = address is null ? null : beliefs.Find(node.Node)?.Record.Facts.Condition,
                // But an expired certificate may be why it seems down.
                Troubles = beliefs.Find(node.Node)?.Record.Facts.Certificates?.TroublesAt(peers.Time.GetUtcNow()),
            };
        });
        var view = new ClusterView(
            cluster.Value.ClusterId, peers.Node, Release, ring.Ring.KeyRanges, ring.Version, buckets.Defaults, options.MaxValueBytes, []);
        // Whoever may administer a bucket needs its defaults.
        return ValueTask.FromResult(Caller.MayMonitor ? view with { Nodes = [.. nodes] } : view with { AnsweredBy = "", Version = "" });
    }

    public async ValueTask<ClusterView> GetNodesAsync()
    {
        var view = await GetClusterAsync();
        var names = view.Nodes.Select(static node => node.Node);
        var fewer = fewerCopies.FindAsync();
        // Requests wait for the catalog of a node that has just started, so the level by which they are served must wait for it too.
        var known = Waits.EndsWithinAsync(peers.Catalog.Known, peers.Options.ReplicaTimeout, peers.Time);
        var reports = await peers.AskAllAsync(names, static (IRingGrain node) => node.GetReportAsync(), peers.Options.ReplicaTimeout);
        await known;
        var catalog = peers.Catalog.State;
        return view with
        {
            Nodes = [.. view.Nodes.Select(node => node with { Report = Shown(reports.GetValueOrDefault(node.Node)) })],
            Identity = catalog.Cluster,
            CatalogVersion = catalog.Version,
            ClusterLevel = peers.Level,
            ReleaseLevel = FeatureLevel.Latest,
            FewerCopies = await fewer,
            Raising = buckets.FindRaising(),
            CatalogDoubt = doubt.Reason,
            PeerProof = trust.Required,
            ConfiguredKeys = catalog.ConfiguredKeys(currentRing.Snapshot.Nodes) is { Length: > 1 } keys ? keys : null,
        };

        static NodeReport? Shown(NodeReport? report) =>
            report?.Scrub is { } scrub ? report with { Scrub = scrub.ShownTo(Caller.Key) } : report;
    }

    ValueTask<NodeHealth> IHealthGrain.GetHealthAsync() => new(health.Check() with { NodeId = IdOf(peers.Node) });

    public async ValueTask<RingView> GetRingAsync()
    {
        var ring = await GrainFactory.GetGrain<IRingGrain>(peers.Node).GetRingAsync();
        return ring with { Members = [.. ring.Members.Select(WithUrl)] };
    }

    public async ValueTask<LocateResult> LocateAsync(ObjectKey key, CancellationToken cancellationToken)
    {
        if (RequestRules.Check(key) is { } refusal) return new LocateResult(refusal, key, "", 0, 0, []);
        var deadline = peers.Time.GetUtcNow() + peers.Options.RequestTimeout;
        var bucket = await buckets.FindTrustedAsync(key.Bucket, deadline);
        if (bucket.Error is not null) return new LocateResult(bucket.Error, key, "", 0, 0, []);

        var ring = peers.Replicas.Ring;
        var hash = KeySpace.PositionOf(key, bucket.Properties!.PartitionBy);
        var range = KeySpace.RangeOf(hash, ring.KeyRanges);
        var homes = peers.Replicas.HomeReplicas(range, bucket.Properties!.N);
        var isTyped = bucket.Properties.Type is not null;
        var asked = await Task.WhenAll(
            homes.Select(home => AskAsync(home, key, new KeyRangeId(range, home.Node), ring.VersionOf(range), deadline, isTyped)));
        var fallbacks = ring.LayoutOf(range).PreferenceList.Skip(homes.Length)
            .Select(node => new ReplicaView(
                node, IsHome: false, peers.StandingOf(node) >= Standing.Away ? ReplicaState.Unreachable : ReplicaState.NotAsked, null, 0));
        return new LocateResult(null, key, RingViews.Position(hash), range, homes.Length, [.. asked, .. fallbacks]);
    }

    /// <summary>Also of a node that seems down: it may be this one that is cut off.</summary>
    private RingMemberView WithUrl(RingMemberView member) =>
        states.Current.Find(member.Node)?.Record.Facts.Url is { } url && IdOf(member.Node) is { } id
            ? member with { Url = url, NodeId = id }
            : member;

    private string? IdOf(string node) => peers.Catalog.State is { Version: > 0 } catalog ? AdvertisedUrl.IdOf(catalog.Cluster, node) : null;

    private static MemberView? BeliefOf(MemberSnapshot beliefs, string node, TimeSpan age)
    {
        if (beliefs.Find(node) is not { } state) return null;
        var record = state.Record;
        return new MemberView(
            state.Status, Math.Min(MemberView.MaxPhi, Math.Round(state.Phi, 2)), record.Incarnation, record.Heartbeat,
            Math.Round((state.HeartbeatAge + age).TotalSeconds, 3), beliefs.At - state.StatusAge, record.Facts.RingVersion, state.SuspectedBy);
    }

    private async Task<ReplicaView> AskAsync(
        ReplicaReference home, ObjectKey key, KeyRangeId id, long ringVersion, DateTimeOffset deadline, bool isTyped)
    {
        if (peers.StandingOf(home.Node) >= Standing.Away) return WithoutValue(home.Node, ReplicaState.Unreachable);
        try
        {
            if (isTyped) return await AskForCellsAsync(id, key, ringVersion, deadline);
            var reply = await home.ReadAsync(key, ringVersion).AsTask().WaitAsync(Waits.Replica(peers, deadline), peers.Time);
            return View(home.Node, reply, peers.Time.GetUtcNow());
        }
        catch (Exception)
        {
            // Whatever kept it from answering, this is what it comes to for a reader.
            return WithoutValue(home.Node, ReplicaState.Unreachable);
        }
    }

    /// <summary>Of a value of a data type, a replica is asked whether it has any part.</summary>
    private async Task<ReplicaView> AskForCellsAsync(KeyRangeId id, ObjectKey key, long ringVersion, DateTimeOffset deadline)
    {
        var request = new HeldNamesRequest(
            CellNames.BucketOf(key.Bucket), CellNames.PrefixOf(key.Key), null, 1, ringVersion, IsGrouped: true);
        var present = request with { IsGrouped = false, OnlyThere = true, At = peers.Time.GetUtcNow().ToUnixTimeMilliseconds() };
        var replica = GrainFactory.Replica<IReplicaListGrain>(id.Range, id.Node);
        var lists = await Task.WhenAll(replica.ListKeysAsync(present).AsTask(), replica.ListKeysAsync(request).AsTask())
            .WaitAsync(Waits.Replica(peers, deadline), peers.Time);
        if (lists.Any(static names => names.Status != ExchangeStatus.Ok)) return WithoutValue(id.Node, ReplicaState.Unreachable);
        var state = !lists[0].Keys.IsEmpty ? ReplicaState.Present : lists[1].Keys.IsEmpty ? ReplicaState.Missing : ReplicaState.Deleted;
        return new ReplicaView(id.Node, IsHome: true, state, null, state == ReplicaState.Present ? 1 : 0);
    }

    private static ReplicaView View(string node, ReadReply reply, DateTimeOffset now) => reply switch
    {
        { Status: ReadStatus.Found, Set: { } set } when set.Live(now) is { IsEmpty: false } live =>
            new(node, IsHome: true, ReplicaState.Present, TagOf(set, now), live.Length),
        { Status: ReadStatus.Found } => WithoutValue(node, ReplicaState.Deleted),
        { Status: ReadStatus.Corrupt } => WithoutValue(node, ReplicaState.Corrupt),
        { Status: ReadStatus.StaleRing } => WithoutValue(node, ReplicaState.Unreachable),
        _ => WithoutValue(node, ReplicaState.Missing),
    };

    private static string? TagOf(VersionSet set, DateTimeOffset now) =>
        RegisterRecords.ProposalOf(set) is { } held ? Register.TagOf(RegisterNotes.Read(held.Notes).Revision) : VersionSetTag.Of(set, now);

    private static ReplicaView WithoutValue(string node, ReplicaState state) => new(node, IsHome: true, state, null, 0);
}
