using System.Diagnostics.CodeAnalysis;
using OrleansKv.Client.Requests;
using OrleansKv.Client.Telemetry;
using OrleansKv.Client.Transactions;
using OrleansKv.Client.Transport;
using OrleansKv.Replicas;

namespace OrleansKv.Client;

public abstract partial class KvClientBase
{
    /// <inheritdoc/>
    [SuppressMessage("ApiDesign", "RS0026", Justification = KvTransaction.Overloads)]
    public Task TransactAsync(Func<KvTransaction, Task> body, CancellationToken cancellationToken = default) =>
        TransactAsync(KvTransaction.WithResult(body), cancellationToken);

    /// <inheritdoc/>
    [SuppressMessage("ApiDesign", "RS0026", Justification = KvTransaction.Overloads)]
    public async Task<T> TransactAsync<T>(Func<KvTransaction, Task<T>> body, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(body);
        cancellationToken.ThrowIfCancellationRequested();
        using var span = ClientMetrics.Start("transact");
        ObjectKey[] expected = [];
        using var turn = Queues.Begin();
        for (var conflicts = 0; ; conflicts++)
        {
            var attempt = new OptimisticAttempt(this, turn, expected, cancellationToken);
            try
            {
                var result = await body(new KvTransaction(this, attempt, _options.MaxValueBytes));
                await attempt.CommitAsync();
                turn.NoteWritten(attempt.Updated);
                return result;
            }
            catch (Exception) when (attempt.HasConflict)
            {
                // The callback may have wrapped the conflict in an exception of its own.
                ClientMetrics.Retried("transact", KvCodes.PreconditionFailed);
            }
            finally
            {
                expected = attempt.End();
            }

            // If no call of this client is ahead, another client has won.
            if (!await turn.BeforeUpdateAsync(attempt.Updated, cancellationToken)) await this.BackOffAsync(conflicts, cancellationToken);
        }
    }

    /// <summary>Sends one transaction. All tries of one that writes have the same idempotency key: the given one, or a new one.</summary>
    internal Task<StepResult[]> SendAsync(TransactionStep[] steps, string? id, CancellationToken cancellationToken)
    {
        var isWrite = steps.Any(static step => step.IsWrite);
        if (isWrite || id is not null) id = RequestCheck.Id(id);
        return _runner.RunAsync(
            new Call(isWrite ? "transact-commit" : "transact-read", steps[0].Key, null, isWrite, MayRepeat: true),
            (address, token) => _transport.TransactAsync(address, steps, id, token), static _ => 0, cancellationToken);
    }
}
