using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Workloads;

internal sealed partial class SimulatedClient
{
    /// <summary>Sends one bulk write, without retries. Each put is an operation of its own in the history.</summary>
    public async Task PutManyAsync(IReadOnlyList<(ObjectKey Key, ContextUse Use, Knowledge? Known)> puts)
    {
        var isSloppy = Random.Chance(Traits.SloppyShare);
        var operations = puts.Select(put => Begin(OperationKind.Put, put.Key, null, put.Use, put.Known, null, null, isSloppy)).ToList();
        operations.ForEach(static operation => operation.IsBulk = true);
        var request = new BulkRequest(
            puts[0].Key.Bucket,
            [.. puts.Zip(operations, static (put, operation) => new BulkPut(
                put.Key.Key, [.. operation.Value], null, ContextOf(put.Use, put.Known), put.Use == ContextUse.Absent, operation.Ttl))],
            Timeout: Random.Chance(Traits.OwnTimeoutShare) ? TimeSpan.FromMilliseconds(Random.Next(5, 500)) : null,
            Sloppy: operations[0].IsSloppy,
            GeneratedKey: SendsKeys ? $"bulk {operations[0].Id}" : null);
        var answer = await _gateway.CallAsync(Random, Traits, coordinator => AskAsync(() => SendAsync(coordinator)), LearnAll, null);
        for (var i = 0; i < operations.Count; i++)
        {
            Judge(operations[i], answer?.Parts?[i] ?? answer);
            End(operations[i]);
        }

        async Task<Answer> SendAsync(ICoordinatorGrain coordinator)
        {
            operations.ForEach(static operation => operation.Attempts++);
            var (error, results) = await coordinator.AsReference<IBulkGrain>().PutManyAsync(request, CancellationToken.None);
            var parts = results.Select(static result => new Answer(result.Error, [], result.Context, result.ETag, null));
            return new Answer(error, [], null, null, null) { Parts = error is null ? [.. parts] : null };
        }

        void LearnAll(Answer whole)
        {
            for (var i = 0; i < operations.Count; i++) Learn(operations[i], whole.Parts?[i] ?? whole);
        }
    }
}
