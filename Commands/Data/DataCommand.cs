using System.Security.Authentication;
using OrleansKv.Client;
using OrleansKv.Commands.Data.Access;
using OrleansKv.Commands.Data.Buckets;
using OrleansKv.Commands.Data.Changes;
using OrleansKv.Commands.Data.Export;
using OrleansKv.Commands.Data.Import;
using OrleansKv.Commands.Data.Locks;
using OrleansKv.Commands.Data.Objects;
using OrleansKv.Commands.Data.Replication;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Data.Status;
using OrleansKv.Commands.Plans;

namespace OrleansKv.Commands.Data;

/// <summary>What the data commands have in common: the cluster, and how a failure is told.</summary>
internal static class DataCommand
{
    /// <summary>What Linux and macOS say of a pipe that nobody reads any more.</summary>
    private const int BrokenPipe = 32;

    /// <summary>Makes all data commands; docs/develop/command-line.md describes them.</summary>
    public static IEnumerable<Command> All(DataConsole console) =>
    [
        GetCommand.Create(console), PutCommand.Create(console), DeleteCommand.Create(console), TouchCommand.Create(console),
        .. OperationCommands.Create(console), TransactionCommand.Create(console),
        BucketCommand.Create(console), .. DeletionCommands.Create(console), StatusCommand.Create(console),
        ListCommand.Create(console), WatchCommand.Create(console), ExportCommand.Create(console), ImportCommand.Create(console),
        KeysCommand.Create(console), HotCommand.Create(console), LockCommand.Create(console), MigrateCommand.Create(console),
        ReplicateCommand.Create(console), PaceCommand.Create(console), ScrubCommand.Create(console), RecoverCommand.Create(console),
        TopCommand.Create(console), AuditCommand.Create(console),
    ];

    /// <summary>One of the commands that scripts run in loops, so that they need not make all others; null for any other name.</summary>
    public static Command? Quick(string name, DataConsole console) => name switch
    {
        "get" => GetCommand.Create(console),
        "put" => PutCommand.Create(console),
        "delete" => DeleteCommand.Create(console),
        "touch" => TouchCommand.Create(console),
        "txn" => TransactionCommand.Create(console),
        "ls" => ListCommand.Create(console),
        "status" => StatusCommand.Create(console),
        "increment" or "add" or "remove" or "update" => OperationCommands.Create(console).Single(command => command.Name == name),
        _ => null,
    };

    /// <summary>Makes a command that talks to a cluster.</summary>
    /// <remarks><paramref name="run"/>: runs it; returns what it ends with.</remarks>
    public static Command Create(
        string name, string description, IEnumerable<Symbol> symbols, DataConsole console,
        Func<ParseResult, Cluster, CancellationToken, Task<int>> run)
    {
        var command = Symbols.Command(name, description, symbols);
        // What follows a flag is an argument, also when it is the word true or false.
        foreach (var flag in command.Options.OfType<Option<bool>>()) flag.Arity = ArgumentArity.Zero;
        var door = DoorOptions.OfCluster(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var cluster = new Cluster(door.Read(parsed));
            return await RunAsync(() => run(parsed, cluster, cancellationToken), cluster.Door, console, cancellationToken);
        });
        return command;
    }

    /// <summary>The argument that names a bucket.</summary>
    public static Argument<string> Bucket() => new("BUCKET") { Description = "The bucket." };

    public static Argument<string> Key() => new("KEY") { Description = "The key, as it is: nothing in it is encoded." };

    /// <summary>The option for programs that read the answer.</summary>
    public static Option<bool> Json() => new("--json") { Description = "Answers in JSON." };

    private static async Task<int> RunAsync(Func<Task<int>> run, Door door, DataConsole console, CancellationToken cancellationToken)
    {
        try
        {
            return await run();
        }
        catch (IOException exception) when (exception.HResult == BrokenPipe)
        {
            // Whoever reads the output has enough.
            return ExitCode.Failed;
        }
        catch (Exception exception) when (FailureOf(exception) is var (message, exitCode))
        {
            await console.SayAsync($"kv: {message}");
            return exitCode;
        }

        (string, int)? FailureOf(Exception exception) => exception switch
        {
            CommandException failed => (failed.Message, failed.ExitCode),
            KvException refused => (Failures.TextOf(refused, door), Failures.ExitCodeOf(refused.Status)),
            HttpRequestException when ExpiredCertificateException.In(exception) is { } expired =>
                ($"The front door at {door.Url} cannot be trusted. {expired.Message}", ExitCode.Unavailable),
            HttpRequestException => (Failures.Unreachable(door, Failures.ReasonOf(exception)), ExitCode.Unavailable),
            OperationCanceledException when !cancellationToken.IsCancellationRequested =>
                (Failures.Unreachable(door, "the request was accepted, but not answered in time."), ExitCode.Unavailable),
            IOException or UnauthorizedAccessException or JsonException => (exception.Message, ExitCode.Failed),
            _ => null,
        };
    }
}

/// <summary>Tells people why the cluster did not do something, and what to do next.</summary>
internal static class Failures
{
    /// <summary>The exit code for a status of the HTTP API.</summary>
    public static int ExitCodeOf(int status) => status switch
    {
        408 or 429 or 502 or 503 or 504 => ExitCode.Unavailable,
        412 => ExitCode.ConditionFailed,
        _ => ExitCode.Failed,
    };

    public static string TextOf(KvException exception, Door door) => exception.Code switch
    {
        KvCodes.ClusterUnavailable when exception.IsCertainlyUndone =>
            Unreachable(door, ReasonOf(exception.InnerException ?? exception)),
        KvCodes.Unauthorized => $"{exception.Message} Commands take it from the variable {ToolKey.Variable}, or from --key-file.",
        KvCodes.QuorumNotMet => $"{exception.Message} '{TypedCommand.Name} status' shows which nodes are down.",
        KvCodes.ValueTooLarge => $"{exception.Message} See \"Larger values\" in docs/reference/errors.md.",
        KvCodes.TooManySiblings => $"{exception.Message} '{TypedCommand.Name} get' shows its values, and how to make one of them.",
        _ => exception.Message,
    };

    /// <summary>Why there was no answer: the certificate, where that was not taken.</summary>
    public static string ReasonOf(Exception exception)
    {
        if (ExpiredCertificateException.In(exception) is { } expired) return expired.Message;
        for (var inner = exception; inner is not null; inner = inner.InnerException)
        {
            if (inner is not AuthenticationException) continue;
            return $"{inner.Message} If an authority of your own signed its certificate, "
                + $"name that with --ca or the variable {AuthorityOption.Variable}.";
        }

        return exception.Message;
    }

    /// <summary>A message for a cluster that does not answer.</summary>
    public static string Unreachable(Door door, string reason) =>
        $"No cluster answers at {door.Url}{door.Route.Through}: {reason}\n"
        + $"Start one with '{TypedCommand.Name} up', or name another one with --url or the variable {ClusterUrl.Variable}.";
}
