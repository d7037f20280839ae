using OrleansKv.Infra;

namespace OrleansKv.Tool;

/// <summary>Version.targets, in a small repository with this one's build settings.</summary>
[Trait("Part", "slow")]
public sealed class VersionTests : IAsyncLifetime
{
    private const string Commit = "git commit -q --allow-empty -m";
    private static readonly string Release = RepositoryFiles.Read("CHANGELOG.md").Split("\n## ").Skip(1)
        .Select(static section => section.Split(' ', '\r', '\n')[0]).First(static heading => heading != "Unreleased");

    private readonly string _folder = Directory.CreateTempSubdirectory("kv-version-").FullName;

    public async Task InitializeAsync()
    {
        foreach (var file in new[] { "Directory.Build.props", "Directory.Build.targets", "Version.targets", "NativeLibraries.targets" })
            File.Copy(RepositoryFiles.PathOf(file), Path.Combine(_folder, file));
        await File.WriteAllTextAsync(Path.Combine(_folder, "App.csproj"), """<Project Sdk="Microsoft.NET.Sdk" />""");
        await RunAsync($"git init -q; git config user.name a; git config user.email a@example.org; git add .; {Commit} first");
    }

    public Task DisposeAsync()
    {
        Directory.Delete(_folder, recursive: true);
        return Task.CompletedTask;
    }

    [Fact]
    public async Task Packages_rise_with_the_time_of_their_commit()
    {
        string[] rising =
        [
            "0.2.63167947.153646", Release, await AfterAsync("true"),
            await AfterAsync($"GIT_COMMITTER_DATE=2027-01-01T00:00:01Z {Commit} next-second"),
            await AfterAsync($"GIT_COMMITTER_DATE=2040-01-01T00:00:00Z {Commit} later"),
        ];
        Assert.Equal(rising, rising.Distinct().OrderBy(Version.Parse));
        Assert.Equal(rising[^1], await AfterAsync("git clone -q --depth 1 file://$PWD shallow; cd shallow"));
    }

    [Fact]
    public async Task Programs_report_the_newest_release_of_the_changelog_without_a_tag() =>
        Assert.Equal(Release, (await RunAsync("dotnet msbuild -t:SetVersion -getProperty:Version")).Trim());

    [Fact]
    public async Task A_tag_names_its_own_commit_alone()
    {
        Assert.Equal("7.1.0-rc.1", await AfterAsync("git tag v7.1.0-rc.1"));
        Assert.Equal("7.1.0", await AfterAsync($"{Commit} release; git tag -a v7.1.0 -m release"));
        Assert.Matches(@"^7\.1\.0\.\d{8}$", await AfterAsync("echo >>App.csproj"));
        Assert.Matches(@"^7\.1\.0\.\d{8}$", await AfterAsync($"{Commit} next -a"));
        Assert.Equal("8.0.0", await AfterAsync("export KV_VERSION=8.0.0"));
    }

    [Fact]
    public async Task Sources_without_a_history_of_their_own_still_get_a_version()
    {
        Assert.Equal(Release, await AfterAsync("mkdir copy; cp *.* copy; cd copy"));
        Assert.EndsWith(".100", await AfterAsync("cd copy; export SOURCE_DATE_EPOCH=1735689700"), StringComparison.Ordinal);
        Assert.Equal(Release, await AfterAsync("cd copy; git init -q"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_commit_changes_only_the_assemblies_that_report_their_version(bool reports)
    {
        var build = $"dotnet build -o out -p:ReportsVersion={reports} >&2; cksum out/App.dll out/App.deps.json";
        var (before, after) = (await RunAsync(build), await RunAsync($"{Commit} next; {build}"));
        Assert.Equal(reports ? 1 : 0, after.Split('\n').Except(before.Split('\n')).Count());
    }

    private async Task<string> AfterAsync(string commands) =>
        (await RunAsync($"{commands}; dotnet msbuild -t:SetVersion -getProperty:PackageVersion")).Trim();

    private Task<string> RunAsync(string commands) => new ChildProgram("bash", "-ec", commands)
    {
        Directory = _folder,
        Environment =
        {
            ["GIT_AUTHOR_DATE"] = "2027-01-01T00:00:00Z",
            ["GIT_COMMITTER_DATE"] = "2027-01-01T00:00:00Z",
            ["SOURCE_DATE_EPOCH"] = null,
            ["KV_VERSION"] = null,
        },
    }.SucceedAsync();
}
