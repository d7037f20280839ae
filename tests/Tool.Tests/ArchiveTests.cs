using System.Reflection.PortableExecutable;
using System.Text.Json.Nodes;

namespace OrleansKv.Tool;

/// <summary>The self-contained archives. That for Linux runs without .NET and ICU, through a link, from a path with a space.</summary>
[Collection(nameof(BuiltArchives))]
[Trait("Part", "slow")]
public sealed class ArchiveTests(BuiltArchives archives)
{
    [Theory]
    [InlineData("linux-x64", "kv", "librocksdb.so", "libhostfxr.so")]
    [InlineData("win-x64", "kv.exe", "rocksdb.dll", "hostfxr.dll")]
    public async Task An_archive_has_a_checksum_notices_and_the_native_code_of_its_platform(
        string platform, string starter, string rocks, string host)
    {
        var folder = archives.Unpacked(platform);
        var sums = await new ChildProgram("sha256sum", "--check", "SHA256SUMS") { Directory = archives.Folder }.SucceedAsync();
        Assert.Contains(Path.GetFileName(folder), sums, StringComparison.Ordinal);
        Assert.True(File.Exists($"{folder}/{starter}"));
        Assert.Equal($"{folder}/lib/runtimes/{platform}/native/{rocks}", Assert.Single(Find("lib", "*rocksdb*")));
        Assert.Single(Find("lib/dotnet/host/fxr", host));
        Assert.Equal(platform == "linux-x64", File.Exists($"{folder}/orleanskv.service"));
        using var grains = new PEReader(File.OpenRead($"{folder}/lib/OrleansKv.Grains.dll"));
        Assert.True(grains.PEHeaders.CorHeader!.ManagedNativeHeaderDirectory.Size > 0, "It is not precompiled.");
        Assert.Equal(2, Find("lib/dotnet/shared", "*.deps.json").Length);

        var notices = await File.ReadAllTextAsync($"{folder}/THIRD-PARTY-NOTICES.txt");
        var libraries = JsonNode.Parse(await File.ReadAllTextAsync($"{folder}/lib/kv.deps.json"))!["libraries"]!.AsObject();
        Assert.All(
            libraries.Where(static library => (string?)library.Value!["type"] == "package"),
            package => Assert.Contains($"\n{package.Key.Replace('/', ' ')} (", notices, StringComparison.Ordinal));
        Assert.Single(Find($"licenses/Microsoft.NETCore.App.Runtime.{platform}", "THIRD-PARTY-NOTICES.*"));

        string[] Find(string below, string pattern) => Directory.GetFiles($"{folder}/{below}", pattern, SearchOption.AllDirectories);
    }

    [Theory]
    [InlineData("", "kill restart")]
    [InlineData("--faults", "pause resume kill restart")]
    public async Task Up_serves_the_page_and_a_restarted_node_serves_Redis_clients(string option, string steps)
    {
        var (port, redis) = (TestPorts.Free(), TestPorts.Free(3));
        using var up = archives.InBareRoot($"kv up --nodes 3 {option} --port {port} --redis {redis} --stop-with-input 2>&1").Start();
        try
        {
            for (var said = ""; !said.Contains("Ctrl-C stops it.", StringComparison.Ordinal);)
                said += await up.StandardOutput.ReadLineAsync() ?? throw new IOException(said + await up.StandardError.ReadToEndAsync());
            var rest = up.StandardOutput.ReadToEndAsync();
            using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}") };
            http.DefaultRequestHeaders.Accept.ParseAdd("text/html");
            Assert.Contains("<html", await http.GetStringAsync("/"), StringComparison.Ordinal);
            http.DefaultRequestHeaders.Clear();
            Assert.Equal("OK\n", await RedisAsync(redis, "SET", "greeting", "hello"));
            // Child nodes have metrics of their own.
            if (option == "") await NativeIndex.IsUsedAsync(port);

            await archives.InBareRoot($"for step in {steps}; do kv node $step node-3 --port {port}; done").SucceedAsync();

            await Eventually.TrueAsync(async () => await RedisAsync(redis + 2, "GET", "greeting") == "hello\n", "node-3 has the key");
            up.StandardInput.Close();
            Assert.Contains("Stopped.", await rest, StringComparison.Ordinal);
        }
        finally
        {
            up.Kill(entireProcessTree: true);
        }

        static async Task<string> RedisAsync(int at, params string[] command) =>
            (await new ChildProgram(["redis-cli", "-p", $"{at}", .. command]).RunAsync()).Output;
    }

    [Fact]
    public Task The_drill_passes() =>
        archives.InBareRoot("kv drill --plain --faults kill --seconds-per-step 2 --connections 4 --seed 1").SucceedAsync();

    [Fact]
    public async Task A_detached_cluster_has_its_node_its_front_door_and_its_supervisor()
    {
        var port = TestPorts.Free(2);
        var said = await archives.InBareRoot($"""
            kv cluster up --nodes 1 --detach --port {port} --silo-port {TestPorts.Free(2)} --gateway-port {TestPorts.Free(2)}
            kv put demo greeting hello --url http://127.0.0.1:{port}
            kv get demo greeting --url http://127.0.0.1:{port + 1}
            kill -0 $(<data/cluster/supervisor.pid)
            kv cluster stop
            """).SucceedAsync();
        Assert.Contains("hello", said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Https_works_after_the_steps_that_its_error_names()
    {
        const string Up = "kv up --https --nodes 1 --port 0 --stop-with-input";
        var (code, _, error) = await archives.InBareRoot(Up).RunAsync();
        Assert.Equal(1, code);
        Assert.DoesNotContain("dotnet", error, StringComparison.Ordinal);

        var steps = error.Split('\n').Where(static line => line.StartsWith(' '));
        var said = await archives.InBareRoot(string.Join('\n', steps.Append(Up))).SucceedAsync();
        Assert.Contains("https://localhost:", said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task No_help_recommends_dotnet() => Assert.DoesNotContain(
        "dotnet",
        await archives.InBareRoot($"kv help; kv up --help; '{BuiltArchives.Home}/lib/OrleansKv.Client.Api' --help").SucceedAsync(),
        StringComparison.Ordinal);
}
