using System.Text;
using OrleansKv.Cluster;
using OrleansKv.Consensus;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Transactions;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Primitives.Transactions;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;

namespace OrleansKv.Transactions;

/// <summary>A coordinator that takes each step when the test says. It sends heartbeats until it is disposed of.</summary>
internal sealed class SteppedTransaction : IDisposable
{
    public static readonly RegisterOperation Lock = new(RegisterAction.Check), Delete = new(RegisterAction.Delete);

    private readonly PeriodicTimer _heartbeats = new(TimeSpan.FromMilliseconds(250));
    private readonly KvTestCluster _kv;
    private readonly ObjectKey[] _keys;
    private readonly long _written = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    private SteppedTransaction(KvTestCluster kv, TransactionId id, ObjectKey[] keys) => (_kv, Id, _keys) = (kv, id, keys);

    public TransactionId Id { get; }

    public ObjectKey Table => TransactionTable.KeyOf(Id.N, Id.Table);

    private static DateTimeOffset Deadline => DateTimeOffset.UtcNow.AddSeconds(40);

    public static RegisterOperation Put(string value) =>
        new(RegisterAction.Put) { Content = ValueChecksum.Create([.. Encoding.UTF8.GetBytes(value)], null) };

    /// <summary>By default the manifest's deadline is long past, so the sweep need not wait for late prepares.</summary>
    public static async Task<SteppedTransaction> BeginAsync(KvTestCluster kv, ObjectKey[] keys, int n = 3, long deadline = 0)
    {
        var (table, started) = (kv.ServiceOf<TableChoice>("Silo_0").Beside(n, keys[0]), DateTimeOffset.UtcNow.UtcTicks);
        var manifest = new Manifest(started, deadline, kv.ServiceOf<NodeCatalog>("Silo_0").State.Version, [.. keys]).Write();
        var begun = await RunAsync(
            kv, TransactionTable.KeyOf(n, table), new(RegisterAction.Decide) { Table = new(TableAction.Begin, 0) { Manifest = manifest } });
        var transaction = new SteppedTransaction(kv, new(n, table, begun.Revision, started), keys);
        _ = transaction.RenewAsync();
        return transaction;
    }

    public static async Task<SteppedTransaction> PrepareAsync(KvTestCluster kv, params (ObjectKey Key, RegisterOperation Step)[] steps)
    {
        var transaction = await BeginAsync(kv, [.. steps.Select(static each => each.Key)]);
        foreach (var (key, step) in steps) await transaction.PrepareAsync(key, step);
        return transaction;
    }

    public static Task<RegisterResult> TryAsync(KvTestCluster kv, ObjectKey key, RegisterOperation operation) => kv
        .ServiceOf<Registers>("Silo_0").RunAsync(key, kv.ServiceOf<BucketLookup>("Silo_0").PropertiesOf(key.Bucket).N, operation, Deadline);

    public static async Task<RegisterAnswer> RunAsync(KvTestCluster kv, ObjectKey key, RegisterOperation operation)
    {
        var (error, answer, _) = await TryAsync(kv, key, operation);
        Assert.Null(error);
        return answer!;
    }

    public RegisterOperation PrepareOf(RegisterOperation step) =>
        new(RegisterAction.Prepare) { Part = new([step], TransactionRequest.MaxBytes) { Owner = Id, Written = _written } };

    public async Task PrepareAsync(ObjectKey key, RegisterOperation step) =>
        Assert.Equal(AnswerKind.Done, (await RunAsync(_kv, key, PrepareOf(step))).Kind);

    public async Task<TransactionState> DecideAsync(TableAction action) =>
        (TransactionState)(await RunAsync(_kv, Table, new(RegisterAction.Decide) { Table = new(action, Id.Number) })).Number;

    public async Task CommitAsync() => Assert.Equal(TransactionState.Committed, await DecideAsync(TableAction.Commit));

    public Task SettleAsync(ObjectKey key, bool isCommitted = true) =>
        RunAsync(_kv, key, new(RegisterAction.Settle) { Verdict = new(Id, isCommitted) });

    /// <summary>Decides, settles all keys, and forgets the entry.</summary>
    public async Task EndAsync(bool commits = true)
    {
        if (commits) await CommitAsync();
        foreach (var key in _keys) await SettleAsync(key, commits);
        await DecideAsync(TableAction.Forget);
        Dispose();
    }

    public async Task<TransactionState> StateAsync() =>
        TransactionTable.Read((await RunAsync(_kv, Table, RegisterOperation.Read)).Content ?? RegisterRecords.Nothing)
            .Entries.Find(entry => entry.Number == Id.Number).State;

    public Task UntilForgottenAsync() =>
        Eventually.TrueAsync(async () => await StateAsync() == TransactionState.Absent, "the entry is forgotten");

    public void Dispose() => _heartbeats.Dispose();

    private async Task RenewAsync()
    {
        var registers = _kv.ServiceOf<Registers>("Silo_0");
        while (await _heartbeats.WaitForNextTickAsync()) await registers.DecideAsync(Id, TableAction.Renew, Deadline);
    }
}
