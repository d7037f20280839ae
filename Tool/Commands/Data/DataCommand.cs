using System.CommandLine;
using System.Text.Json;
using OrleansKv.Client;
using OrleansKv.Silo.Data.Screen;

namespace OrleansKv.Silo.Data;

/// <summary>What the data commands have in common: the cluster, and how a failure is told.</summary>
internal static class DataCommand
{
    /// <summary>What Linux and macOS say of a pipe that nobody reads any more.</summary>
    private const int BrokenPipe = 32;

    /// <summary>Makes a command that talks to a cluster.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="description">A sentence for the help text.</param>
    /// <param name="symbols">Its arguments and options.</param>
    /// <param name="console">Where it reads and writes.</param>
    /// <param name="run">Runs it; returns what it ends with.</param>
    public static Command Create(
        string name, string description, IEnumerable<Symbol> symbols, DataConsole console,
        Func<ParseResult, Cluster, CancellationToken, Task<int>> run)
    {
        var command = new Command(name, description);
        foreach (var symbol in symbols)
        {
            if (symbol is Argument argument) command.Add(argument);
            if (symbol is not Option option) continue;
            // What follows a flag is an argument, also when it is the word true or false.
            if (option.ValueType == typeof(bool)) option.Arity = ArgumentArity.Zero;
            command.Add(option);
        }

        var door = DoorOptions.OfCluster(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var cluster = new Cluster(door.Read(parsed));
            return await RunAsync(() => run(parsed, cluster, cancellationToken), cluster.Url, console, cancellationToken);
        });
        return command;
    }

    /// <summary>The argument that names a bucket.</summary>
    public static Argument<string> Bucket() => new("BUCKET") { Description = "The bucket." };

    /// <summary>The argument that names a key.</summary>
    public static Argument<string> Key() => new("KEY") { Description = "The key, as it is: nothing in it is encoded." };

    /// <summary>The option for programs that read the answer.</summary>
    public static Option<bool> Json() => new("--json") { Description = "Answers in JSON." };

    private static async Task<int> RunAsync(Func<Task<int>> run, Uri url, DataConsole console, CancellationToken cancellationToken)
    {
        try
        {
            return await run();
        }
        catch (CommandException exception)
        {
            return await FailAsync(exception.Message, exception.ExitCode);
        }
        catch (KvException exception)
        {
            return await FailAsync(Failures.TextOf(exception, url), Failures.ExitCodeOf(exception));
        }
        catch (HttpRequestException exception)
        {
            return await FailAsync(Failures.Unreachable(url, Failures.ReasonOf(exception)), ExitCode.Unavailable);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return await FailAsync(Failures.Unreachable(url, "the request was accepted, but not answered in time."), ExitCode.Unavailable);
        }
        catch (IOException exception) when (exception.HResult == BrokenPipe)
        {
            // Whoever reads the output has enough.
            return ExitCode.Failed;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or JsonException)
        {
            return await FailAsync(exception.Message, ExitCode.Failed);
        }

        async Task<int> FailAsync(string message, int exitCode)
        {
            await console.SayAsync($"kv: {message}");
            return exitCode;
        }
    }
}
