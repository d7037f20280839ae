using System.CommandLine;

namespace OrleansKv.Tool;

public sealed class HelpTests
{
    [Fact]
    public void The_help_lists_every_command()
    {
        var listed = HelpText.Read().Split('\n').Where(static line => line.StartsWith(' '))
            .SelectMany(static line => line.Trim().Split("  ")[0].Split(", "));

        Assert.Equal(Commands().Select(static command => command.Name).Order(), listed.Order());
    }

    [Fact]
    public Task The_help_of_a_command_has_its_actions_and_options() => Assert.AllAsync(Commands(), static async command =>
    {
        using var output = new StringWriter();

        Assert.Equal(0, await ToolCommandLine.RunAsync([command.Name, "--help"], output, TextWriter.Null));
        Assert.All(
            command.Subcommands.Concat<Symbol>(command.Options).Where(static symbol => !symbol.Hidden),
            symbol => Assert.Contains($" {symbol.Name}", output.ToString(), StringComparison.Ordinal));
    });

    [Fact]
    public void The_help_fits_two_screens_of_100_columns()
    {
        var lines = HelpText.Read().Split('\n');

        Assert.InRange(lines.Length, 1, 48);
        Assert.All(lines, static line => Assert.InRange(line.Length, 0, 100));
    }

    private static IEnumerable<Command> Commands() => ToolCommandLine.Create(TextWriter.Null, TextWriter.Null).Subcommands
        .Where(static command => !command.Hidden && command.Name != "help");
}
