using System.Diagnostics;
using OrleansKv.Cluster.Network;
using OrleansKv.Infra;

namespace OrleansKv.Cluster.Containers;

/// <summary>
/// Podman with both images, built as the manual says. No registry is needed: the base images are stand-ins. It has a network, a cgroup and
/// a store of its own, which end with it.
/// </summary>
public sealed class Podman : IAsyncLifetime
{
    public const string NodeImage = "orleanskv/silo:latest";

    private const string Scripts = "tests/Cluster.Tests/Containers";

    /// <summary>Without systemd and crun, and within the limits that a sandbox may have.</summary>
    private const string Settings = """
        [engine]
        runtime = "runc"
        cgroup_manager = "cgroupfs"
        events_logger = "file"
        [network]
        network_backend = "netavark"
        [containers]
        default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
        pids_limit = 0
        """;

    private Process? _engine;
    private string _holder = "";

    internal DirectoryInfo Directory { get; } = System.IO.Directory.CreateTempSubdirectory("kv-podman-");

    private Dictionary<string, string> Variables => new()
    {
        ["CONTAINERS_CONF"] = PathOf("containers.conf"),
        ["DOCKER_HOST"] = $"unix://{PathOf("podman.sock")}",
        ["TMPDIR"] = Directory.FullName,
    };

    public async Task InitializeAsync()
    {
        if (new NetworkFactAttribute().Skip is not null) return;
        var roots = RepositoryFiles.PathOf("artifacts/containers/base");
        await new ChildProgram(RepositoryFiles.PathOf($"{Scripts}/base-images.sh"), roots).SucceedAsync();
        // The builds have no network, so they get the compiler from this machine's packages.
        await new ChildProgram("dotnet", "restore", RepositoryFiles.PathOf("infra/release/Runtime.csproj"), "--ucr").SucceedAsync();
        var cache = await new ChildProgram("dotnet", "nuget", "locals", "global-packages", "--list").SucceedAsync();
        var packages = cache.Split(": ")[1].Trim();
        await File.WriteAllTextAsync(PathOf("containers.conf"), Settings);
        await File.WriteAllTextAsync(PathOf("builder"), $"""
            #!/bin/sh
            [ "$1" = build ] || exec podman "$@"
            shift
            exec podman build --volume '{packages}:/packages:ro' "$@"
            """);
        await new ChildProgram("chmod", "+x", PathOf("builder")).SucceedAsync();

        var engine = new ChildProgram(RepositoryFiles.PathOf($"{Scripts}/engine.sh"), Directory.FullName);
        _engine = engine.With(Variables).Start(pipeError: false);
        _holder = await _engine.StandardOutput.ReadLineAsync() ?? "";
        Assert.Equal("ready", await _engine.StandardOutput.ReadLineAsync());

        await ImportAsync(
            $"{roots}/sdk.tar", "localhost/dotnet/sdk:10.0",
            "ENV NUGET_FALLBACK_PACKAGES=/packages", "ENV DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=true");
        await ImportAsync(
            $"{roots}/aspnet.tar", "localhost/dotnet/aspnet:10.0-noble-chiseled",
            "ENV APP_UID=1654", "ENV ASPNETCORE_HTTP_PORTS=8080", "ENV DOTNET_RUNNING_IN_CONTAINER=true");
        await ImportAsync(
            $"{roots}/haproxy.tar", "haproxy:3.0-alpine", """CMD ["haproxy", "-W", "-db", "-f", "/usr/local/etc/haproxy/haproxy.cfg"]""");
        await Inside(RepositoryFiles.PathOf("kv"), "pack", "--image", NodeImage, "orleanskv/client-api:latest")
            .With(new Dictionary<string, string> { ["REGISTRY"] = "localhost", ["ENGINE"] = PathOf("builder") }).SucceedAsync();
    }

    public async Task DisposeAsync()
    {
        if (_engine is not null)
        {
            _engine.StandardInput.Close();
            await _engine.WaitForExitAsync();
            _engine.Dispose();
            Assert.All(await File.ReadAllLinesAsync(PathOf("cgroups")), static line => Assert.False(Path.Exists(line.Split(' ')[1])));
        }

        Directory.Delete(recursive: true);
    }

    /// <summary>A command on the engine's machine.</summary>
    internal ChildProgram Inside(params string[] command)
    {
        const string Enter = """
            while read -r _ own; do echo $$ >"$own/cgroup.procs"; done <"$1"
            holder=$2
            shift 2
            exec nsenter --target "$holder" --net --mount --cgroup --pid="/proc/$holder/ns/pid_for_children" "$@"
            """;
        return new ChildProgram(["sh", "-ec", Enter, "sh", PathOf("cgroups"), _holder, .. command]) { Timeout = TimeSpan.FromMinutes(40) }
            .With(Variables);
    }

    /// <summary>Runs <c>podman</c>, and returns what it says.</summary>
    internal async Task<string> RunAsync(params string[] arguments) => (await Inside(["podman", .. arguments]).SucceedAsync()).Trim();

    internal async Task<string> LogOfAsync(string container)
    {
        var (_, output, error) = await Inside("podman", "logs", container).RunAsync();
        return output + error;
    }

    internal string PathOf(string name) => Path.Combine(Directory.FullName, name);

    private Task<string> ImportAsync(string root, string name, params string[] changes) =>
        RunAsync(["import", .. changes.Append("ENV PATH=/usr/sbin:/usr/bin:/bin").Select(static each => $"--change={each}"), root, name]);
}
