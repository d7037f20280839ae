namespace OrleansKv.Tool;

public sealed class HelpTests
{
    [Fact]
    public void The_help_has_every_command_and_each_of_its_steps()
    {
        var sections = HelpText.Read().Split("\n\n").SelectMany(static section => section.Split('\n').Where(static line => line.Length > 0 && char.IsLetter(line[0]))
            .Select(line => (Name: line.Split(' ')[0], Section: section))).ToLookup(static entry => entry.Name, static entry => entry.Section);

        Assert.All(ToolCommandLine.Create(TextWriter.Null, TextWriter.Null).Subcommands.Where(static command => !command.Hidden), command =>
        {
            Assert.True(sections.Contains(command.Name), $"{command.Name} is missing.");
            var words = string.Join('\n', sections[command.Name]).Split([' ', '\n', '|']).ToHashSet();
            Assert.All(command.Subcommands.Where(static step => !step.Hidden),
                step => Assert.True(words.Contains(step.Name), $"{command.Name} {step.Name} is missing."));
        });
    }

    [Fact]
    public void The_help_fits_a_terminal_of_100_columns() => Assert.All(HelpText.Read().Split('\n'), static line => Assert.InRange(line.Length, 0, 100));
}
