using OrleansKv.Catalog;
using OrleansKv.Client;
using OrleansKv.Client.Buckets;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Data.Status;

namespace OrleansKv.Commands.Data.Objects;

/// <summary>The options of put, delete and touch, and how a write reports its outcome.</summary>
internal sealed class WriteOptions
{
    private static readonly string UnsureId = $"The cluster does not show feature level {FeatureLevel.PeerProof}, so --id";

    public Option<string?> Id { get; } =
        Symbols.Value<string?>("--id", "ID", "An idempotency key: a repeat changes nothing, and another write with it is refused.");

    public Option<long?> Revision { get; } = Symbols
        .Value<long?>("--if-revision", "REVISION", "Only if the value has this revision, in a linearizable bucket. --json shows it.")
        .Refusing(static text => long.TryParse(text, out var number) && number < 1, "at least 1");

    /// <summary>Runs a write under an idempotency key. If the cluster fails, it tells the outcome and how to repeat the write.</summary>
    public static async Task<T> TellOutcomeAsync<T>(Cluster cluster, string? id, Func<bool> honorsId, Func<string, Task<T>> write)
    {
        id ??= Guid.NewGuid().ToString("N");
        try
        {
            return await write(id);
        }
        catch (KvException failure) when (failure.Status > 500)
        {
            var outcome = failure.IsCertainlyUndone ? "not-done."
                : honorsId() ? $"unknown. To apply it only once, repeat it with --id {ShellText.Of(id)}" : "unknown.";
            throw new CommandException(
                $"{Failures.TextOf(failure, cluster.Door)}\nOutcome: {outcome}", Failures.ExitCodeOf(failure.Status));
        }
    }

    /// <summary>Runs a write with the idempotency key and the condition of the command line.</summary>
    public async Task<T> RunAsync<T>(
        ParseResult parsed, Cluster cluster, string bucket, string key, Func<string, KvCondition?, Task<T>> write,
        CancellationToken cancellationToken)
    {
        var (id, revision) = (parsed.GetValue(Id), parsed.GetValue(Revision));
        if (revision is not null || (id is not null && !await HonorsIdsAsync(cluster, cancellationToken)))
        {
            var option = revision is null ? UnsureId : Revision.Name;
            await BucketKinds.RequireLinearizableAsync(cluster.Client, bucket, option, cancellationToken);
        }

        var condition = revision is { } number ? KvCondition.HasRevision(number) : null;
        try
        {
            return await TellOutcomeAsync(
                cluster, id, () => cluster.Client.Buckets.IsLinearizable(bucket) is true, sent => write(sent, condition));
        }
        catch (KvException exception) when (exception.Code == KvCodes.PreconditionFailed)
        {
            var reason = revision is null ? "has a value already" : $"has no value of revision {revision}";
            throw new CommandException($"{bucket}/{TerminalText.OneLine(key)} {reason}: nothing was written.", ExitCode.ConditionFailed);
        }
    }

    /// <summary>Whether all buckets honor idempotency keys. False also if the access key may not see the cluster's feature level.</summary>
    private static async Task<bool> HonorsIdsAsync(Cluster cluster, CancellationToken cancellationToken)
    {
        using var response = await cluster.Http.GetAsync("v1/cluster", cancellationToken);
        if (!response.IsSuccessStatusCode) return false;
        var state = await response.Content.ReadAsStringAsync(cancellationToken).ReadAsync(StatusJson.Default.ClusterState);
        return state.Catalog?.FeatureLevel >= FeatureLevel.PeerProof;
    }
}
