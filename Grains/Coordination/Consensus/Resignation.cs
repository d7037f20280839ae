using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.Consensus;

/// <summary>
/// Before an orderly stop, has coordinators choose other proposers, and finishes what they have sent. Otherwise those writes would have an
/// unknown outcome. Safety does not depend on it.
/// </summary>
internal sealed class Resignation(ConsensusCalls consensus, Peers peers, NodeLinks links) : ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan Quiet = TimeSpan.FromMilliseconds(20);

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(Resignation), ServiceLifecycleStage.Active + 1, static _ => Task.CompletedTask, killed =>
            killed.IsCancellationRequested || consensus.Proposals is { Pieces: 0, Ended: 0 }
                ? Task.CompletedTask
                : peers.Grains.GetGrain<ILinkGrain>(peers.Node).ResignAsync().AsTask());

    /// <summary>For the turns of a grain.</summary>
    public async ValueTask RunAsync()
    {
        var proposals = consensus.Proposals;
        var (began, wait) = (peers.Time.GetTimestamp(), peers.Options.ReplicaTimeout);
        await TellAllAsync();
        for (var ended = -1L; (proposals.Pieces > 0 || proposals.Ended != ended) && peers.Time.GetElapsedTime(began) < 2 * wait;)
        {
            ended = proposals.Ended;
            await Task.Delay(Quiet, peers.Time);
        }
        // These calls follow the last replies on their links, so those have arrived by then.
        await TellAllAsync();

        Task TellAllAsync() => Task.WhenAll(peers.Nodes.Names.Where(node => node != peers.Node).Select(links.To).Select(async link =>
        {
            if (await link.ProveAsync()) await link.CallAsync(new ResignCall(link.Self), wait);
        }));
    }
}
