using System.Collections.Concurrent;
using OrleansKv.Client.Batches;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Trips;

/// <summary>How many reads <c>GetManyAsync</c> keeps under way. Each read waits until the test answers it.</summary>
public sealed class BulkReadsTests
{
    private const int Concurrency = 16, Most = 16 * Concurrency;

    private static readonly ObjectKey[] Keys = [.. Enumerable.Range(0, 10_000).Select(static i => new ObjectKey("b", $"{i}"))];

    private readonly ConcurrentQueue<TaskCompletionSource<KvGetResult>> _waiting = [];
    private volatile bool _areShared = true;

    [Fact]
    public async Task Reads_grow_while_they_share_trips_fall_back_while_they_do_not_and_then_grow_again()
    {
        var reading = BulkReads.RunAsync(Get, _ => _areShared, Keys, null, Concurrency, CancellationToken.None);
        await Eventually.TrueAsync(() => Task.FromResult(_waiting.Count == 4 * Concurrency), "the first reads have begun");

        foreach (var (areShared, expected) in new[] { (true, Most), (false, Concurrency), (true, Most) })
        {
            _areShared = areShared;
            await AnswerAsync(1_000);
            await Eventually.TrueAsync(() => Task.FromResult(_waiting.Count == expected), () => $"{expected} wait, not {_waiting.Count}");
        }

        await AnswerAsync(Keys.Length - 3_000);
        Assert.All(await reading, static outcome => Assert.NotNull(outcome.Result));
    }

    private Task<KvGetResult> Get(string bucket, string key, KvGetOptions? options, CancellationToken cancellationToken)
    {
        var answer = new TaskCompletionSource<KvGetResult>();
        _waiting.Enqueue(answer);
        return answer.Task;
    }

    /// <summary>Off the test's synchronization context, so that a reader goes on within its answer.</summary>
    private Task AnswerAsync(int reads) => Task.Run(async () =>
    {
        for (var i = 0; i < reads; i++)
        {
            TaskCompletionSource<KvGetResult>? read = null;
            await Eventually.TrueAsync(() => Task.FromResult(_waiting.TryDequeue(out read)), "a read waits");
            read!.SetResult(new([], null, null));
        }
    });
}
