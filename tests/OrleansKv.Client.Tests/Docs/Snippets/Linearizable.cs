using OrleansKv.Client;

namespace Snippets;

internal static class Linearizable
{
    public static async Task CreateAsync(IKvClient client, CancellationToken cancellationToken)
    {
        await client.UpdateBucketAsync("accounts", b => b with { Consistency = KvConsistency.Linearizable }, cancellationToken);
    }

    public static async Task<long> UseAsync(IKvClient client, CancellationToken cancellationToken)
    {
        var id = await client.IncrementAndGetAsync("accounts", "next-id", 1, null, cancellationToken);
        await client.UpdateAsync("accounts", "log", old => [.. old ?? [], .. "opened;"u8], null, cancellationToken);
        return id;
    }

    public static async Task LockAsync(
        IKvClient client, Func<long, CancellationToken, Task> writeReport, CancellationToken cancellationToken)
    {
        await using var held = await client.LockAsync("locks", "report", null, cancellationToken);
        await writeReport(held.FencingToken, held.Lost);
    }
}
