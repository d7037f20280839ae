using System.Globalization;
using OrleansKv.Node.Serve;
using OrleansKv.Silo.Export;

namespace OrleansKv.Silo.Serve;

public sealed class ThreadSchedulingTests : IDisposable
{
    private const string Worker = ".NET TP Worker";
    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("orleanskv-scheduling-");

    public void Dispose() => _data.Delete(recursive: true);

    [Fact]
    public async Task Threads_of_the_disk_keep_their_policy_and_others_get_batches_even_if_they_start_later()
    {
        // The pool may have eight threads, and an idle one ends soon.
        var runtime = new Dictionary<string, string> { ["DOTNET_PROCESSOR_COUNT"] = "8", ["DOTNET_ThreadPool_ThreadTimeoutMs"] = "500" };
        var (process, url) = KvProcess.ServeAlone(runtime, $"--Kv:Store:Directory={_data.FullName}", "--Kv:Node:BatchScheduling=true");
        await using var node = process;
        await Eventually.TrueAsync(
            () => Task.FromResult(
                AreScheduled(ThreadsOf(node, ThreadScheduling.DiskThreadName), ThreadScheduling.UsualPolicy)
                && ThreadsOf(node, Worker) is { Count: <= 4 } workers
                && AreScheduled(workers, ThreadScheduling.BatchPolicy)),
            () => $"the node has scheduled its threads, and half of its pool has ended:\n{node.Said}");

        var earlier = ThreadsOf(node, Worker);
        using var http = new HttpClient();
        await Eventually.TrueAsync(
            async () =>
            {
                var reads = Enumerable.Range(0, 32).Select(key => http.GetAsync($"{url}/v1/buckets/b/keys/{key}"));
                foreach (var answer in await Task.WhenAll(reads)) answer.Dispose();
                return AreScheduled([.. ThreadsOf(node, Worker).Except(earlier)], ThreadScheduling.BatchPolicy);
            },
            () => $"the pool has new threads, which are scheduled like the earlier ones:\n{node.Said}");
    }

    /// <summary>True if there are threads, and each has a policy.</summary>
    private static bool AreScheduled(List<int> threads, int policy) =>
        threads.Count > 0 && threads.TrueForAll(thread => ThreadScheduling.PolicyOf(thread) == policy);

    /// <summary>Null if the thread has ended.</summary>
    private static string? NameOf(string directory)
    {
        try
        {
            return File.ReadAllText($"{directory}/comm").TrimEnd();
        }
        catch (IOException)
        {
            return null;
        }
    }

    private static List<int> ThreadsOf(KvProcess node, string name) =>
    [
        .. Directory.GetDirectories($"/proc/{node.Id}/task")
            .Where(directory => NameOf(directory) == name)
            .Select(static directory => int.Parse(Path.GetFileName(directory), CultureInfo.InvariantCulture)),
    ];
}
