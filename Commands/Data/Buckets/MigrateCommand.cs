using OrleansKv.Client;
using OrleansKv.Client.Buckets;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Coordination;
using OrleansKv.GrainStorage.States;

namespace OrleansKv.Commands.Data.Buckets;

/// <summary>
/// <c>kv migrate-grain-state</c>: copies states to a linearizable bucket, and never changes the source. Each copy has its revision as its
/// <see cref="LostMark"/>, which the grain's later writes pass on. So a rerun sees in which of the two buckets a state has changed.
/// </summary>
internal sealed class MigrateCommand(Cluster cluster, IKvClient lists, string from, string to, DataConsole console)
{
    private const int Concurrency = 16;

    /// <summary>A write that failed may be on one replica only, and a grain may have read it.</summary>
    private static readonly KvGetOptions AllReplicas = new() { R = KvQuorum.All, Sloppy = false };

    public static Command Create(DataConsole console)
    {
        var from = new Argument<string>("FROM") { Description = "The grain storage's bucket, such as grain-state. It stays as it is." };
        var to = new Argument<string>("TO") { Description = "A new bucket, or that of an earlier run." };
        const string description = "Copies the states of grains to a linearizable bucket. Stop the grains first. Safe to repeat.";
        return DataCommand.Create("migrate-grain-state", description, [from, to], console, async (parsed, cluster, cancellationToken) =>
        {
            await using var lists = cluster.CreateWaitingClient();
            await new MigrateCommand(cluster, lists, parsed.GetValue(from)!, parsed.GetValue(to)!, console).RunAsync(cancellationToken);
            return ExitCode.Done;
        });
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await PrepareAsync(cancellationToken);
        var first = await PassAsync(from, cancellationToken);
        var leftovers = await PassAsync(to, cancellationToken);
        // The last pass finds nothing to copy, unless grains still write.
        var last = await PassAsync(from, cancellationToken);
        await console.WriteLineAsync($"{first.Keys} states in {from}, {first.Copied} copied to {to}.", cancellationToken);
        var conflicts = leftovers.Conflicts.Union(last.Conflicts).Order(StringComparer.Ordinal).ToList();
        foreach (var conflict in conflicts) await console.SayAsync($"kv: {conflict}");
        if (leftovers.Copied + last.Copied > 0)
            throw new CommandException($"Grains still write to {from}. Stop them, and run this again before you switch to {to}.");
        if (conflicts.Count > 0)
            throw new CommandException("These states were left as they are. Delete each value that you do not want, and run this again.");
        await console.SayAsync($"Set KvGrainStorageOptions.Bucket to \"{to}\" in all silos. Then run this once more, to find late writes.");
    }

    private async Task PrepareAsync(CancellationToken cancellationToken)
    {
        if (from == to)
            throw new CommandException("TO must be another bucket: one with keys cannot become linearizable.", ExitCode.WrongCommandLine);
        var (source, target) = (await lists.GetBucketAsync(from, cancellationToken), await lists.GetBucketAsync(to, cancellationToken));
        if (source.Consistency == Consistency.Linearizable) throw new CommandException($"{from} is linearizable already.");
        if ((source.Type ?? target.Type) is not null) throw new CommandException("A bucket with a data type holds no states of grains.");
        if (target.Consistency == Consistency.Linearizable) return;
        if (!await lists.ListKeysAsync(from, null, cancellationToken).AnyAsync(cancellationToken))
            throw new CommandException($"{from} has no keys. Nothing was changed.", ExitCode.NotFound);
        await lists.UpdateBucketAsync(to, Prepared, cancellationToken);

        // The target keeps its feed and quota, and does not inherit the low n of a bucket from a small cluster.
        BucketProperties Prepared(BucketProperties found) => BucketKinds.AsLinearizable(found) with
        {
            N = Math.Max(found.N, source.N),
            Ttl = source.Ttl,
            Changes = found.Changes || source.Changes,
            QuotaBytes = found.QuotaBytes ?? source.QuotaBytes,
        };
    }

    private async Task<(long Keys, long Copied, List<string> Conflicts)> PassAsync(string listed, CancellationToken cancellationToken)
    {
        var (keys, copied, conflicts) = (0L, 0L, new List<string>());
        var limits = new ParallelOptions { MaxDegreeOfParallelism = Concurrency, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(lists.ListKeysAsync(listed, null, cancellationToken), limits, async (key, token) =>
        {
            var (isCopied, conflict) = await CopyAsync(key, token);
            lock (conflicts)
            {
                (keys, copied) = (keys + 1, copied + (isCopied ? 1 : 0));
                if (conflict is not null) conflicts.Add($"{TerminalText.OneLine(key)} {conflict}.");
            }
        });
        return (keys, copied, conflicts);
    }

    private async Task<(bool IsCopied, string? Conflict)> CopyAsync(string key, CancellationToken token)
    {
        // The target first: another run then cannot have copied a later state than this one reads.
        var target = new StoredState(await Patience.WithinRateAsync(() => cluster.Client.GetAsync(to, key, null, token), token));
        var read = await Patience.WithinRateAsync(() => cluster.Client.GetAsync(from, key, AllReplicas, token), token);
        var source = new StoredState(read);
        var isUntouchedCopy = target.LostUpTo > 0 && target.LostUpTo == target.Held.Current?.Revision;
        if (source is not { Value: { } value, Held.Current: { } write })
            return (false, isUntouchedCopy && target.Value!.ExpiresAt is null ? $"was copied, but is no longer in {from}" : null);
        if (write == default && read.Siblings.Any(sibling => !sibling.Bytes.Span.SequenceEqual(value.Bytes.Span)))
            return (false, "has siblings that no grain wrote");
        if (target.Held.Current is { } present)
        {
            var isEqual = present == write && target.Bytes.Span.SequenceEqual(value.Bytes.Span);
            var isContinued = present.Revision > write.Revision && target.LostUpTo == write.Revision;
            if (isEqual || isContinued) return (false, null);
            if (!isUntouchedCopy || present == write || present.Revision > write.Revision) return (false, "was written in both buckets");
        }

        var options = new KvPutOptions
        {
            ContentType = write == default ? value.ContentType : write.ContentType + LostMark.Of(write.Revision),
            Condition = KvCondition.Unchanged(target.Held.StoreETag),
            Ttl = value.TtlAt(read.ReadAt ?? DateTimeOffset.UtcNow),
        };
        try
        {
            await Patience.WithinRateAsync(() => cluster.Client.PutAsync(to, key, value.Bytes, options, token), token);
            return (true, null);
        }
        catch (KvException conflict) when (conflict.Code == KvCodes.PreconditionFailed)
        {
            return await CopyAsync(key, token);
        }
    }
}
