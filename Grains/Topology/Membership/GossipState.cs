// Membership by gossip, with a phi accrual failure detector. Nodes exchange digests, and then the records that one of them lacks. The
// result decides whom a request waits for. It never changes the ring.
//
// Invariants:
// 1. Only a member itself raises its incarnation, its heartbeat and the version of its facts. Others can only mark an incarnation as down.
// 2. Of two records, the higher incarnation wins. Within one incarnation, status, heartbeat and facts each only move forward. So the merge
//    is a join, and lost, repeated or reordered messages do no harm.
// 3. A suspicion is one node's opinion of one incarnation, and a newer heartbeat clears it. Down is part of the record and spreads, and
//    only a higher incarnation clears it.
// 4. A node declares a member down only when it and a majority of the members that are not down have suspected it for SuspicionTime. The
//    opinions of suspected members do not count. So a minority that is cut off declares nobody down. With a timeout alone, it would declare
//    all others down, and spread that when the partition heals.
// 5. A node that hears that it is suspected or down, or of a record of itself that is ahead of its own, refutes that with a higher
//    incarnation.
// 6. A node that was paused itself judges nobody until its next round, and does not count the pause as the others' silence.

namespace OrleansKv.Topology.Membership;

/// <summary>
/// A node's view of all members, and its side of push-pull gossip. Times are arguments, from a monotonic clock. Not thread-safe. This part
/// holds the records, and the other part detects failures.
/// </summary>
internal sealed partial class GossipState
{
    private readonly string _node;
    private readonly GossipOptions _options;
    private readonly Random _random;
    private readonly List<Member> _members = [];
    private readonly Dictionary<string, Member> _byName = new(StringComparer.Ordinal);
    private readonly ImmutableArray<MembershipChange>.Builder _changes = ImmutableArray.CreateBuilder<MembershipChange>();
    private readonly HashSet<string> _forgotten = new(StringComparer.Ordinal);
    private readonly Member _self;
    private TimeSpan _lastTick;

    /// <summary>The state of a node that starts.</summary>
    /// <param name="node">The node's name, one of the members'.</param>
    /// <param name="incarnation">Its incarnation, higher than in any earlier process.</param>
    /// <param name="members">The members that are known beforehand.</param>
    /// <param name="options">The settings.</param>
    /// <param name="random">Chooses peers.</param>
    /// <param name="now">The time.</param>
    public GossipState(string node, long incarnation, IEnumerable<RingMember> members, GossipOptions options, Random random, TimeSpan now)
    {
        (_node, _options, _random, _lastTick) = (node, options, random, now);
        foreach (var member in members)
        {
            var facts = new MemberFacts(0, member.Zone, member.Weight, 0, 0, []);
            Add(new MemberRecord(member.Node, member.Node == node ? incarnation : 0, MemberStatus.Alive, 0, facts), now);
        }
        _self = _byName[node];
    }

    /// <summary>The node's own record.</summary>
    public MemberRecord Own => _self.Record;

    /// <summary>How many members the node knows, itself included.</summary>
    public int Count => _members.Count;

    /// <summary>A member's record; null for an unknown node.</summary>
    public MemberRecord? Find(string node) => _byName.GetValueOrDefault(node)?.Record;

    /// <summary>A member's status, including this node's own suspicion; null for an unknown node.</summary>
    public MemberStatus? StatusOf(string node) => _byName.GetValueOrDefault(node)?.Status;

    /// <summary>Forgets members for good, and ignores later gossip about them.</summary>
    public void Forget(IEnumerable<string> nodes)
    {
        foreach (var node in nodes)
            if (node != _node && _forgotten.Add(node) && _byName.Remove(node, out var member)) _members.Remove(member);
    }

    /// <summary>States what the node says of itself; gossiped from the next round on.</summary>
    /// <param name="ringVersion">The version of the ring that it goes by.</param>
    /// <param name="completeRanges">How many key ranges it holds complete.</param>
    public void Tell(long ringVersion, int completeRanges) => Tell(ringVersion, completeRanges, Own.Facts.CatalogVersion);

    internal void Tell(long ringVersion, int completeRanges, long catalogVersion)
    {
        var facts = Own.Facts with { RingVersion = ringVersion, CompleteRanges = completeRanges, CatalogVersion = catalogVersion };
        if (facts != Own.Facts) _self.Record = Own with { Facts = facts with { Version = facts.Version + 1 } };
    }

    /// <summary>States why the node leaves its roles to others; null if it does not.</summary>
    internal void Tell(NodeCondition? condition)
    {
        var facts = Own.Facts with { Condition = condition, HasCheckups = true };
        if (facts != Own.Facts) _self.Record = Own with { Facts = facts with { Version = facts.Version + 1 } };
    }

    /// <summary>States where the node is being refilled; gossiped from the next round on.</summary>
    internal void TellGaps(RangeGaps? gaps)
    {
        if (gaps != Own.Facts.Gaps) _self.Record = Own with { Facts = Own.Facts with { Gaps = gaps, Version = Own.Facts.Version + 1 } };
    }

    /// <summary>States where clients find the node. It travels with the facts, so only when those change.</summary>
    internal void TellUrl(string? url)
    {
        if (url != Own.Facts.Url) _self.Record = Own with { Facts = Own.Facts with { Url = url, Version = Own.Facts.Version + 1 } };
    }

    /// <summary>States when the node's certificates expire.</summary>
    internal void TellCertificates(CertificateEnds? ends)
    {
        var facts = Own.Facts;
        if (ends != facts.Certificates) _self.Record = Own with { Facts = facts with { Certificates = ends, Version = facts.Version + 1 } };
    }

    /// <summary>States the change of the ring that the node waits for.</summary>
    internal void TellWish(RingChange? wish)
    {
        if (wish != Own.Facts.Wish) _self.Record = Own with { Facts = Own.Facts with { Wish = wish, Version = Own.Facts.Version + 1 } };
    }

    /// <summary>
    /// The peers of this round: one that is alive, now and then a seed, and now and then one that is suspected or is down. Without
    /// the latter, two groups that took each other for dead would never meet again.
    /// </summary>
    /// <param name="isCallable">Tells which nodes are worth calling; null: all.</param>
    public ImmutableArray<string> ChoosePeers(Func<string, bool>? isCallable = null)
    {
        var (alive, others) = (new List<string>(_members.Count), new List<string>());
        foreach (var member in _members)
        {
            if (member == _self || isCallable?.Invoke(member.Record.Node) == false) continue;
            (member.Status == MemberStatus.Alive ? alive : others).Add(member.Record.Node);
        }

        var peers = new List<string>(3);
        AddOne(alive);
        if (_random.NextDouble() < _options.SeedChance) AddOne([.. _options.Seeds.Where(seed => seed != _node && isCallable?.Invoke(seed) != false)]);
        if (_random.NextDouble() < _options.DownChance || alive.Count == 0) AddOne(others);
        return [.. peers.Distinct()];

        void AddOne(List<string> candidates)
        {
            if (candidates.Count > 0) peers.Add(candidates[_random.Next(candidates.Count)]);
        }
    }

    /// <summary>
    /// The digest that opens an exchange. If not all members fit, it has this node and a run of others from a random start.
    /// </summary>
    public GossipDigest Digest()
    {
        RefreshOpinions();
        var count = Math.Min(_members.Count, _options.MaxDigests);
        // A random start, so that a bounded reply leaves out other members each time.
        var members = Enumerable.Range(_random.Next(_members.Count), _members.Count).Select(at => _members[at % _members.Count]);
        var others = members.Where(member => member != _self).Take(count - 1).Select(static member => member.Record.Digest());
        return new GossipDigest([Own.Digest(), .. others], count == _members.Count);
    }

    /// <summary>Merges what is newer in a digest, and builds the reply.</summary>
    public GossipReply Answer(GossipDigest digest, TimeSpan now)
    {
        RefreshOpinions();
        var newer = ImmutableArray.CreateBuilder<MemberDigest>();
        var records = new List<MemberRecord>();
        var wanted = new List<string>();
        var unnamed = _members.Count;
        foreach (var received in digest.Members)
        {
            if (!_byName.TryGetValue(received.Node, out var member))
            {
                if (_members.Count < _options.MaxMembers && !_forgotten.Contains(received.Node)) wanted.Add(received.Node);
                continue;
            }

            unnamed--;
            if (received.Incarnation > member.Record.Incarnation && member != _self)
            {
                wanted.Add(received.Node);
                continue;
            }

            Merge(member, received, now);
            var known = member.Record;
            if (received.Incarnation < known.Incarnation || received.FactsVersion < known.Facts.Version) records.Add(known);
            else if (received.FactsVersion > known.Facts.Version) wanted.Add(received.Node);
            else if (received.Status < known.Status || received.Heartbeat < known.Heartbeat) newer.Add(known.Digest());
        }

        if (digest.IsWhole && unnamed > 0)
        {
            var named = digest.Members.Select(static member => member.Node);
            foreach (var member in _members.ExceptBy(named, static member => member.Record.Node)) records.Add(member.Record);
        }
        Judge(now);
        return new GossipReply(newer.ToImmutable(), [.. records.Take(_options.MaxRecords)], [.. wanted.Take(_options.MaxRecords)]);
    }

    /// <summary>Merges the reply to a digest. Returns the records that it asks for; null if there are none.</summary>
    public GossipDelta? Receive(GossipReply reply, TimeSpan now)
    {
        foreach (var newer in reply.Newer)
            if (_byName.TryGetValue(newer.Node, out var member)) Merge(member, newer, now);
        foreach (var record in reply.Records) Merge(record, now);
        Judge(now);
        if (reply.Wanted.IsEmpty) return null;

        RefreshOpinions();
        ImmutableArray<MemberRecord> records = [.. reply.Wanted.Select(Find).OfType<MemberRecord>().Take(_options.MaxRecords)];
        return records.IsEmpty ? null : new GossipDelta(records);
    }

    /// <summary>Takes the records that end an exchange.</summary>
    public void Receive(GossipDelta delta, TimeSpan now)
    {
        foreach (var record in delta.Records) Merge(record, now);
        Judge(now);
    }

    /// <summary>What happened to members since it was last asked for.</summary>
    public ImmutableArray<MembershipChange> TakeChanges() => _changes.DrainToImmutable();

    /// <summary>All members as the node sees them, in the order in which it got to know them.</summary>
    public ImmutableArray<MemberState> Members(TimeSpan now)
    {
        var suspecting = Suspecting();
        return [.. _members.Select(member => new MemberState(
            member.Record,
            member.Status,
            member == _self ? 0 : member.Detector.Phi(now),
            now - member.StatusSince,
            now - (member == _self ? _lastTick : member.Detector.LastArrival),
            [.. suspecting[member.Suspicion].Order(StringComparer.Ordinal)]))];
    }

    /// <summary>Merges a digest, which counts only for the known incarnation. Newer incarnations and facts arrive as records.</summary>
    private void Merge(Member member, MemberDigest received, TimeSpan now)
    {
        if (member == _self) Defend(received);
        else if (received.Incarnation == member.Record.Incarnation) Replace(member, MemberRecords.Merge(member.Record, received.Status, received.Heartbeat), now);
    }

    private void Merge(MemberRecord received, TimeSpan now)
    {
        if (received.Node == _node)
        {
            Defend(received.Digest());
        }
        else if (_byName.TryGetValue(received.Node, out var member))
        {
            Replace(member, MemberRecords.Merge(member.Record, received), now);
        }
        else if (_members.Count < _options.MaxMembers && !_forgotten.Contains(received.Node))
        {
            Add(received, now);
            HearOpinions(received);
        }
    }

    private void Replace(Member member, MemberRecord record, TimeSpan now)
    {
        var before = member.Record;
        if (ReferenceEquals(before, record)) return;
        member.Record = record;
        var isNewLife = record.Incarnation > before.Incarnation;
        Invariants.Assert(record.Incarnation >= before.Incarnation, "A member's incarnation never falls.");
        Invariants.Assert(
            isNewLife || (record.Heartbeat >= before.Heartbeat && record.Status >= before.Status),
            "Within an incarnation, a member's heartbeat and status only move forward.");
        if (isNewLife || record.Heartbeat > before.Heartbeat) Heard(member, isNewLife, now);
        if (record.Status != before.Status) StatusChanged(member, before.Status, now);
        if (!ReferenceEquals(record.Facts, before.Facts)) HearOpinions(record);
    }

    private void Add(MemberRecord record, TimeSpan now)
    {
        var member = new Member(record, new PhiAccrualDetector(_options, now), now);
        _members.Add(member);
        _byName.Add(record.Node, member);
    }

    private void Changed(MembershipEventKind kind, MemberRecord record) => _changes.Add(new MembershipChange(kind, record.Node, record.Incarnation));
}
