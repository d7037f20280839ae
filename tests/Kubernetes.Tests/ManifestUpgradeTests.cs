using OrleansKv.Infra;
using OrleansKv.Kubernetes.StandIn;
using Xunit.Abstractions;

namespace OrleansKv.Kubernetes;

/// <summary>Those who applied the plain manifests of the last release apply today's.</summary>
[Trait("Part", "slow")]
public sealed class ManifestUpgradeTests(ITestOutputHelper output) : IDisposable
{
    private const string Last = "8847e8fb";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("kv-manifests-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Cluster.Network.NetworkFact]
    public async Task The_cluster_keeps_its_volumes_and_its_data()
    {
        var build = new ChildProgram(RepositoryFiles.PathOf("infra/cluster/build-release.sh"), Last);
        build.Environment["RunAnalyzers"] = "false";
        var released = (await build.SucceedAsync()).Trim();
        var cluster = await StandInCluster.StartAsync();
        cluster.AddImages(Last, released);
        await new Installation(cluster, output, prefix: "").RunAsync(async kv =>
        {
            await kv.StepAsync("install the last release", async () =>
            {
                await MakeSecretsAsync(kv);
                await ApplyAsync(kv, WriteOverlay($"{released}/../../infra/kubernetes"));
                await kv.StartLoadAsync();
            });
            var volumes = await VolumesAsync(kv);
            Assert.Equal(5, volumes.Length);
            await kv.StepAsync("apply today's manifests", () => Installation.ThroughoutAsync(
                ApplyAsync(kv, "infra/kubernetes"), async () => Assert.InRange((await kv.RunningAsync()).Length, 4, 5)));
            await kv.StepAsync("settle", () => kv.AwaitSettledAsync(5));
            Assert.Equal(volumes, await VolumesAsync(kv));
            await kv.Load.StopAndVerifyAsync();
        });
    }

    private static async Task ApplyAsync(Installation kv, string folder)
    {
        await kv.KubectlAsync("apply", "-k", folder);
        await kv.KubectlAsync("rollout", "status", "statefulset/node", "deployment/front-door", "--timeout=14m");
    }

    private static async Task<string?[]> VolumesAsync(Installation kv) =>
        [.. (await kv.GetAsync("persistentvolumeclaims")).List("items").Select(static claim => claim.Text("spec.volumeName"))];

    /// <summary>As that release's manual has it.</summary>
    private async Task MakeSecretsAsync(Installation kv)
    {
        var program = RepositoryFiles.PathOf("artifacts/bin/Silo/release/OrleansKv.Silo.dll");
        const string Nodes = "node/node.orleanskv/*.node.orleanskv.svc.cluster.local/redis.orleanskv,front-door/front-door.orleanskv";
        await new ChildProgram("dotnet", program, "certs", $"{_folder}/certs", "--nodes", Nodes).SucceedAsync();
        await kv.KubectlAsync("create", "namespace", Installation.Namespace);
        await kv.KubectlAsync("create", "secret", "generic", "access", $"--from-literal=admin-key={Guid.NewGuid():n}{Guid.NewGuid():n}");
        foreach (var name in (string[])["node", "front-door"])
            await kv.KubectlAsync("create", "secret", "generic", $"{name}-tls", $"--from-file={_folder}/certs/{name}");
    }

    private string WriteOverlay(string manifests)
    {
        File.WriteAllText($"{_folder}/kustomization.yaml", $$"""
            resources: [{{Path.GetRelativePath(_folder.FullName, manifests)}}]
            images: [{ name: orleanskv/silo, newTag: {{Last}} }, { name: orleanskv/client-api, newTag: {{Last}} }]
            """);
        return _folder.FullName;
    }
}
