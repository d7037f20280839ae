using System.Data;
using System.Text.RegularExpressions;

namespace OrleansKv.Infra;

/// <summary>The scripts that run the tests, with stand-ins for the programs that they call.</summary>
public sealed partial class TestSuiteTests : IDisposable
{
    private const string Passes = "echo 'Passed!  - Failed: 0, Passed: 2, Skipped: 0'";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("kv-suites-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task Core_rest_and_long_together_run_each_quick_test_once_and_no_slow_one()
    {
        Job[] jobs = [.. await JobsAsync("core"), .. await JobsAsync("rest"), .. await JobsAsync("long")];

        foreach (var project in Directory.GetDirectories(RepositoryFiles.PathOf("tests"), "*.Tests").Select(Path.GetFileName))
        {
            var own = jobs.Where(job => job.Project == project).ToList();
            string[] words = ["Other", .. own.SelectMany(static job => job.Words).Distinct()];
            foreach (var name in words.SelectMany(first => words.Select(second => first + second)))
            {
                Assert.Equal((project, name, 1), (project, name, own.Count(job => job.Runs(name, part: ""))));
                Assert.Equal((project, name, 1), (project, name, own.Count(job => job.Runs(name, part: "long"))));
                Assert.DoesNotContain(own, job => job.Runs(name, part: "slow"));
            }
        }
    }

    [Fact]
    public async Task The_core_tests_are_built_and_each_of_their_words_names_a_test_file_or_folder()
    {
        foreach (var job in await JobsAsync("core"))
        {
            Assert.Contains($"\\{job.Project}.csproj", RepositoryFiles.Read("tests/core.slnf"), StringComparison.Ordinal);
            var paths = string.Join('\n', RepositoryFiles.Find($"tests/{job.Project}", "*Tests.cs")).Replace('/', '.');
            Assert.All(job.Words, word => Assert.Contains(word, paths, StringComparison.Ordinal));
        }
    }

    [Theory]
    [InlineData(Passes, 0, "6 passed, 0 failed")]
    [InlineData("echo 'Failed!  - Failed: 2, Passed: 1, Skipped: 0'; exit 1", 1, "3 passed, 6 failed")]
    [InlineData("exit 134", 1, "0 passed, 3 failed")]
    [InlineData("echo 'No test matches'", 1, "0 passed, 0 failed")]
    public async Task A_suite_ends_with_the_sum_of_its_jobs(string dotnet, int expected, string lastLine)
    {
        var (code, output, _) = await Suite("real", dotnet).RunAsync();

        Assert.Equal((expected, lastLine), (code, output.Trim().Split('\n')[^1]));
    }

    [Theory]
    [InlineData("echo '20 passed, 0 failed'", 0, "321 passed, 0 failed")]
    [InlineData("echo '20 passed, 2 failed'; exit 1", 1, "321 passed, 2 failed")]
    [InlineData("exit 1", 1, "301 passed, 1 failed")]
    public async Task CI_runs_three_suites_with_analyzers_and_ends_with_their_sum(string rest, int expected, string lastLine)
    {
        var script = Path.Combine(_directory.CreateSubdirectory(".ci").FullName, "run");
        File.Copy(RepositoryFiles.PathOf(".ci/run"), script);
        WriteProgram("kv", $"""
            case "$RunAnalyzers $*" in
              'true test') echo '1 passed, 0 failed' ;;
              'true test rest') {rest} ;;
              'true test real') echo '300 passed, 0 failed' ;;
              *) exit 2 ;;
            esac
            """);

        var (code, output, _) = await new ChildProgram("bash", script) { Environment = { ["RunAnalyzers"] = null } }.RunAsync();

        Assert.Equal((expected, lastLine), (code, output.Trim().Split('\n')[^1]));
    }

    [Fact]
    public async Task Slow_tests_in_turn_resume_with_those_that_have_not_passed_and_then_start_anew()
    {
        Assert.Equal((1, 3, "6 passed, 1 failed"), await RunAsync($"{Passes}; exit 134"));
        Assert.Equal((0, 1, "6 passed, 0 failed"), await RunAsync(Passes));
        Assert.Equal((0, 3, "6 passed, 0 failed"), await RunAsync(Passes));

        async Task<(int Code, int Jobs, string LastLine)> RunAsync(string second)
        {
            var suite = Suite("in-turn", $"""
                case "$*" in
                  */Redis.Tests/*--list-tests*) printf '    %s\n' Kv.First.One Kv.First.Two 'Kv.Second.Three(text: "a.b")' ;;
                  *--list-tests*) ;;
                  *'~Kv.Second.)') echo "$*"; {second} ;;
                  *) echo "$*"; {Passes} ;;
                esac
                """);
            suite.Environment["KV_TEST_PASSED"] = Path.Combine(_directory.FullName, "passed");
            var (code, output, _) = await suite.RunAsync();
            return (code, Call().Count(output), output.Trim().Split('\n')[^1]);
        }
    }

    private async Task<Job[]> JobsAsync(string suite)
    {
        var output = await Suite(suite, $"echo \"$*\"; {Passes}").SucceedAsync();
        Job[] jobs = [.. Call().Matches(output).Select(static call => new Job(call.Groups[1].Value, call.Groups[2].Value))];
        Assert.NotEmpty(jobs);
        return jobs;
    }

    private ChildProgram Suite(string name, string dotnet)
    {
        WriteProgram("dotnet", dotnet);
        // At the lowest priority, a job would wait long for a processor beside the other tests.
        WriteProgram("nice", "shift 2; exec \"$@\"");
        return new ChildProgram(RepositoryFiles.PathOf("tests/run.sh"), name)
        {
            Environment = { ["PATH"] = $"{_directory.FullName}:{Environment.GetEnvironmentVariable("PATH")}" },
        };
    }

    private void WriteProgram(string name, string text)
    {
        var path = Path.Combine(_directory.FullName, name);
        File.WriteAllText(path, $"#!/usr/bin/env bash\n{text}\n");
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(path, File.GetUnixFileMode(path) | UnixFileMode.UserExecute);
    }

    [GeneratedRegex(@"test artifacts/bin/([^/]+)/.* --filter (\S+)")]
    private static partial Regex Call();

    [GeneratedRegex(@"(?:FullyQualifiedName(?<not>!?)~(?<word>[\w.]+)|Part(?<not>!?)=(?<part>\w+))")]
    private static partial Regex Condition();

    private sealed record Job(string Project, string Filter)
    {
        public IEnumerable<string> Words =>
            Condition().Matches(Filter).Select(static match => match.Groups["word"].Value).Where(static word => word != "");

        public bool Runs(string name, string part)
        {
            var expression = Condition().Replace(Filter, match =>
            {
                var word = match.Groups["word"];
                var holds = word.Success ? name.Contains(word.Value, StringComparison.Ordinal) : part == match.Groups["part"].Value;
                return $"{holds == (match.Groups["not"].Length == 0)}";
            });
            using var table = new DataTable();
            return (bool)table.Compute(expression.Replace("&", " AND ").Replace("|", " OR "), null);
        }
    }
}
