using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination;

internal sealed partial class CoordinatorGrain : ITransactionGrain
{
    private readonly ClientTransactions _transactions = services.GetRequiredService<ClientTransactions>();
    private readonly TransactionRunner _plans = services.GetRequiredService<TransactionRunner>();

    ValueTask<TransactionResult> ITransactionGrain.TransactAsync(TransactionRequest request, CancellationToken cancellationToken) =>
        _runner.MeasureAsync(
            KvOperation.Transaction, _transactions, request, Math.Min(request.Bytes(), TransactionRequest.MaxBytes),
            static (transactions, request) => transactions.RunAsync(request), (_, error) => ClientTransactions.NotRun(request, error),
            static result => result.Error, cancellationToken);

    /// <summary>Runs Redis commands on several keys. A plan may hold a function, so it cannot come in a message.</summary>
    internal ValueTask<PlanResult> RunAsync(TransactionPlan plan, CancellationToken cancellationToken) => _runner.MeasureAsync(
        KvOperation.Redis, _plans, plan, Math.Min(plan.Keys.Sum(static key => key.Bytes()), _peers.Options.MaxValueBytes),
        static (plans, plan) => plans.RunAsync(plan), static (_, error) => new PlanResult(error, []), static result => result.Error,
        cancellationToken);
}
