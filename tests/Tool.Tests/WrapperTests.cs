using OrleansKv.Infra;

namespace OrleansKv.Tool;

/// <summary>The script <c>kv</c> of a checkout. A stand-in for dotnet builds, and otherwise says what it was given.</summary>
public sealed class WrapperTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("kv-wrapper-");

    public WrapperTests()
    {
        var dotnet = Path.Combine(_directory.FullName, "dotnet");
        File.WriteAllText(dotnet, """
            #!/bin/bash
            if [ "$1" = build ]; then PATH=${PATH#*:} exec dotnet "$@"; fi
            echo "$(basename "$1")" "$PWD" "$@"
            exit 7

            """);
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(dotnet, UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }

    [Theory]
    [InlineData("kv.dll", "up --nodes 3")]
    [InlineData("kv.dll", "node kill node-1")]
    [InlineData("kv.dll", "store check data")]
    [InlineData("kv.dll", "drill --plain")]
    [InlineData("kv.dll", "frobnicate")]
    [InlineData("kv.dll", "--version")]
    [InlineData("OrleansKv.Simulation.dll", "sim --seed 17 --runs 100 --minutes 2 --faults none --shrink", 1)]
    [InlineData("OrleansKv.Simulation.dll", "sim membership --sizes 3 100 --losses 0 0.1", 1)]
    [InlineData("OrleansKv.Benchmarks.dll", "bench store --large", 1)]
    public async Task Each_command_goes_to_its_program_with_its_words_and_from_where_it_was_typed(string program, string line, int own = 0)
    {
        var words = line.Split(' ');

        var (code, output, _) = await RunAsync(words);

        Assert.Equal(7, code);
        var said = output.Trim().Split(' ');
        Assert.Equal([program, _directory.FullName], said[..2]);
        Assert.Equal(words[own..], said[3..]);
    }

    [Theory]
    [InlineData("bench frobnicate")]
    [InlineData("bench against")]
    [InlineData("bench against no-such-commit")]
    [InlineData("bench against missing.nupkg")]
    [InlineData("test one two")]
    [InlineData("pack it")]
    [InlineData("pack --archive linux-x64 win-arm64")]
    public async Task Wrong_words_of_a_developer_end_with_2_and_the_help(string line)
    {
        var (code, _, error) = await RunAsync(line.Split(' '));

        Assert.Equal(2, code);
        Assert.Contains("Usage: ./kv COMMAND", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData()]
    [InlineData("help")]
    [InlineData("--help")]
    public async Task The_help_has_the_commands_of_the_tool_and_those_of_developers(params string[] words)
    {
        var (code, output, _) = await RunAsync(words);

        Assert.Equal(0, code);
        Assert.StartsWith("Usage: ./kv COMMAND", output, StringComparison.Ordinal);
        Assert.All(
            ["up", "node", "sim", "bench", "test", "pack"],
            command => Assert.Contains($"\n  {command} ", output, StringComparison.Ordinal));
        Assert.InRange(output.Split('\n').Length, 1, 50);
    }

    [Theory]
    [InlineData("test --help", "test real")]
    [InlineData("help bench", "against COMMIT")]
    [InlineData("pack -h", "--archive")]
    public async Task A_command_for_developers_has_a_help_of_its_own(string line, string expected)
    {
        var (code, output, _) = await RunAsync(line.Split(' '));

        Assert.Equal(0, code);
        Assert.Contains(expected, output, StringComparison.Ordinal);
    }

    public void Dispose() => _directory.Delete(recursive: true);

    private Task<(int Code, string Output, string Error)> RunAsync(string[] words) =>
        new ChildProgram([Path.Combine(RepositoryFiles.Root, "kv"), .. words])
        {
            Directory = _directory.FullName,
            Environment = { ["PATH"] = $"{_directory.FullName}:{Environment.GetEnvironmentVariable("PATH")}" },
        }.RunAsync();
}
