using OrleansKv.Changes;
using OrleansKv.Coordination;
using OrleansKv.Ring;
using OrleansKv.Simulation.Changes;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>The bucket <c>b</c> with a feed, and a reader that began when the feed did.</summary>
internal sealed class FeedSteps
{
    public static readonly BucketProperties Fed = Scenario.Plain with { Conflict = ConflictPolicy.LastWriteWins, Changes = true };

    private readonly Scenario _kv;

    public FeedSteps(Scenario kv, BucketProperties? properties = null)
    {
        _kv = kv;
        kv.MakeBucket("b", properties ?? Fed);
        Drain();
    }

    public string? Since { get; set; } = ChangesRequest.Now;

    public KvErrorCode? Refusal => Read(new(Since)).Error?.Code;

    public static List<string> Keys(int from, int count) => [.. Enumerable.Range(from, count).Select(static i => $"k{i}").Order()];

    public ChangePage Read(ChangesRequest request, int at = 0, int within = int.MaxValue) =>
        _kv.At(at, node => MirrorWorkload.GrainOf(node).ReadAsync("b", request, default), within);

    public Task<ChangePage> Watch(string prefix = "", int at = 0) => _kv.Nodes[at].Process!.Run(
        () => MirrorWorkload.GrainOf(_kv.Nodes[at]).ReadAsync("b", new(Since, prefix, Wait: ChangesRequest.MaxWait), default).AsTask());

    /// <summary>Reads to the end, through the nodes in turn. Deleted keys have a minus sign.</summary>
    public List<string> Drain(int limit = 17, int nodes = 1)
    {
        var keys = new List<string>();
        for (var (more, at) = (true, 0); more; at = (at + 1) % nodes)
        {
            (var error, var changes, Since, more) = Read(new(Since, Limit: limit), at);
            Assert.Null(error);
            Assert.InRange(changes.Length, 0, limit);
            keys.AddRange(changes.Select(static change => change.IsDeleted ? $"-{change.Key}" : change.Key));
        }
        return [.. keys.Order()];
    }

    public Task<PutResult[]> BeginWrites(int from, int count) => _kv.Nodes[0].Process!.Run(() => Task.WhenAll(
        Enumerable.Range(from, count).Select(i => _kv.Nodes[0].Coordinator.PutAsync(Scenario.Put("b", i), default).AsTask())));

    public List<string> Write(int from, int count)
    {
        _kv.Run(async () => Assert.All(await BeginWrites(from, count), static result => Assert.Null(result.Error)));
        return Keys(from, count);
    }

    public void Restart(params int[] nodes)
    {
        foreach (var node in nodes) _kv.Nodes[node].Kill();
        _kv.Run(() => Task.WhenAll(nodes.Select(node => _kv.Nodes[node].StartAsync())));
        _kv.Pass(15);
    }

    public void ChangeRing(RingChangeKind kind, params int[] nodes)
    {
        var staged = _kv.At(0, node => node.Plans.StageAsync([.. nodes.Select(i => new RingChange(kind, $"n{i}"))]));
        Assert.Null(staged.Refusal);
        var id = staged.Plans[0].Plan.Id;
        Assert.Null(_kv.At(0, node => node.Plans.CommitAsync(id)).Refusal);
        for (var seconds = 0; _kv.At(0, node => node.Plans.GetAsync(id)).Plans[0].Plan.Status != RingPlanStatus.Done; seconds++)
        {
            Assert.InRange(seconds, 0, 600);
            _kv.Pass(1);
        }
    }
}
