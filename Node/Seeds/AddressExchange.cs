using System.Collections.Concurrent;
using OrleansKv.Catalog;
using OrleansKv.Seeds;
using OrleansKv.Services.Access.Silos;
using OrleansKv.Time;
using OrleansKv.Topology.Identity;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Node.Seeds;

/// <summary>
/// Both sides of an address exchange. The caller sends its own address and a digest of its book. The other node answers with its own
/// address, and with its whole book if the digests differ. <see cref="NodeDiscovery"/> decides whom to ask, and when.
/// Both compare their cards first, so no address passes between two clusters.
/// </summary>
internal sealed class AddressExchange(
    ClusterIdentity cluster, NodeMembershipTable table, AddressWire wire, CurrentRing ring, IMemberStates members,
    OldPeers oldPeers, NodeIdentity identity, IClusterMembershipService orleans, TimeProvider time, ILogger<AddressExchange> logger)
{
    /// <summary>For each node, the process that was last met, and the own version that it was told.</summary>
    private readonly ConcurrentDictionary<string, (string Process, long Version)> _met = new(StringComparer.Ordinal);
    private volatile string? _lastFailure;

    /// <summary>Why the last failed exchange failed.</summary>
    public string? LastFailure => _lastFailure;

    /// <summary>Whether the node's first look for others has ended.</summary>
    public bool HasAskedSeeds { get; set; }

    /// <summary>Whether that process runs, and has this node's present address from an exchange between the two.</summary>
    public bool HasMet(NodeAddress other) =>
        other.State == ProcessState.Running && _met.GetValueOrDefault(other.Node) == (other.Process, table.Book.Own.Version);

    /// <summary>Asks the nodes at a seed's present addresses. Returns the replies.</summary>
    public async Task<AddressMessage[]> AskAsync(Seed seed, CancellationToken cancellationToken)
    {
        try
        {
            var targets = await seed.ResolveAsync(cancellationToken);
            return [.. (await Task.WhenAll(targets.Select(target => AskAsync(target, cancellationToken)))).OfType<AddressMessage>()];
        }
        catch (Exception exception) when (AddressWire.IsFailure(exception))
        {
            Failed(seed, exception);
            return [];
        }
    }

    /// <summary>Asks one node. Returns its reply; null if there is none, or if the target is this process.</summary>
    public async Task<AddressMessage?> AskAsync(IPEndPoint target, CancellationToken cancellationToken)
    {
        var own = table.Book.Own;
        return target.Equals(own.Silo) ? null : await ExchangeAsync(target, own, cancellationToken);
    }

    private async Task<AddressMessage?> ExchangeAsync(
        IPEndPoint target, NodeAddress own, CancellationToken cancellationToken, NodeAddress[]? known = null)
    {
        try
        {
            var request = await MessageAsync(own) with { Digest = table.Book.Digest(), Known = known };
            var askedAt = time.GetTimestamp();
            var reply = await wire.AskAsync(target, request, cancellationToken);
            if (await RefuseIfTooOldAsync(reply, target.Address) is not null) return null;
            if (await RefuseIfStrangerAsync(reply) is { } refused) return refused;
            // So a node that starts has the cluster time before any call reaches it.
            if (time is ClusterClock clock && reply.Clock?.Trust > clock.Trust) clock.Follow(reply.Clock, askedAt);
            MembershipMetrics.AddressExchanges.Add(1, reply.Refusal is null ? "done" : "refused");
            if (reply.Refusal is { } refusal) logger.RefusedBy(target.ToString(), refusal);
            else await LearnAsync(reply.Addresses);
            // A gateway port takes no address.
            var isTold = own.State != ProcessState.Starting && reply.Sender?.State != ProcessState.Starting;
            if (isTold && reply.Sender is { } other && other.Silo.Equals(target)) Met(other, own);
            return reply.Sender?.Process == own.Process ? null : reply;
        }
        catch (PeerRefusalException refused)
        {
            MembershipMetrics.AddressExchanges.Add(1, "refused");
            return await MessageAsync(null) with { Refusal = refused.Message };
        }
        catch (Exception exception) when (AddressWire.IsFailure(exception))
        {
            Failed(target, exception);
            return null;
        }
    }

    /// <summary>Answers a request. Only the silo port takes an address: every client reaches the gateway port.</summary>
    public async Task<AddressMessage> AnswerAsync(AddressMessage request, ConnectionContext connection, bool isSiloPort)
    {
        var caller = ((IPEndPoint)connection.RemoteEndPoint!).Address;
        var isLocal = IPAddress.IsLoopback(caller) || caller.Equals(((IPEndPoint)connection.LocalEndPoint!).Address);
        var unproven = request.Sender is null ? null : PeerGuard.RefusalOf(connection);
        if ((unproven ?? RefusalOf(cluster, request, isLocal)) is { } refusal)
        {
            logger.Refused(caller.ToString(), refusal);
            return new AddressMessage(cluster, Refusal: refusal);
        }

        if (!isSiloPort || request.Sender is not { } sender) return await AnswerClientAsync();
        // An empty store belongs to the cluster of its own seeds, and not to a stranger that happens to call first.
        if (!HasAskedSeeds && (await identity.CardAsync()).Cluster is null) return await MessageAsync(table.Book.Own);
        if ((await RefuseIfTooOldAsync(request, caller) ?? await RefuseIfStrangerAsync(request)) is { } refused) return refused;
        await LearnAsync(request.Addresses);
        var book = table.Book;
        Met(sender, book.Own);
        NodeAddress[]? known = request.Digest == book.Digest() ? null : [.. book.Others.Values];
        return await MessageAsync(book.Own) with { Known = known, Clock = (time as ClusterClock)?.Read() };
    }

    /// <summary>Takes in addresses, and drops obsolete ones. Returns when Orleans uses the result.</summary>
    public async Task LearnAsync(IEnumerable<NodeAddress> addresses)
    {
        var (snapshot, now, before) = (ring.Snapshot, time.GetUtcNow(), table.Book);
        table.Change(book => book.Merge(addresses, snapshot, now).Age(snapshot, now));
        if (before.Own.State == ProcessState.Running) TellDisplaced(before, table.Book);
        if (_met.Count > table.Book.Others.Count)
            foreach (var forgotten in _met.Keys.Except(table.Book.Others.Keys)) _met.TryRemove(forgotten, out _);
        if (table.Book.Own.State == ProcessState.Running) await orleans.Refresh(table.Version);
    }

    /// <summary>
    /// Tells each running process whose name has moved to another address. It is usually dead. If it lives, Orleans drops its messages
    /// until it claims the name again, and it does that in its answer.
    /// </summary>
    private void TellDisplaced(AddressBook before, AddressBook after)
    {
        if (before.Others == after.Others) return;
        foreach (var (node, old) in before.Others)
        {
            if (old.State != ProcessState.Running || old.Endpoint == after.Own.Endpoint) continue;
            if (after.Others.GetValueOrDefault(node) is { } next && next.Endpoint != old.Endpoint)
                _ = ExchangeAsync(old.Silo, Unusable(after.Own), CancellationToken.None, [next]);
        }
    }

    /// <summary>Why a caller does not belong to the cluster; null if it does.</summary>
    internal static string? RefusalOf(ClusterIdentity own, AddressMessage request, bool isLocal)
    {
        var other = request.Cluster;
        if (other.Id != own.Id) return $"They belong to different clusters: Kv:ClusterId is '{other.Id}' and '{own.Id}'.";
        if (request.Sender is not { } sender) return null;
        if (other.Founders != own.Founders)
            return "They belong to different clusters: Kv:Members must name the same nodes on both, also on a node that joins later.";
        if (other.Format != own.Format)
            return $"They store and send data in format {other.Format} and in format {own.Format}. Run releases with the same format.";
        return !isLocal && IPAddress.IsLoopback(sender.Silo.Address)
            ? $"Other machines cannot reach '{sender.Node}' at {sender.Endpoint}. Give it the machine's address with --address."
            : null;
    }

    /// <summary>
    /// A release below the cluster's level would ignore a part of the catalog. A node that remembers addresses starts although it is
    /// refused. So a process that is in the book is also noted as stopped, and Orleans sends it nothing.
    /// </summary>
    private async Task<AddressMessage?> RefuseIfTooOldAsync(AddressMessage message, IPAddress peer)
    {
        if (message.Sender is not { } sender) return null;
        var level = message.Level ?? FeatureLevel.BeforeCatalog;
        if (oldPeers.RefusalByLevel(sender.Node, level) is not { } reason)
            return message.Card is null ? new AddressMessage(cluster, Refusal: oldPeers.RefuseWithoutCard(sender.Node, level)) : null;
        logger.Refused(peer.ToString(), reason);
        if (sender.State == ProcessState.Running && table.Book.Others.GetValueOrDefault(sender.Node)?.Process == sender.Process)
            await LearnAsync([sender with { State = ProcessState.Stopped, Version = sender.Version + 1 }]);
        return new AddressMessage(cluster, Refusal: reason);
    }

    /// <summary>The refusal has this node's card, so that the stranger can log both clusters too.</summary>
    private async Task<AddressMessage?> RefuseIfStrangerAsync(AddressMessage message)
    {
        if (message.Card is not { } card || await identity.MeetAsync(card) is not { } reason) return null;
        MembershipMetrics.AddressExchanges.Add(1, "refused");
        return await MessageAsync(null) with { Refusal = reason[..Math.Min(reason.Length, AddressMessage.MaxTextLength)] };
    }

    private static NodeAddress Unusable(NodeAddress own) => own with { State = ProcessState.Starting };

    private async Task<AddressMessage> MessageAsync(NodeAddress? own) =>
        new(cluster, own, Level: FeatureLevel.Latest, Card: await identity.CardAsync());

    private async Task<AddressMessage> AnswerClientAsync()
    {
        var book = table.Book;
        var running = book.Others.Values.Where(static other => other.State == ProcessState.Running).Shuffle().ToList();
        // A client may reach nodes that this one does not.
        var some = running.OrderByDescending(other => members.IsReachable(other.Node)).Take(SeedGateways.MaxGateways);
        var isAlone = !running.Exists(other => members.IsReachable(other.Node));
        return await MessageAsync(book.Own) with { Known = [.. some], IsAlone = isAlone };
    }

    private void Met(NodeAddress other, NodeAddress told)
    {
        if (table.Book.Others.ContainsKey(other.Node)) _met[other.Node] = (other.Process, told.Version);
    }

    private void Failed(object target, Exception exception)
    {
        MembershipMetrics.AddressExchanges.Add(1, "failed");
        logger.ExchangeFailed(_lastFailure = $"{target}: {AddressWire.ReasonOf(exception)}");
    }
}
