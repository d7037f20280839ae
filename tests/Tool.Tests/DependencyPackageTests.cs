using System.Runtime.InteropServices;

namespace OrleansKv.Tool;

/// <summary>The packages with the oldest and the newest versions of what they depend on, and on the newest runtime.</summary>
[Collection(BuiltPackages.Name)]
[Trait("Part", "slow")]
public sealed class DependencyPackageTests(BuiltPackages packages, HttpCluster cluster) : IClassFixture<HttpCluster>
{
    private const string NewestRuntime = "11.0.0";

    private const string Application = """
        using Microsoft.Extensions.Caching.Hybrid;
        using Microsoft.Extensions.Diagnostics.HealthChecks;
        using OpenTelemetry.Trace;
        using OrleansKv.Client;

        var (name, network) = ($"{Guid.NewGuid()}", new Network());
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.AddOrleansKvClient("kv", options => (options.ConnectionString, options.CreateHttpHandler) = (args[0], () => network));
        builder.Services.AddOpenTelemetry().WithTracing(traces => traces.AddOrleansKvInstrumentation());
        builder.Services.AddOrleansKvCache(options => options with { Bucket = name }).AddHybridCache();
        builder.Services.AddOrleansKvCacheInvalidation();
        builder.UseOrleans(silo => silo.UseLocalhostClustering(int.Parse(args[1]), 0).AddOrleansKvGrainStorageAsDefault());
        using var host = builder.Build();
        await host.StartAsync();
        Console.WriteLine(await host.Services.GetRequiredService<IGrainFactory>().GetGrain<IPage>(name).VisitAsync());
        var health = (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries.Single().Value;
        Console.WriteLine($"{health.Status}{health.Description}");

        var (cache, made) = (host.Services.GetRequiredService<HybridCache>(), 0);
        // The feed's news of the first write evicts its copy. From then on, hits are local.
        for (var round = 0; round < 10 && network.Reads < 2; round++) await Task.WhenAll(GetAsync("hot"), Task.Delay(200));
        for (var call = 0; call < 100; call++) await GetAsync("hot");
        Console.WriteLine(network.Reads < 10 ? "local" : $"{network.Reads} reads");
        await cache.RemoveByTagAsync("tag");
        Console.WriteLine(await GetAsync("hot"));

        // Another server removes the tag of an entry that never reached the store.
        var before = await GetAsync("own", HybridCacheEntryFlags.DisableDistributedCache, "other");
        await host.Services.GetRequiredService<IKvClient>().PutAsync(name, "__MSFT_HCT__other", new byte[8]);
        var patience = new CancellationTokenSource(30_000).Token;
        while (await GetAsync("own", HybridCacheEntryFlags.DisableDistributedCache, "other") == before) await Task.Delay(20, patience);
        await host.StopAsync();

        async Task<int> GetAsync(string key, HybridCacheEntryFlags flags = default, string tag = "tag") =>
            await cache.GetOrCreateAsync(key, PARAMETERS => ValueTask.FromResult(++made), new() { Flags = flags }, [tag]);

        class Network() : DelegatingHandler(new SocketsHttpHandler())
        {
            public int Reads;

            protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken token)
            {
                if (request.Method == HttpMethod.Get && request.RequestUri!.AbsolutePath.EndsWith("/hot")) Reads++;
                return base.SendAsync(request, token);
            }
        }

        public interface IPage : IGrainWithStringKey
        {
            Task<int> VisitAsync();
        }

        public class Page([PersistentState("page")] IPersistentState<int> page) : Grain, IPage
        {
            public async Task<int> VisitAsync()
            {
                page.State++;
                await page.WriteStateAsync();
                await page.ReadStateAsync();
                return page.State;
            }
        }
        """;

    [Theory]
    [InlineData("10.2.2", "10.0.0", "1.20.1", "_")]
    [InlineData("10.4.2", "11.0.1", "1.21.0", "(_, _)")]
    public async Task An_application_has_grain_storage_and_local_cache_hits(string orleans, string extensions, string otel, string factory)
    {
        var app = await BuildAsync(
            Application.Replace("PARAMETERS", factory, StringComparison.Ordinal),
            "OrleansKv.Aspire", "OrleansKv.Caching", "OrleansKv.GrainStorage.Http", "OrleansKv.OpenTelemetry",
            $"Microsoft.Orleans.Server/{orleans}", $"Microsoft.Extensions.Caching.Hybrid/{extensions}",
            $"Microsoft.Extensions.ServiceDiscovery/{extensions}", $"OpenTelemetry.Extensions.Hosting/{otel}");
        foreach (var dotnet in new[] { "dotnet", await NewestDotnetAsync() })
            Assert.Equal("1\nHealthy\nlocal\n2\n", await packages.RunAsync(app, dotnet, "out/App.dll", cluster.Url, $"{TestPorts.Free()}"));
    }

    [Theory]
    [InlineData("2.13.0", "10.0.0")]
    [InlineData("3.11.1", "10.0.3")]
    public async Task An_embedded_node_describes_its_api(string openApi, string npgsql)
    {
        var program = new Readme("Grains/README.md").Blocks("csharp")[0]
            .Replace("Clustering()", $"Clustering({TestPorts.Free()}, {TestPorts.Free()})", StringComparison.Ordinal);
        var app = await BuildAsync(program, "OrleansKv.Grains", "OrleansKv.Client.Api", $"Microsoft.OpenApi/{openApi}", $"Npgsql/{npgsql}");
        var url = $"http://127.0.0.1:{TestPorts.Free()}";
        await using var server = await packages.ServeAsync(app, "Application started.", "dotnet", "out/App.dll", "--urls", url);
        using var http = new HttpClient();
        Assert.Contains("\"text/event-stream\": {", await http.GetStringAsync($"{url}/openapi/v1.json"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_tool_runs_a_cluster_on_the_newest_runtime_alone_and_serves_an_orleans_client()
    {
        var (kv, dotnet, port) = (await packages.InstallToolAsync(packages.Own), await NewestDotnetAsync(), TestPorts.Free(10));
        var app = await BuildAsync(
            $$"""
            using OrleansKv.Client;

            var gateways = new Dictionary<string, string> { ["node-1"] = "127.0.0.1:{{port + 7}}" };
            await using var kv = new KvClient(new() { Orleans = new() { ClusterId = args[0], Gateways = gateways } });
            await kv.PutAsync("b", "k", "tea"u8.ToArray());
            """,
            "OrleansKv.Client", "Microsoft.Orleans.Client/10.4.2");
        var script = $"""
            export DOTNET_ROOT={Path.GetDirectoryName(dotnet)} KV_URL=http://127.0.0.1:{port} Kv__ClusterId=test
            PATH=$DOTNET_ROOT:$PATH
            unset DOTNET_ROOT_X64 DOTNET_ROOT_ARM64 DOTNET_HOST_PATH
            trap '{kv} cluster down >&2' EXIT
            {kv} cluster up --detach --nodes 3 --port {port} --silo-port {port + 4} --gateway-port {port + 7} >log 2>&1 || cat log >&2
            grep -q App/{NewestRuntime}/ /proc/$(cut -d' ' -f1 data/cluster/node-1.pid)/maps
            dotnet out/App.dll test
            {kv} get b k
            """;
        Assert.Equal("tea", await packages.RunAsync(app, "bash", "-ec", script));
    }

    private async Task<string> BuildAsync(string program, params string[] ids)
    {
        var folder = packages.Project("net10.0", ids);
        await File.WriteAllTextAsync(Path.Combine(folder, "Program.cs"), program);
        await packages.RunAsync(folder, "dotnet", "build", "-o", "out");
        return folder;
    }

    /// <summary>Makes an installation with no other runtime, from NuGet's runtime packs. Returns its program.</summary>
    private async Task<string> NewestDotnetAsync()
    {
        var root = Directory.CreateDirectory(Path.Combine(packages.Directory, "newest-dotnet")).FullName;
        var (dotnet, pack) = (Path.Combine(root, "dotnet"), $"Runtime.linux-{RuntimeInformation.OSArchitecture}".ToLowerInvariant());
        if (File.Exists(dotnet)) return dotnet;
        await File.WriteAllTextAsync(Path.Combine(root, "Packs.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup><TargetFramework>net10.0</TargetFramework></PropertyGroup>
              <ItemGroup>
                <PackageDownload Include="Microsoft.NETCore.App.{pack};Microsoft.AspNetCore.App.{pack}" Version="[{NewestRuntime}]" />
              </ItemGroup>
            </Project>
            """);
        await packages.RunAsync(root, "bash", "-ec", $$"""
            dotnet restore
            version={{NewestRuntime}}
            for name in Microsoft.NETCore.App Microsoft.AspNetCore.App; do
              mkdir -p shared/$name/$version host/fxr/$version
              find "$NUGET_PACKAGES/${name,,}.{{pack}}/$version/runtimes" -type f -exec cp -t shared/$name/$version {} +
            done
            mv shared/*/$version/libhostfxr.so host/fxr/$version
            cp "$(command -v dotnet)" dotnet
            """);
        return dotnet;
    }
}
