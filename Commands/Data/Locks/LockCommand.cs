using OrleansKv.Client;
using OrleansKv.Client.Buckets;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Coordination;

namespace OrleansKv.Commands.Data.Locks;

/// <summary><c>kv lock</c>: runs a command while it holds a lock.</summary>
internal static class LockCommand
{
    private const string UsualBucket = "locks";
    private const string TokenVariable = "KV_FENCING_TOKEN";

    public static Command Create(DataConsole console)
    {
        var name = new Argument<string>("NAME") { Description = "The lock's key." };
        var words = new Argument<string[]>("COMMAND")
        {
            Description = $"The program and its arguments, after --. It gets the fencing token in {TokenVariable}.",
            Arity = ArgumentArity.OneOrMore,
        };
        var bucket = Symbols.Value<string?>("--bucket", "BUCKET", $"A linearizable bucket. Default {UsualBucket}, made at its first use.");
        var lease = Symbols.Value<string?>("--lease", "TIME", "How long the lock outlives its last renewal. Default 15s.")
            .Refusing(static text => TimeOf(text) is not { } time || !new KvLockOptions { Lease = time }.IsValid, "1s to 1d");
        var wait = Symbols.Value<string?>("--wait", "TIME", "How long to wait for the lock; 0 tries once. Default no limit.")
            .Refusing(static text => TimeOf(text) is null, "0, or a time such as 90s");
        return DataCommand.Create(
            "lock", "Runs a command under a lock, and ends it if the lock is lost.", [name, words, bucket, lease, wait], console,
            async (parsed, cluster, cancellationToken) =>
            {
                var (into, key) = (parsed.GetValue(bucket) ?? UsualBucket, parsed.GetValue(name)!);
                var options = TimeOf(parsed.GetValue(lease)) is { } time ? new KvLockOptions { Lease = time } : new KvLockOptions();
                if (into == UsualBucket) await PrepareAsync(cluster.Client, cancellationToken);
                using var child = new GuardedProcess();
                try
                {
                    var patience = TimeOf(parsed.GetValue(wait)) ?? Timeout.InfiniteTimeSpan;
                    await using var held = await cluster.Client.TryLockAsync(into, key, patience, options, child.Interrupted)
                        ?? throw new CommandException(
                            $"{into}/{TerminalText.OneLine(key)} is locked. The command was not run.", ExitCode.ConditionFailed);
                    return await RunAsync(child, parsed.GetValue(words)!, held, options.Lease, console);
                }
                catch (OperationCanceledException) when (child.Interrupted.IsCancellationRequested)
                {
                    return child.InterruptedCode;
                }
            });
    }

    private static async Task<int> RunAsync(GuardedProcess child, string[] words, KvLock held, TimeSpan lease, DataConsole console)
    {
        // Half of the margin that the lock leaves before its lease can expire.
        var grace = TimeSpan.FromSeconds(Math.Min(lease.TotalSeconds / 8, 10));
        var code = await child.RunAsync(words, (TokenVariable, held.FencingToken.ToString(CultureInfo.InvariantCulture)), grace, held.Lost);
        if (code is null || !held.IsHeld)
        {
            throw new CommandException(
                $"The lock was lost, and the command has ended. {held.Failure?.Message ?? "No renewal succeeded in time."}",
                ExitCode.LockLost);
        }
        await held.DisposeAsync();
        if (held.Failure is { } failure) await console.SayAsync($"kv: The lock may stay until its lease ends. {failure.Message}");
        return code.Value;
    }

    private static TimeSpan? TimeOf(string? text) =>
        text is "0" or "0s" ? TimeSpan.Zero : TtlText.TryParse(text, out var time) ? time : null;

    private static async Task PrepareAsync(KvClient client, CancellationToken cancellationToken)
    {
        var found = await client.GetBucketAsync(UsualBucket, cancellationToken);
        client.Buckets.Note(UsualBucket, found);
        if (found is not { Consistency: Consistency.Eventual, Type: null }) return;
        try
        {
            await client.UpdateBucketAsync(UsualBucket, BucketKinds.AsLinearizable, cancellationToken);
        }
        catch (KvException failure)
        {
            throw failure.Restate(
                $"The bucket '{UsualBucket}' could not be made linearizable; --bucket names another. {failure.Message}",
                failure.IsCertainlyUndone);
        }
    }
}
