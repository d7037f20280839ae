using OrleansKv.Infra;

namespace OrleansKv.Tool;

/// <summary>The samples and examples of release 0.2.0, from Git history, on today's packages. Only their ports are changed.</summary>
[Collection(BuiltPackages.Name)]
[Trait("Part", "slow")]
public sealed class ReleasedPackageTests(BuiltPackages packages, HttpCluster cluster) : IClassFixture<HttpCluster>, IAsyncLifetime
{
    // In two parts, so that the link check does not look for this page in today's manual.
    private const string UseCases = "docs/" + "use-it-for.md";

    private readonly string _release = packages.EmptyFolder();

    public Task InitializeAsync() => ExtractAsync("c601a0c", _release);

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task The_console_sample_runs_and_all_snippets_of_the_manual_compile()
    {
        var folder = packages.Project("net10.0", "OrleansKv.Client");
        Copy("samples/ConsoleSample", "*.cs", folder);
        Copy("tests/OrleansKv.Client.Tests/Docs/Snippets", "*.cs", folder);
        Assert.EndsWith("after: False\n", await packages.RunAsync(folder, "dotnet", "run", cluster.Url), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_assembly_that_was_compiled_against_the_last_release_runs_without_recompiling()
    {
        var last = packages.EmptyFolder();
        await ExtractAsync("8847e8fb", last);
        await packages.RunAsync(last, "dotnet", "build", "samples/ConsoleSample", "-o", $"{_release}/out", "-p:RunAnalyzers=false");
        var folder = packages.Project("net10.0", "OrleansKv.Client.Http");
        Copy("out", "OrleansKv.Samples.Console.dll", Directory.CreateDirectory(Path.Combine(folder, "lib")).FullName);
        await File.WriteAllTextAsync(
            Path.Combine(folder, "Program.cs"),
            """return AppDomain.CurrentDomain.ExecuteAssemblyByName("OrleansKv.Samples.Console", args);""");
        Assert.EndsWith("after: False\n", await packages.RunAsync(folder, "dotnet", "run", cluster.Url), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(UseCases, 0, "curl -f $0/price/apple", @"^\d+$")]
    [InlineData(UseCases, 1, "curl -c jar $0/visits; curl -b jar $0/visits", "^12$")]
    [InlineData(UseCases, 2, "curl -X POST $0/players/ada/wins", "^1$")]
    [InlineData(UseCases, 3, "curl -X PUT $0/carts/ada/milk; curl $0/carts/ada", @"^\[""milk""]$")]
    [InlineData("OrleansKv.AspNetCore/README.md", 0, "curl $0/read/$(curl $0/protect/hi) $0/health", "^hiHealthy$", "AspNetCore")]
    [InlineData("Grains/README.md", 0, "k=$0/v1/buckets/b/keys/k; curl -X PUT $k -d hi; curl $k", "^hi$", "Grains", "Client.Api")]
    public async Task A_web_application_answers_as_before(string page, int block, string requests, string expected, params string[] uses)
    {
        var (folder, url) = (packages.EmptyFolder(), $"http://127.0.0.1:{TestPorts.Free()}");
        var header = uses.Length == 0 ? ""
            : "#:sdk Microsoft.NET.Sdk.Web\n#:property PublishAot=false\n"
                + string.Concat(uses.Select(id => $"#:package OrleansKv.{id}@*\n"));
        var program = System.Text.RegularExpressions.Regex.Replace(
            cluster.Aim(new Readme(Path.Combine(_release, page)).Blocks("csharp")[block]),
            @"UseLocalhostClustering\(.*?\)", $"UseLocalhostClustering({TestPorts.Free()}, {TestPorts.Free()})");
        await File.WriteAllTextAsync(Path.Combine(folder, "app.cs"), header + program);
        await using var app = await packages.ServeAsync(folder, "Application started.", "dotnet", "run", "app.cs", "--urls", url);
        Assert.Matches(expected, await packages.RunAsync(folder, "bash", "-ec", requests, url));
    }

    [Theory]
    [InlineData("OrleansKv.OpenTelemetry", "console", "run", "kv.client.get")]
    [InlineData("OrleansKv.Testing", "xunit", "test", "Passed!")]
    public async Task The_program_of_a_readme_runs_as_before(string package, string template, string verb, string expected)
    {
        var (readme, folder) = (new Readme(Path.Combine(_release, package, "README.md")), packages.EmptyFolder());
        await packages.RunAsync(folder, "dotnet", "new", template);
        foreach (var line in readme.Blocks("sh")[0].Split('\n')
            .Where(static line => line.StartsWith("dotnet add", StringComparison.Ordinal)))
            await packages.RunAsync(folder, line.Split(' '));
        await File.WriteAllTextAsync(Directory.GetFiles(folder, "*.cs").Single(), cluster.Aim(readme.Blocks("csharp")[0]));
        Assert.Contains(expected, await packages.RunAsync(folder, "dotnet", verb), StringComparison.Ordinal);
    }

    private async Task ExtractAsync(string commit, string folder) =>
        await packages.RunAsync(RepositoryFiles.Root, "bash", "-o", "pipefail", "-c", $"git archive {commit} | tar -x -C \"$0\"", folder);

    private void Copy(string from, string pattern, string to)
    {
        foreach (var file in Directory.GetFiles(Path.Combine(_release, from), pattern)) File.Copy(
            file, Path.Combine(to, Path.GetFileName(file)));
    }
}
