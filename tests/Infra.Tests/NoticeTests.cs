namespace OrleansKv.Infra;

/// <summary>The packages and the archives are made from the published tool. DockerfileTests checks the images' programs.</summary>
[Collection(Publishing)]
public sealed class NoticeTests : IDisposable
{
    /// <summary>The programs share projects, so only one is published at a time.</summary>
    public const string Publishing = nameof(Publishing);

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("kv-notices-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    [Trait("Part", "long")]
    public async Task The_published_tool_credits_every_library_that_it_contains()
    {
        await Dotnet("publish", "Tool/Tool.csproj", "-c", "Release", "--no-build", "-o", _directory.FullName).SucceedAsync();

        Notices.AssertComplete(_directory.FullName);
        Assert.True(File.Exists($"{_directory}/licenses/OpenTelemetry/THIRD-PARTY-NOTICES.TXT"));
    }

    [Fact]
    public async Task A_library_with_an_unknown_license_is_not_published()
    {
        var package = _directory.CreateSubdirectory("odd/1.0");
        await File.WriteAllTextAsync($"{package}/odd.nuspec", "<package><id>Odd</id><license>Odd-1.0</license></package>");
        await File.WriteAllTextAsync($"{_directory}/app.deps.json", """{ "path": "odd/1.0" }""");

        var (code, output, _) = await Dotnet(
            "msbuild", "infra/release/Notices.targets", $"-p:PublishDir={_directory}", $"-p:NuGetPackageFolders={_directory}").RunAsync();

        Assert.Contains("Odd has the license 'Odd-1.0'", output, StringComparison.Ordinal);
        Assert.Equal(1, code);
    }

    private static ChildProgram Dotnet(params string[] arguments) =>
        new(["dotnet", .. arguments, "-m:1", "-nodeReuse:false"]) { Directory = RepositoryFiles.Root };
}
