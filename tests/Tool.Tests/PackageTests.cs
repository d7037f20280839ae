using System.IO.Compression;
using System.Reflection.PortableExecutable;
using System.Xml.Linq;
using OrleansKv.Infra;

namespace OrleansKv.Tool;

/// <summary>The packages as users have them: installed into empty folders, and used word for word as their READMEs say, but for ports.</summary>
[Collection(BuiltPackages.Name)]
[Trait("Part", "slow")]
public sealed class PackageTests(BuiltPackages packages)
{
    private const string UsualPort = ":8080";

    /// <summary>The framework's generator writes the log classes of a project in an order that changes from one compilation to the next.</summary>
    private const string Unordered = "/LoggerMessage.g.cs";

    [Theory]
    [InlineData("OrleansKv")]
    [InlineData("OrleansKv.Abstractions", "Microsoft.Orleans.Serialization.Abstractions")]
    [InlineData("OrleansKv.Admission", "OrleansKv.Grains.Interfaces")]
    [InlineData("OrleansKv.Caching", "OrleansKv.Client.Http")]
    [InlineData("OrleansKv.AspNetCore", "OrleansKv.Client.Http")]
    [InlineData("OrleansKv.Client", "OrleansKv.Client.Http", "OrleansKv.Grains.Interfaces", "Microsoft.Orleans.Client", "Microsoft.Orleans.Sdk")]
    [InlineData("OrleansKv.Client.Api", "OrleansKv.Admission", "OrleansKv.Grains.Interfaces", "Microsoft.OpenApi",
        "Microsoft.Orleans.Clustering.AdoNet", "Microsoft.Orleans.Sdk")]
    [InlineData("OrleansKv.Client.Http", "OrleansKv.Abstractions", "Microsoft.Extensions.Logging.Abstractions",
        "Microsoft.Extensions.Features", "Microsoft.Extensions.ServiceDiscovery", "System.Text.Json",
        "Microsoft.Extensions.Configuration.Binder")]
    [InlineData("OrleansKv.Aspire", "OrleansKv.AspNetCore", "OpenTelemetry.Api.ProviderBuilderExtensions")]
    [InlineData("OrleansKv.Aspire.Hosting", "Aspire.Hosting")]
    [InlineData("OrleansKv.Grains", "OrleansKv.Grains.Interfaces", "Microsoft.Orleans.Reminders", "Microsoft.Orleans.Sdk",
        "Microsoft.Orleans.Server", "Npgsql", "OrleansKv.Admission", "OrleansKv.Redis.Commands", "RocksDB")]
    [InlineData("OrleansKv.Redis.Commands", "LuaCSharp")]
    [InlineData("OrleansKv.Redis.Listener", "OrleansKv.Admission", "OrleansKv.Grains.Interfaces", "OrleansKv.Redis.Commands")]
    [InlineData("OrleansKv.OpenTelemetry", "OpenTelemetry.Api")]
    [InlineData("OrleansKv.Grains.Interfaces", "OrleansKv.Abstractions", "Microsoft.Orleans.Connections.Security", "Microsoft.Orleans.Sdk")]
    [InlineData("OrleansKv.GrainStorage", "OrleansKv.Client", "OrleansKv.GrainStorage.Http")]
    [InlineData("OrleansKv.GrainStorage.Http", "OrleansKv.Client.Http", "Microsoft.Orleans.Runtime", "Microsoft.Orleans.Sdk")]
    [InlineData("OrleansKv.Providers", "OrleansKv.GrainStorage.Http", "Microsoft.Orleans.Reminders", "Microsoft.Orleans.Sdk",
        "Microsoft.Orleans.Streaming", "Microsoft.Orleans.EventSourcing")]
    [InlineData("OrleansKv.Testing", "OrleansKv.Client.Api", "OrleansKv.Grains", "OrleansKv.Client", "OrleansKv.Redis.Listener",
        "Microsoft.Orleans.Sdk", "Microsoft.Orleans.TestingHost")]
    public async Task A_package_says_what_it_is_and_brings_only_what_its_users_need(string id, params string[] dependencies)
    {
        using var package = ZipFile.OpenRead(Assert.Single(Directory.GetFiles(packages.Own, $"{id}.{packages.Version}.nupkg")));
        await using var file = package.GetEntry($"{id}.nuspec")!.Open();
        var metadata = (await XDocument.LoadAsync(file, LoadOptions.None, CancellationToken.None)).Descendants().ToLookup(static element => element.Name.LocalName);

        Assert.Equal(dependencies.Order(), metadata["dependency"].Select(static dependency => dependency.Attribute("id")!.Value)
            .Distinct().Order());
        Assert.All(
            metadata["dependency"].Where(static each => each.Attribute("id")!.Value.StartsWith("OrleansKv", StringComparison.Ordinal)),
            dependency => Assert.Equal(packages.Version, dependency.Attribute("version")!.Value));
        // Only the packages that contain the tool carry a native library.
        Assert.Equal(
            id is "OrleansKv" or "OrleansKv.Aspire.Hosting" ? ["linux-arm64", "linux-x64", "osx-arm64", "osx-x64", "win-x64"] : [],
            package.Entries.Select(static entry => entry.FullName.Split('/')).Where(static path => path is [.., "runtimes", _, "native", _])
                .Select(static path => path[^3]).Distinct().Order().ToList());
        if (package.Entries.Any(static entry => Notices.IsForeign(entry.Name)))
        {
            var folder = packages.EmptyFolder();
            await package.ExtractToDirectoryAsync(folder);
            var tool = Assert.Single(Directory.GetFiles(folder, "kv.dll", SearchOption.AllDirectories));
            Notices.AssertComplete(Path.GetDirectoryName(tool)!);
        }
        Assert.NotEmpty(Assert.Single(metadata["description"]).Value);
        Assert.Equal("MIT", Assert.Single(metadata["license"]).Value);
        // Only the node's package has an upper bound.
        Assert.Equal(
            id is "OrleansKv.Grains",
            metadata["dependency"].Any(static each => each.Attribute("version")!.Value.Contains(',')));
        Assert.Equal((await packages.RunAsync(RepositoryFiles.Root, "git", "rev-parse", "HEAD")).Trim(), Assert.Single(metadata["repository"]).Attribute("commit")!.Value);
        using var readme = new StreamReader(package.GetEntry("README.md")!.Open());
        // There is nothing beside it that a link could lead to.
        Assert.DoesNotContain("](", await readme.ReadToEndAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_same_sources_give_the_same_packages_in_another_folder()
    {
        var clone = await packages.Cloned;
        var names = Directory.GetFiles(packages.Own).Select(Path.GetFileName).Order().ToArray();
        Assert.Equal(names, Directory.GetFiles(clone).Select(Path.GetFileName).Order());
        Assert.All(names, name =>
        {
            var (own, cloned) = (Path.Combine(packages.Own, name!), Path.Combine(clone, name!));
            // Only these have an assembly with several log classes, or one that refers to it.
            if (name!.Split($".{packages.Version}")[0] is "OrleansKv.Grains" or "OrleansKv" or "OrleansKv.Aspire.Hosting")
                Compare(own, cloned);
            else Assert.True(File.ReadAllBytes(own).AsSpan().SequenceEqual(File.ReadAllBytes(cloned)), $"{name} differs.");
        });
    }

    [Fact]
    [Trait("Part", "real")]
    public Task The_tool_serves_as_its_readme_says() => InstallAndServeAsync(packages.Own);

    [Fact]
    public async Task The_tool_of_a_clone_serves_too() => await InstallAndServeAsync(await packages.Cloned);

    private async Task InstallAndServeAsync(string source)
    {
        var blocks = new Readme("Tool/README.md").Blocks("sh");
        var (tool, port) = (await packages.InstallToolAsync(source), TestPorts.Free());
        Assert.Contains((await packages.RunAsync(RepositoryFiles.Root, "git", "rev-parse", "HEAD")).Trim(), await packages.RunAsync(packages.Directory, tool, "--version"), StringComparison.Ordinal);

        Assert.NotEqual("0.2.0", packages.Version);
        var release = (await packages.RunAsync(packages.Directory, tool, "--version")).Split('+')[0];
        Assert.StartsWith($"{release}.", $"{packages.Version}.", StringComparison.Ordinal);

        // `kv cluster` starts the tool's other programs, and Orleans reads their deps.json.
        Assert.All(
            Directory.GetFiles(Path.GetDirectoryName(tool)!, "*.runtimeconfig.json", SearchOption.AllDirectories),
            static file => Assert.True(File.Exists(file.Replace(".runtimeconfig.", ".deps.", StringComparison.Ordinal))));

        Assert.EndsWith("\nkv up\n", blocks[0], StringComparison.Ordinal);
        await using var up = await packages.ServeAsync(packages.EmptyFolder(), "Ctrl-C stops it.", tool, "up", "--port", $"{port}");
        var precompiled = $"{Path.GetDirectoryName(tool)}/.*/precompiled/.*/OrleansKv.Grains.dll";
        await new ChildProgram("sh", "-c", """grep -qs "$0" /proc/[0-9]*/maps""", precompiled).SucceedAsync();
        Assert.Equal("hello", await ShellAsync(packages.EmptyFolder(), blocks[1], port));
        await NativeIndex.IsUsedAsync(port);
    }

    [Fact]
    public async Task A_program_uses_the_client_as_its_readme_says()
    {
        var readme = new Readme("Libraries/OrleansKv.Client/README.md");
        var (tool, folder, port) = (await packages.InstallToolAsync(packages.Own), packages.EmptyFolder(), TestPorts.Free());
        await packages.RunAsync(folder, "dotnet", "new", "console");
        await ShellAsync(folder, readme.Blocks("sh")[0], port);
        await File.WriteAllTextAsync(Path.Combine(folder, "Program.cs"), WithPort(readme.Blocks("csharp")[0], port));

        await using var up = await packages.ServeAsync(packages.EmptyFolder(), "Ctrl-C stops it.", tool, "up", "--nodes", "3", "--store", "memory", "--port", $"{port}");
        Assert.Equal("hello\n", await packages.RunAsync(folder, "dotnet", "run"));
        Assert.Empty(Directory.GetFiles(folder, "*rocksdb*", SearchOption.AllDirectories));
    }

    [Fact]
    public async Task A_silo_becomes_a_node_as_the_readme_says()
    {
        var readme = new Readme("Grains/README.md");
        var (folder, port) = (packages.EmptyFolder(), TestPorts.Free());
        var shell = readme.Blocks("sh");
        await ShellAsync(folder, shell[0], port);
        folder = Path.Combine(folder, "MySilo");
        var program = readme.Blocks("csharp")[0]
            .Replace("Clustering()", $"Clustering({TestPorts.Free()}, {TestPorts.Free()})", StringComparison.Ordinal);
        await File.WriteAllTextAsync(Path.Combine(folder, "Program.cs"), program);

        await using var silo = await packages.ServeAsync(folder, "Application started.", WithPort(shell[1], port).Trim().Split(' '));
        Assert.Equal("hello", await ShellAsync(folder, shell[2], port));
        Assert.NotEmpty(Directory.GetFiles(folder, "librocksdb.so", SearchOption.AllDirectories));
    }

    /// <summary>Every file must be the same, but an assembly may have its log classes in another order.</summary>
    private static void Compare(string own, string cloned)
    {
        using var first = ZipFile.OpenRead(own);
        using var second = ZipFile.OpenRead(cloned);
        Assert.Equal(first.Entries.Select(static entry => (entry.FullName, entry.LastWriteTime)), second.Entries.Select(static entry => (entry.FullName, entry.LastWriteTime)));
        foreach (var (one, other) in first.Entries.Zip(second.Entries))
        {
            var (bytes, others) = (Read(one), Read(other));
            if (!bytes.AsSpan().SequenceEqual(others)) Assert.Equal(Sources(bytes), Sources(others));
        }
    }

    private static byte[] Read(ZipArchiveEntry entry)
    {
        using var from = entry.Open();
        using var to = new MemoryStream();
        from.CopyTo(to);
        return to.ToArray();
    }

    /// <summary>The sources of an assembly, with their hashes.</summary>
    private static string[] Sources(byte[] assembly)
    {
        using var file = new PEReader(new MemoryStream(assembly));
        using var symbols = file.ReadEmbeddedPortablePdbDebugDirectoryData(file.ReadDebugDirectory().Single(static entry => entry.Type == DebugDirectoryEntryType.EmbeddedPortablePdb));
        var reader = symbols.GetMetadataReader();
        return [.. reader.Documents.Select(reader.GetDocument).Select(source => (Name: reader.GetString(source.Name), source.Hash))
            .Where(static source => !source.Name.EndsWith(Unordered, StringComparison.Ordinal)).Select(source => $"{source.Name} {Convert.ToHexString(reader.GetBlobBytes(source.Hash))}")];
    }

    private Task<string> ShellAsync(string folder, string commands, int port) => packages.RunAsync(folder, "bash", "-ec", WithPort(commands, port));

    private static string WithPort(string text, int port) => text.Replace(UsualPort, $":{port}", StringComparison.Ordinal);
}
