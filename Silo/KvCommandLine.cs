using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Parsing;
using OrleansKv.Client.Api.Health;
using OrleansKv.Commands;
using OrleansKv.Commands.Backup;
using OrleansKv.Commands.Certificates;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Kubernetes;
using OrleansKv.Commands.Plans;
using OrleansKv.Commands.Store;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Serve;

namespace OrleansKv.Silo;

/// <summary>The program's command line.</summary>
internal static class KvCommandLine
{
    /// <summary>Runs a command: 0 when it ended well, 1 when it failed, 2 when the command line was wrong, with the usage on <paramref name="error"/>.</summary>
    /// <remarks><paramref name="console"/>: what the commands for data read and write; null: the process's own.</remarks>
    public static Task<int> RunAsync(string[] args, TextWriter output, TextWriter error, DataConsole? console = null) =>
        RunAsync(CreateQuick(args, console) ?? Create(output, error, console), args, output, error);

    /// <summary>A command line with only the command that is asked for; null if that is none of the quick ones.</summary>
    public static RootCommand? CreateQuick(string[] args, DataConsole? console = null) =>
        args is [var name, ..] && DataCommand.Quick(name, console ?? DataConsole.OfProcess()) is { } command ? [command] : null;

    /// <summary>Makes the command line; the tool <c>kv</c> adds commands of its own.</summary>
    public static RootCommand Create(TextWriter output, TextWriter error, DataConsole? console = null)
    {
        var root = new RootCommand("OrleansKv: a Dynamo-style key-value store on Orleans.");
        root.Subcommands.Add(UpCommand.Create(output, error));
        root.Subcommands.Add(ServeCommand.Create(error));
        root.Subcommands.Add(StoreCommand.Create(output, error));
        root.Subcommands.Add(BackupCommand.Create(output, error, console ?? DataConsole.OfProcess()));
        root.Subcommands.Add(RestoreCommand.Create(output, error, console));
        root.Subcommands.Add(PlanCommand.Create(output, console ?? DataConsole.OfProcess()));
        root.Subcommands.Add(CertsCommand.Create(output));
        root.Subcommands.Add(KubernetesCommand.Create(output, error));
        root.Subcommands.Add(HealthCommand.Create(error));
        foreach (var command in DataCommand.All(console ?? DataConsole.OfProcess())) root.Subcommands.Add(command);
        return root;
    }

    /// <summary>The same for a program with commands of its own.</summary>
    public static async Task<int> RunAsync(RootCommand root, string[] args, TextWriter output, TextWriter error)
    {
        // Keys and values are words as they are: @ada names no file, -hot is no row of options, and /h asks for no help.
        foreach (var help in root.Options.OfType<HelpOption>()) foreach (var alias in new[] { "/h", "/?" }) help.Aliases.Remove(alias);
        var parsed = root.Parse(args, new ParserConfiguration { ResponseFileTokenReplacer = null, EnablePosixBundling = false });
        var mistake = UnknownOptions.Find(parsed, args) ?? StandardStreams.FindMisuse(parsed);
        if (mistake is null && parsed.Errors.Count == 0)
        {
            try
            {
                // The web host sees to Ctrl-C and SIGTERM itself.
                return await parsed.InvokeAsync(new InvocationConfiguration
                {
                    Output = output,
                    Error = error,
                    EnableDefaultExceptionHandler = false,
                    ProcessTerminationTimeout = null,
                });
            }
            catch (Exception exception) when (exception is CommandException or IOException or UnauthorizedAccessException)
            {
                await error.WriteLineAsync($"kv: {exception.Message}");
                return (exception as CommandException)?.ExitCode ?? ExitCode.Failed;
            }
        }

        var problems = mistake is null ? parsed.Errors.Select(static wrong => wrong.Message) : [$"kv: {mistake}"];
        foreach (var problem in problems) await error.WriteLineAsync(problem);
        await error.WriteLineAsync();
        var path = new Stack<string>(["--help"]);
        for (SymbolResult? at = parsed.CommandResult; at is CommandResult { Command: not RootCommand } command; at = at.Parent) path.Push(command.Command.Name);
        await root.Parse([.. path]).InvokeAsync(new InvocationConfiguration { Output = error });
        return 2;
    }
}
