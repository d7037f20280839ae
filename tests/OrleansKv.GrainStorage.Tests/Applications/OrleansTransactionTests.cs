using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Configuration;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;
using OrleansKv.Testing;

namespace OrleansKv.GrainStorage.Applications;

public sealed class OrleansTransactionTests
{
    private const int Accounts = 6;

    [Fact]
    [Trait("Part", "long")]
    public async Task Transfers_are_whole_and_acknowledged_ones_stay_while_answers_are_lost_and_a_node_and_the_silo_die()
    {
        await using var store = await KvTestCluster.StartAsync(new KvTestClusterOptions { Http = true });
        await using var app = new OrleansApp($"Endpoints={string.Join(',', store.Urls.Values)}");
        var cluster = await app.StartAsync(Configure);
        var (done, unknown, aborted, answers) = (new List<Guid>(), new List<Guid>(), new List<Guid>(), 0);
        await TransferAsync(until: 10);

        // Four in a row outlast the client's retries, so the storage reports an unknown outcome.
        app.Network.OnAnswer = _ => Interlocked.Increment(ref answers) % 40 < 4 ? Network.Break() : Task.CompletedTask;
        await Task.WhenAll(TransferAsync(until: 40), store.KillAsync("node-2"));

        // The silo dies in the middle of commits.
        var isCut = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        app.Network.OnAnswer = _ =>
            Interlocked.Increment(ref answers) % 7 == 0 && isCut.TrySetResult() ? Network.Break() : Task.CompletedTask;
        app.Network.OnRequest = _ => isCut.Task.IsCompleted ? Network.Break() : Task.CompletedTask;
        var cutOff = TransferAsync(until: int.MaxValue, isCut.Task);
        await isCut.Task;
        await cluster.KillSiloAsync(cluster.Silos[0]);
        await cutOff;
        app.Network.OnAnswer = app.Network.OnRequest = null;

        cluster = await app.StartAsync(Configure);
        Posting[] postings = [];
        await Eventually.TrueAsync(
            async () => await Record.ExceptionAsync(async () => postings = await TellerOf().AuditAsync(Accounts)) is null,
            "the open transactions are resolved");
        var transfers = postings.ToLookup(static posting => posting.Transfer, static posting => posting.Amount);
        Assert.All(transfers, static amounts => Assert.Equal([-1, 1], amounts.Order()));
        Assert.All(done, id => Assert.True(transfers.Contains(id)));
        Assert.DoesNotContain(aborted, transfers.Contains);
        Assert.NotEmpty(unknown.Concat(aborted));

        ITeller TellerOf() => cluster.Client.GetGrain<ITeller>(Guid.NewGuid());

        Task TransferAsync(int until, Task? end = null) => Task.WhenAll(Enumerable.Range(0, 3).Select(async caller =>
        {
            for (var random = new Random(caller + until); done.Count < until && end?.IsCompleted != true;)
            {
                var (id, from) = (Guid.NewGuid(), random.Next(Accounts - 1));
                var call = TellerOf().TransferAsync(id, from, to: random.Next(from + 1, Accounts));
                await Task.WhenAny(call, end ?? call);
                var isAborted = call.Exception?.InnerException is OrleansTransactionAbortedException;
                lock (done) (call.IsCompletedSuccessfully ? done : isAborted ? aborted : unknown).Add(id);
            }
        }));
    }

    private static void Configure(ISiloBuilder silo) => silo.UseTransactions().AddOrleansKvGrainStorageAsDefault().Services
        .Configure<TransactionalStateOptions>(static options =>
            options.RemoteTransactionPingFrequency = options.ConfirmationRetryDelay = options.PrepareTimeout = TimeSpan.FromSeconds(3));
}

[GenerateSerializer]
public sealed record Posting(Guid Transfer, int Amount);

[GenerateSerializer]
public sealed class Postings
{
    [Id(0)] public List<Posting> All { get; set; } = [];
}

public interface IPostedAccount : IGrainWithIntegerKey
{
    [Transaction(TransactionOption.Join)]
    Task PostAsync(Posting posting);

    [Transaction(TransactionOption.Join)]
    Task<Posting[]> ReadAsync();
}

public interface ITeller : IGrainWithGuidKey
{
    [Transaction(TransactionOption.Create)]
    Task TransferAsync(Guid id, int from, int to);

    [Transaction(TransactionOption.Create)]
    Task<Posting[]> AuditAsync(int accounts);
}

[Reentrant]
public sealed class PostedAccount([TransactionalState("postings")] ITransactionalState<Postings> state) : Grain, IPostedAccount
{
    public Task PostAsync(Posting posting) => state.PerformUpdate(postings => postings.All.Add(posting));

    public Task<Posting[]> ReadAsync() => state.PerformRead(static postings => postings.All.ToArray());
}

public sealed class Teller : Grain, ITeller
{
    public async Task TransferAsync(Guid id, int from, int to)
    {
        await GrainFactory.GetGrain<IPostedAccount>(from).PostAsync(new(id, -1));
        await GrainFactory.GetGrain<IPostedAccount>(to).PostAsync(new(id, 1));
    }

    public async Task<Posting[]> AuditAsync(int accounts)
    {
        var reads = Enumerable.Range(0, accounts).Select(account => GrainFactory.GetGrain<IPostedAccount>(account).ReadAsync());
        return [.. (await Task.WhenAll(reads)).SelectMany(static postings => postings)];
    }
}
