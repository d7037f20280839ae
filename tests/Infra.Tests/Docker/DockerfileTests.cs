using System.Xml.Linq;
using OrleansKv.Infra.Compose;
using OrleansKv.Infra.Settings;
using OrleansKv.Infra.Yaml;

namespace OrleansKv.Infra.Docker;

[Collection(NoticeTests.Publishing)]
public sealed class DockerfileTests
{
    private const string ForPlatform = "-p:KvPlatform=linux-$TARGETARCH";

    private static readonly Dictionary<string, Image> Images = new(StringComparer.Ordinal)
    {
        ["Silo"] = new("infra/docker/Silo.Dockerfile", "Silo/Silo.csproj", "OrleansKv.Silo.dll", "orleanskv/silo"),
        ["ClientApi"] = new("infra/docker/ClientApi.Dockerfile", "Client.Api/Client.Api.csproj", "OrleansKv.Client.Api.dll", "orleanskv/client-api"),
    };

    public static TheoryData<string> Names => [.. Images.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void It_publishes_the_program_that_it_starts_and_asks_for_its_health(string name)
    {
        var file = Dockerfile.Load(Images[name].Path);

        Assert.Equal(["publish", Images[name].Project, "-c", "Release", "-p:UseAppHost=false", ForPlatform, "-o", "/app"], file.Publish);
        Assert.Equal($"""["dotnet", "{Images[name].Program}"]""", Assert.Single(file.All("ENTRYPOINT")));
        Assert.EndsWith($"""CMD ["dotnet", "{Images[name].Program}", "health"]""", Assert.Single(file.All("HEALTHCHECK")), StringComparison.Ordinal);
        var built = ComposeFile.Load().Map("services").Where(service => service.Value.Text("image") == $"{Images[name].Name}:latest").Select(static service => service.Value.Text("build.dockerfile")).OfType<string>();
        Assert.Equal(Images[name].Path, Assert.Single(built));
        Assert.Contains("sharing=locked", file.All("RUN")[0], StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void It_names_no_registry_and_ends_with_a_user_that_is_not_root(string name)
    {
        var file = Dockerfile.Load(Images[name].Path);

        Assert.Equal(
            ["--platform=$BUILDPLATFORM ${REGISTRY}dotnet/sdk:10.0 AS build", "${REGISTRY}dotnet/aspnet:10.0-noble-chiseled"],
            file.All("FROM"));
        Assert.Equal(["REGISTRY=", "KV_VERSION=", "TARGETARCH", "RunAnalyzers=false"], file.All("ARG"));
        Assert.Equal("$APP_UID", Assert.Single(file.All("USER")));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void The_program_takes_the_variables_that_the_image_sets(string name)
    {
        var variables = Dockerfile.Load(Images[name].Path).Environment.ToDictionary();
        Assert.Equal("http://0.0.0.0:8080", variables["ASPNETCORE_URLS"]);
        if (name == "Silo")
        {
            variables["Kv__Members"] = "node-1";
            variables["Kv__Node__Name"] = "node-1";
        }

        Assert.Empty(ProgramSettings.Problems(Images[name].Name, variables));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void What_it_is_built_from_is_sent_to_the_builder(string name)
    {
        var ignored = RepositoryFiles.Read(".dockerignore").Split('\n').Where(static line => line.Length > 0 && !line.StartsWith('#')).ToHashSet();
        string[] needed = [.. Closure(Images[name].Project).SelectMany(FilesOf).Select(static file => file.Split('/')[0]), "Directory.Build.props", "Directory.Build.targets", "Directory.Packages.props", "global.json", ".editorconfig"];

        Assert.All(needed, entry =>
        {
            Assert.True(Path.Exists(RepositoryFiles.PathOf(entry)), $"{entry} is not there.");
            Assert.DoesNotContain(entry, ignored);
        });
        // What the machine that builds has made for itself would go before what is said on the command line, or beside it. The keys of
        // certificates would stay in the builder's layers.
        Assert.Subset(ignored, new HashSet<string> { "artifacts", "**/bin", "**/obj", ".git", "**/.env", "certs", "infra/compose/certs" });
    }

    [Theory]
    [MemberData(nameof(Names))]
    [Trait("Part", "long")]
    public async Task What_it_publishes_runs_and_credits_its_libraries(string name)
    {
        var directory = Directory.CreateTempSubdirectory("kv-publish-");
        try
        {
            // Precompiling takes minutes. ContainerTests builds the real images.
            var words = Dockerfile.Load(Images[name].Path).Publish.Where(static word => word != ForPlatform);
            string[] command =
                [.. words.Select(word => word == "/app" ? directory.FullName : word), "--no-build", "-m:1", "-nodeReuse:false"];
            var (code, output) = await RunAsync(command, RepositoryFiles.Root);
            Assert.True(code == 0, output);

            Assert.Equal(name == "Silo", directory.EnumerateFiles("librocksdb.so", SearchOption.AllDirectories).Any());
            Notices.AssertComplete(directory.FullName);

            // Port 9 answers nobody: the program has started, asked, and told so.
            (code, output) = await RunAsync([Images[name].Program, "health", "--url", "http://127.0.0.1:9/health/live"], directory.FullName);
            Assert.Contains("http://127.0.0.1:9/health/live did not answer", output, StringComparison.Ordinal);
            Assert.Equal(1, code);
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    /// <summary>A project and all that it refers to.</summary>
    private static HashSet<string> Closure(string project)
    {
        var found = new HashSet<string>(StringComparer.Ordinal);
        var open = new Queue<string>([project]);
        while (open.TryDequeue(out var next))
        {
            if (!found.Add(next)) continue;
            foreach (var reference in FilesOf(next).Where(static file => file.EndsWith(".csproj", StringComparison.Ordinal))) open.Enqueue(reference);
        }

        return found;
    }

    /// <summary>A project file, and what it takes from outside its own folder.</summary>
    private static IEnumerable<string> FilesOf(string project) => XDocument.Load(RepositoryFiles.PathOf(project)).Descendants()
        .Select(static element => element.Attribute("Include")?.Value ?? "").Where(static included => included.StartsWith("../", StringComparison.Ordinal))
        .Select(included => Path.GetRelativePath(RepositoryFiles.Root, Path.GetFullPath(Path.Combine(Path.GetDirectoryName(RepositoryFiles.PathOf(project))!, included))))
        .Prepend(project);

    private static async Task<(int Code, string Output)> RunAsync(IEnumerable<string> arguments, string directory)
    {
        var (code, output, error) = await new ChildProgram(["dotnet", .. arguments]) { Directory = directory }.RunAsync();
        return (code, output + error);
    }

    /// <summary>An image: its Dockerfile, the project that it publishes, the program that it starts, and its name without a tag.</summary>
    private sealed record Image(string Path, string Project, string Program, string Name);
}
