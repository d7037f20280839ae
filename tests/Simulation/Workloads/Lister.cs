using OrleansKv.Listing;
using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Workloads;

/// <summary>
/// A client that lists buckets again and again while everything may fail. It goes on after a page that failed, by any node. Only some runs
/// have one, so that most of them are about reads and writes alone.
/// </summary>
internal sealed class Lister(SimulatedWorld world)
{
    private const string Name = "lister";
    private const double Share = 0.25;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly Random _random = StreamOf(world.Plan);

    /// <summary>Whether a run has one.</summary>
    public static bool TakesPart(SimulationPlan plan) => StreamOf(plan).Chance(Share);

    /// <summary>Lists until faults stop.</summary>
    public async Task RunAsync()
    {
        var typed = world.Plan.DataBuckets.Where(static bucket => bucket.Value.Type is not null).Select(static bucket => bucket.Key);
        string[] buckets = [.. world.Plan.Buckets.Keys, .. typed];
        while (!world.IsSafetyOver)
        {
            await ListAsync(_random.Pick(buckets));
            await world.DelayAsync(Pause);
        }
    }

    private async Task ListAsync(string bucket)
    {
        var (started, keys) = (world.Now, ImmutableArray.CreateBuilder<string>());
        var request = new KeyListRequest(bucket, Limit: _random.Next(1, 20));
        while (!world.IsSafetyOver)
        {
            if (await AskAsync(request) is not { } page)
            {
                await world.DelayAsync(Pause);
                continue;
            }

            keys.AddRange(page.Names);
            if (page.Next is null)
            {
                world.History.Lists.Add(new KeyList(bucket, started, world.Now, keys.DrainToImmutable()));
                return;
            }

            request = request with { After = page.Next };
        }
    }

    /// <summary>Null when no page came, or none that could be made.</summary>
    private async Task<NamePage?> AskAsync(KeyListRequest request)
    {
        var up = world.Nodes.Where(static node => node.IsUp).ToList();
        if (up.Count == 0) return null;
        var answered = new TaskCompletionSource<NamePage>();
        _ = SendAsync(_random.Pick(up));
        try
        {
            return await answered.Task.WaitAsync(Patience, world.Clock) is { Error: null } page ? page : null;
        }
        catch (Exception exception) when (exception is TimeoutException or OrleansException)
        {
            return null;
        }

        async Task SendAsync(SimulatedNode node)
        {
            if (world.Network.Send(Name, node.Name) is not { } there) return;
            await world.DelayAsync(there);
            if (!node.IsUp) return;
            var (process, lists) = (node.Process!, node.Lists);
            try
            {
                var page = await process.Run(() => lists.ListKeysAsync(request, CancellationToken.None).AsTask());
                if (page.Error is { Code: not (KvErrorCode.QuorumNotMet or KvErrorCode.DeadlineExceeded or KvErrorCode.Overloaded) } error)
                    world.History.Unexpected.Add((world.Now, $"a list of {request.Bucket}: {error}"));
                if (process.IsDead || world.Network.Send(node.Name, Name) is not { } back) return;
                await world.DelayAsync(back);
                answered.TrySetResult(page);
            }
            catch (Exception exception) when (exception is OrleansException or TimeoutException)
            {
                answered.TrySetException(exception);
            }
            catch (Exception exception)
            {
                world.History.Unexpected.Add((world.Now, $"a list of {request.Bucket}: {exception}"));
            }
        }
    }

    private static Random StreamOf(SimulationPlan plan) => Randomness.Stream(plan.Seed, Name);
}
