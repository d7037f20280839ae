using System.Collections.Concurrent;
using OrleansKv.Identity;
using OrleansKv.Topology.Identity;

namespace OrleansKv.Topology.Membership;

/// <summary>
/// Before its first call to a process of another node, a node exchanges cards and marks with it. Placement waits for that, and later calls
/// cost nothing more. So a stranger gets no call, however its address became known. And an old store never answers a node that knows
/// better as if it lacked nothing. Safe on any thread.
/// </summary>
internal sealed class Handshakes(
    NodeIdentity identity, NodeMarks marks, ActiveNodes nodes, IGrainFactory grains, CoordinationOptions options, TimeProvider time,
    OldPeers oldPeers, ILogger<Handshakes> logger) : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>Begins the key of the grain that answers for one process: <c>process:ADDRESS@NODE</c>.</summary>
    private const string KeyPrefix = "process:";

    /// <summary>All calls to a node wait for its handshake, so they must not wait long for one lost message.</summary>
    private static readonly TimeSpan RepeatInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan StrangerInterval = TimeSpan.FromSeconds(5);

    /// <summary>The card rides on an exchange of catalogs that tells nothing.</summary>
    private static readonly CatalogNews NoNews = new(new RingState(0, [], [], [], []), long.MaxValue, 0, []);

    private readonly ConcurrentDictionary<string, Handshake> _latest = new(StringComparer.Ordinal);
    private readonly TaskCompletionSource _canCall = new();

    /// <summary>The process that a handshake's grain key names; null for any other key.</summary>
    public static SiloAddress? ProcessOf(string key) => key.StartsWith(KeyPrefix, StringComparison.Ordinal) && key.Split('@') is [var at, _]
        ? SiloAddress.FromParsableString(at[KeyPrefix.Length..].Replace('#', '@'))
        : null;

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(Handshakes), ServiceLifecycleStage.BecomeActive - 2, _ => Task.FromResult(_canCall.TrySetResult()));

    /// <summary>Returns why the two nodes must exchange nothing, or null. Callers share one handshake, and its success.</summary>
    /// <exception cref="IOException">The process does not answer.</exception>
    public Task<string?> WithAsync(string node, SiloAddress silo)
    {
        var fresh = new Handshake(node, silo);
        var handshake = _latest.AddOrUpdate(node, fresh, (_, known) => known.Silo.Equals(silo) && !known.HasFailed ? known : fresh);
        if (handshake == fresh) _ = RunAsync(fresh);
        return handshake.IsAccepted ? Task.FromResult<string?>(null) : handshake.Task;
    }

    /// <summary>The other side of a handshake.</summary>
    public async Task<CatalogNews> AnswerAsync(NodeCard other, MarkNote? note)
    {
        await HearAsync(other, note);
        return await MessageAsync(other.Node);
    }

    /// <summary>Asks strangers again, so that the log tells of them for as long as they run. Forgets processes that have gone.</summary>
    public async Task ReviewAsync()
    {
        foreach (var gone in _latest.Where(each => each.Value.Task.IsCompleted && !nodes.IsActive(each.Key))) _latest.TryRemove(gone);
        if (nodes.Strangers.ToList() is not [_, ..] strangers) return;
        await Task.Delay(StrangerInterval, time);
        foreach (var stranger in strangers) _ = AskAsync(new Handshake(stranger.Name, stranger.SiloAddress));
    }

    private async Task RunAsync(Handshake handshake)
    {
        await _canCall.Task;
        var (began, known) = (time.GetTimestamp(), nodes.AddressOf(handshake.Node));
        // A restarted node is called at once.
        while (!handshake.Task.IsCompleted && time.GetElapsedTime(began) < options.RequestTimeout
            && Equals(known, nodes.AddressOf(handshake.Node)))
        {
            _ = AskAsync(handshake);
            await ((Task)handshake.Task).WaitAsync(RepeatInterval, time).ConfigureAwait(Turns.InTurn);
        }

        handshake.Fail("no answer came in time");
    }

    private async Task AskAsync(Handshake handshake)
    {
        var (node, silo) = (handshake.Node, handshake.Silo);
        try
        {
            var refusal = await ExchangeAsync(node, silo);
            nodes.NoteHandshake(silo, isStranger: refusal is not null);
            handshake.End(refusal);
            // On a slow link, each answer may come after its handshake was given up.
            if (_latest.TryGetValue(node, out var later) && later.Silo.Equals(silo)) later.End(refusal);
        }
        catch (Exception exception)
        {
            logger.NoHandshake(node, exception.Reason());
            handshake.Fail(exception.Reason());
        }
    }

    private async Task<string?> ExchangeAsync(string node, SiloAddress silo)
    {
        var other = grains.GetGrain<ICatalogGrain>($"{KeyPrefix}{silo.ToParsableString().Replace('@', '#')}@{node}");
        try
        {
            var answer = await other.SyncAsync(await MessageAsync(node));
            if (answer.Card is not { } card) return oldPeers.RefuseWithoutCard(node, FeatureLevel.Catalog);
            var refusal = await HearAsync(card, answer.Marks);
            // A request under way here may have counted the node's own answer. It must not complete its quorum with this peer.
            return marks.WasFoundLate(within: options.RequestTimeout) ? throw new IOException("This node's store is old.") : refusal;
        }
        catch (TypeLoadException)
        {
            // A release before the catalog lacks the grain.
            return oldPeers.RefuseWithoutCard(node, FeatureLevel.BeforeCatalog);
        }
    }

    private async Task<CatalogNews> MessageAsync(string peer) =>
        NoNews with { Card = await identity.CardAsync(), Marks = marks.NoteFor(peer) };

    /// <summary>A stranger's marks are about its own cluster's nodes.</summary>
    private async Task<string?> HearAsync(NodeCard card, MarkNote? note)
    {
        var refusal = await identity.MeetAsync(card);
        if (refusal is null && note is not null) marks.Hear(note);
        return refusal;
    }

    private sealed class Handshake(string node, SiloAddress silo) : TaskCompletionSource<string?>
    {
        private volatile bool _isAccepted;

        public string Node => node;

        public SiloAddress Silo => silo;

        public bool IsAccepted => _isAccepted;

        public bool HasFailed => Task.IsCompleted && !_isAccepted;

        public void End(string? refusal)
        {
            _isAccepted = refusal is null;
            TrySetResult(refusal);
        }

        /// <summary>After an exception of its own, Orleans would repeat the placement and keep the callers waiting.</summary>
        public void Fail(string reason) => TrySetException(new IOException($"Node '{node}' cannot be reached: {reason}"));
    }
}
