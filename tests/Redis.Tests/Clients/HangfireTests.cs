using System.Collections.Concurrent;
using Hangfire;
using Hangfire.Redis.StackExchange;
using StackExchange.Redis;

namespace OrleansKv.Redis.Clients;

/// <summary>All jobs wait in one list before a server begins, so that list is a large collection.</summary>
[Collection(RedisCluster.Name)]
public sealed class HangfireTests
{
    private static readonly ConcurrentDictionary<int, int> Runs = new();

    [Fact]
    [Trait("Part", "long")]
    public async Task Hangfire_runs_each_job_of_a_long_queue_once()
    {
        const int Jobs = 1_000, Threads = 32;
        await using var cluster = await RedisCluster.StartAsync(1);
        await using var redis = await ConnectionMultiplexer.ConnectAsync($"{cluster.ConfigurationOf(0)},syncTimeout=60000");
        var storage = new RedisStorage(redis);
        var client = new BackgroundJobClient(storage);
        // Hangfire's calls block.
        await Task.WhenAll(Enumerable.Range(0, Threads).Select(thread => Task.Factory.StartNew(
            () =>
            {
                for (var job = thread; job < Jobs; job += Threads) client.Enqueue(() => Job.Run(job));
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
        var monitor = storage.GetMonitoringApi();
        Assert.Equal(Jobs, monitor.EnqueuedCount("default"));

        using (new BackgroundJobServer(new BackgroundJobServerOptions { WorkerCount = Threads }, storage))
        {
            for (var done = 0L; done < Jobs;)
            {
                var goal = Math.Min(Jobs, done + 200);
                await Eventually.TrueAsync(() => Task.FromResult((done = monitor.GetStatistics().Succeeded) >= goal), $"{goal} jobs ran");
            }
        }

        Assert.Equal((Jobs, 1), (Runs.Count, Runs.Values.Max()));
        Assert.Equal((0, 0), (monitor.EnqueuedCount("default"), monitor.FailedCount()));
    }

    public static class Job
    {
        public static void Run(int number) => Runs.AddOrUpdate(number, 1, static (_, runs) => runs + 1);
    }
}
