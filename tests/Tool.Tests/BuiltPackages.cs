using System.Diagnostics;
using OrleansKv.Infra;

namespace OrleansKv.Tool;

/// <summary>The packages of this checkout, and those of a clone in another folder, where nothing was built before. Below <see cref="Directory"/> NuGet knows the former.</summary>
[CollectionDefinition(Name)]
public sealed class BuiltPackages : IAsyncLifetime, ICollectionFixture<BuiltPackages>
{
    /// <summary>The collection of the tests that use them: they are built once for all.</summary>
    public const string Name = nameof(BuiltPackages);

    private readonly Lazy<Task<string>> _cloned;

    public BuiltPackages() => _cloned = new Lazy<Task<string>>(CloneAsync);

    /// <summary>A folder of these tests alone.</summary>
    public string Directory { get; } = System.IO.Directory.CreateTempSubdirectory("kv-packages-").FullName;

    /// <summary>The folder with the packages of this checkout.</summary>
    public string Own { get; } = Path.Combine(RepositoryFiles.Root, "artifacts", "packages");

    /// <summary>The version of all packages. It is taken from the tool, which sorts first, because some runs pack nothing else.</summary>
    public string Version =>
        Path.GetFileNameWithoutExtension(System.IO.Directory.GetFiles(Own, "*.nupkg").Min(StringComparer.Ordinal)!)["OrleansKv.".Length..];

    /// <summary>The folder with those of a clone, which are built when a test first asks for them.</summary>
    public Task<string> Cloned => _cloned.Value;

    public async Task InitializeAsync()
    {
        // With the usual cache of packages: another one would have everything restored and compiled again.
        await new ChildProgram(RepositoryFiles.PathOf("kv"), "pack").SucceedAsync();
        await File.WriteAllTextAsync(Path.Combine(Directory, "nuget.config"), $"""<configuration><packageSources><add key="kv" value="{Own}" /></packageSources></configuration>""");
    }

    private async Task<string> CloneAsync()
    {
        await RunAsync(Directory, "git", "clone", "--quiet", $"file://{RepositoryFiles.Root}", "clone");
        var clone = Path.Combine(Directory, "clone");
        // With what is not committed yet.
        foreach (var file in (await RunAsync(RepositoryFiles.Root, "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")).Split('\0', StringSplitOptions.RemoveEmptyEntries))
        {
            var (source, target) = (Path.Combine(RepositoryFiles.Root, file), Path.Combine(clone, file));
            System.IO.Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            if (File.Exists(source)) File.Copy(source, target, overwrite: true);
            else File.Delete(target);
        }

        await RunAsync(clone, Path.Combine(clone, "kv"), "pack");
        return Path.Combine(clone, "artifacts", "packages");
    }

    public Task DisposeAsync()
    {
        System.IO.Directory.Delete(Directory, recursive: true);
        return Task.CompletedTask;
    }

    /// <summary>Runs a program to its end, with a cache of packages that has no earlier ones of the same version. Returns what it said; it must end well.</summary>
    public Task<string> RunAsync(string directory, params string[] command) => Isolated(directory, command).SucceedAsync();

    /// <summary>Starts a program that serves, and returns when it has said so.</summary>
    public async Task<IAsyncDisposable> ServeAsync(string directory, string said, params string[] command)
    {
        var process = Isolated(directory, command).Start();
        var error = process.StandardError.ReadToEndAsync();
        var lines = new List<string>();
        while (await process.StandardOutput.ReadLineAsync() is { } line)
        {
            lines.Add(line);
            if (line.Contains(said, StringComparison.Ordinal)) return new Server(process, process.StandardOutput.ReadToEndAsync(), error);
        }

        throw new InvalidOperationException($"{string.Join(' ', command)} ended before it served:\n{string.Join('\n', lines)}\n{await error}");
    }

    /// <summary>Makes a folder below <see cref="Directory"/>.</summary>
    public string EmptyFolder() => System.IO.Directory.CreateDirectory(Path.Combine(Directory, Guid.NewGuid().ToString("N"))).FullName;

    /// <summary>Makes a console project named App that can use ASP.NET Core and these packages. Returns its folder.</summary>
    /// <remarks>A package of others is written ID/VERSION.</remarks>
    public string Project(string framework, params string[] ids)
    {
        var folder = EmptyFolder();
        File.WriteAllText(Path.Combine(folder, "App.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk.Web">
              <PropertyGroup>
                <TargetFramework>{framework}</TargetFramework>
                <RollForward>Major</RollForward>
                <Nullable>enable</Nullable>
                <ImplicitUsings>enable</ImplicitUsings>
                <TreatWarningsAsErrors>true</TreatWarningsAsErrors>
                <InvariantGlobalization>true</InvariantGlobalization>
              </PropertyGroup>
              <ItemGroup>
                {string.Concat(ids.Select(id => Reference(id.Split('/'))))}
                <Reference Include="lib/*.dll" />
              </ItemGroup>
            </Project>
            """);
        return folder;

        string Reference(string[] id) => $"<PackageReference Include='{id[0]}' Version='{id.ElementAtOrDefault(1) ?? Version}' />";
    }

    /// <summary>Installs the tool as its README says, but not for all of this user's folders. Returns the program.</summary>
    public async Task<string> InstallToolAsync(string source)
    {
        var (folder, command) = (EmptyFolder(), new Readme("Tool/README.md").Blocks("sh")[0].Split('\n')[0]);
        Assert.Equal("dotnet tool install --global OrleansKv", command);
        await RunAsync(folder, "dotnet", "tool", "install", "--tool-path", folder, "--source", source, "OrleansKv");
        return Path.Combine(folder, "kv");
    }

    private ChildProgram Isolated(string directory, string[] command) => new(command)
    {
        Directory = directory,
        Environment = { ["NUGET_PACKAGES"] = Path.Combine(Directory, "cache"), ["KV_COMMAND"] = null },
    };

    private sealed class Server(Process process, Task<string> output, Task<string> error) : IAsyncDisposable
    {
        public async ValueTask DisposeAsync()
        {
            process.Kill(entireProcessTree: true);
            await process.WaitForExitAsync();
            await Task.WhenAll(output, error);
            process.Dispose();
        }
    }
}
