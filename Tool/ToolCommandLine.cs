using OrleansKv.Client.Api.Health;
using OrleansKv.Commands;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Silo;
using OrleansKv.Tool.Cluster;
using OrleansKv.Tool.Drill;

namespace OrleansKv.Tool;

/// <summary>The command line of <c>kv</c>: that of a node's program, and what a person at a terminal needs beside it.</summary>
internal static class ToolCommandLine
{
    /// <summary>Runs a command: 0 when it ended well, 1 when it failed, 2 when the command line was wrong.</summary>
    public static async Task<int> RunAsync(string[] args, TextWriter output, TextWriter error)
    {
        var root = KvCommandLine.CreateQuick(args) ?? Create(output, error);
        if (args is [] or ["-h" or "--help"]) args = ["help"];
        else if (args is ["version"]) args = ["--version"];
        else if (args is ["help", var topic, ..])
            args = root.Subcommands.Any(command => command.Name == topic) ? [topic, "--help", .. args[2..]] : ["help"];
        // What is no word is an option, or asks for completions.
        if (!char.IsLetter(args[0].FirstOrDefault()) || root.Subcommands.Any(command => command.Name == args[0])) return await KvCommandLine.RunAsync(root, args, output, error);
        await error.WriteLineAsync($"kv: unknown command '{args[0]}'.");
        await error.WriteLineAsync();
        await error.WriteAsync(HelpText.Read());
        return 2;
    }

    public static RootCommand Create(TextWriter output, TextWriter error)
    {
        var root = KvCommandLine.Create(output, error);
        // `node` has all of it.
        root.Subcommands.Single(static command => command.Name == "plan").Hidden = true;
        // The node program's own check is a container's probe, which must ask the process beside it whatever the variables say.
        root.Subcommands.Remove(root.Subcommands.Single(static command => command.Name == HealthCommand.Name));
        root.Subcommands.Add(HealthCommand.Create(error, ClusterUrl.OfVariable, AuthorityOption.OfVariable, ProxyOption.Create()));
        root.Subcommands.Add(NodeCommand.Create(output, DataConsole.OfProcess()));
        root.Subcommands.Add(ClusterCommand.Create(output, error));
        root.Subcommands.Add(DrillCommand.Create(output, error));
        root.Subcommands.Add(CompletionCommand.Create(output));
        var help = new Command("help", "Shows all commands, or the help of the one that follows.") { TreatUnmatchedTokensAsErrors = false };
        help.SetAction(_ => output.Write(HelpText.Read()));
        root.Subcommands.Add(help);
        return root;
    }
}

/// <summary>What <c>kv help</c> shows.</summary>
internal static class HelpText
{
    /// <summary>The text, with the command as it was typed.</summary>
    public static string Read()
    {
        using var text = new StreamReader(typeof(HelpText).Assembly.GetManifestResourceStream("help.txt")!);
        return text.ReadToEnd().Replace("Usage: kv ", $"Usage: {TypedCommand.Name} ", StringComparison.Ordinal);
    }
}
