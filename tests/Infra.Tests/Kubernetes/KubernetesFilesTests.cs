using System.Text.Json.Nodes;
using OrleansKv.Infra.Settings;
using OrleansKv.Infra.Yaml;
using OrleansKv.Node.Serve;
using OrleansKv.Silo;

namespace OrleansKv.Infra.Kubernetes;

public sealed class KubernetesFilesTests
{
    private static readonly IReadOnlyList<JsonObject> Objects = KubernetesFiles.Load();

    private static JsonObject Node => KubernetesCheck.Find(Objects, "StatefulSet", "node")!;

    private static JsonObject FrontDoor => KubernetesCheck.Find(Objects, "Deployment", "front-door")!;

    private static IReadOnlyList<string> Pods => [.. Enumerable.Range(0, int.Parse(Node.Text("spec.replicas")!)).Select(static ordinal => $"node-{ordinal}")];

    [Fact]
    public void The_objects_refer_to_what_is_there() => Assert.Empty(KubernetesCheck.Problems(Objects));

    [Fact]
    public void Every_pod_has_an_environment_that_its_program_takes()
    {
        Assert.All(Pods, static pod => Assert.Empty(ProgramSettings.Problems(ImageOf(Node), KubernetesFiles.EnvironmentOf(Objects, Node, pod))));
        Assert.Empty(ProgramSettings.Problems(ImageOf(FrontDoor), KubernetesFiles.EnvironmentOf(Objects, FrontDoor, "front-door-0a1b")));
    }

    [Fact]
    public void The_pods_are_the_members() =>
        Assert.Equal(Pods, MembersText.Parse(KubernetesFiles.EnvironmentOf(Objects, Node, "node-0")["Kv__Members"]).Select(static member => member.Node));

    [Fact]
    public void The_seed_is_a_headless_service_of_all_nodes_ready_or_not() => Assert.All([Node, FrontDoor], static workload =>
    {
        var seed = KubernetesFiles.EnvironmentOf(Objects, workload, "pod")["Kv__Clustering__Seeds"];
        var service = KubernetesCheck.Find(Objects, "Service", seed);

        Assert.Equal(("None", "true"), (service.Text("spec.clusterIP"), service.Text("spec.publishNotReadyAddresses")));
        Assert.Equal(Node.Texts("spec.selector.matchLabels"), service.Texts("spec.selector"));
    });

    [Theory]
    [InlineData("silo", "node")]
    [InlineData("gateway", "node", "front-door")]
    public void A_port_of_the_nodes_is_open_to_the_pods_that_need_it(string port, params string[] workloads)
    {
        var rule = KubernetesCheck.Find(Objects, "NetworkPolicy", "node").List("spec.ingress")
            .Single(each => each.List("ports").Any(open => open.Text("port") == port));
        var labels = Assert.Single(rule.List("from")).Texts("podSelector.matchLabels");
        var allowed = new[] { Node, FrontDoor }.Where(workload => labels.All(workload.Texts("spec.template.metadata.labels").Contains));

        Assert.Equal(workloads, allowed.Select(static workload => workload.Text("metadata.name")));
    }

    [Fact]
    public void The_clients_of_the_API_reach_the_Redis_port_of_ready_nodes_and_no_other_port()
    {
        var service = KubernetesCheck.Find(Objects, "Service", "redis");
        Assert.Equal(Node.Texts("spec.selector.matchLabels"), service.Texts("spec.selector"));
        Assert.Equal("redis", Assert.Single(service.List("spec.ports")).Text("targetPort"));
        Assert.Null(service.At("spec.publishNotReadyAddresses"));

        var rule = Assert.Single(
            KubernetesCheck.Find(Objects, "NetworkPolicy", "node").List("spec.ingress"),
            static each => each.List("from").Any(
                static peer => peer.Texts("namespaceSelector.matchLabels").ContainsKey("orleanskv.access/api")));
        Assert.Equal("redis", Assert.Single(rule.List("ports")).Text("port"));
    }

    [Fact]
    public void A_node_advertises_the_name_of_its_pod_which_the_certificate_has()
    {
        var domain = $"{Node.Text("spec.serviceName")}.{Node.Text("metadata.namespace")}.svc.cluster.local";
        Assert.Equal($"https://node-3.{domain}:8080", KubernetesFiles.EnvironmentOf(Objects, Node, "node-3")["Kv__Node__AdvertisedUrl"]);
        Assert.Contains($"/*.{domain}/", RepositoryFiles.Read("docs/operate/kubernetes.md"), StringComparison.Ordinal);
    }

    [Fact]
    public void The_ports_are_those_that_the_program_listens_at()
    {
        var environment = KubernetesFiles.EnvironmentOf(Objects, Node, "node-0");
        var ports = Node.List("spec.template.spec.containers").Single().List("ports").ToDictionary(static port => port.Text("name")!, static port => port.Text("containerPort"));

        Assert.Equal(environment["Kv__Node__SiloPort"], ports["silo"]);
        Assert.Equal(environment["Kv__Node__GatewayPort"], ports["gateway"]);
        Assert.Equal(environment["Kv__Redis__Port"], ports["redis"]);
        Assert.EndsWith($":{ports["http"]}", environment["ASPNETCORE_URLS"], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("startupProbe")]
    [InlineData("livenessProbe")]
    public void A_node_that_fails_a_probe_has_time_to_stop_but_not_the_long_grace_period_of_its_pod(string probe) =>
        Assert.InRange(
            int.Parse(Node.List("spec.template.spec.containers").Single().Text($"{probe}.terminationGracePeriodSeconds")!),
            TimeSpan.Parse(KubernetesFiles.EnvironmentOf(Objects, Node, "node-0")["Kv__Node__StopTimeout"]).TotalSeconds + 1,
            60);

    [Fact]
    public void The_program_has_the_commands_of_the_init_container_and_the_hook()
    {
        var init = Node.List("spec.template.spec.initContainers").Single().List("args");
        var hook = Node.List("spec.template.spec.containers").Single().List("lifecycle.preStop.exec.command").Skip(2);

        Assert.All([init, hook], static words => Assert.Empty(
            KvCommandLine.Create(TextWriter.Null, TextWriter.Null).Parse([.. words.Select(static word => word.ToString())]).Errors));
    }

    /// <summary>Kubernetes refuses a change of most of these, and pods of an earlier release refuse new settings in the maps.</summary>
    [Fact]
    public void What_running_clusters_depend_on_stays_as_it_is()
    {
        Assert.All([Node, FrontDoor], static workload => Assert.Equal(
            new() { ["app.kubernetes.io/part-of"] = "orleanskv", ["app.kubernetes.io/name"] = workload.Text("metadata.name")! },
            workload.Texts("spec.selector.matchLabels")));
        Assert.Equal(("node", "Parallel"), (Node.Text("spec.serviceName"), Node.Text("spec.podManagementPolicy")));
        Assert.Equal(
            """[{"metadata":{"name":"data"},"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"20Gi"}}}}]""",
            Node.At("spec.volumeClaimTemplates")!.ToJsonString());

        var (clustering, node) = (SettingsOf("clustering"), SettingsOf("node"));
        Assert.Equal((8, 9), (clustering.Count, node.Count));
        Assert.Equal(("orleanskv", "orleanskv"), (clustering["Kv__ClusterId"], clustering["Kv__ServiceId"]));
        Assert.Equal("node-0/zone-0,node-1/zone-1,node-2/zone-2,node-3/zone-3,node-4/zone-4", node["Kv__Members"]);

        static Dictionary<string, string> SettingsOf(string map) => KubernetesCheck.Find(Objects, "ConfigMap", map).Texts("data");
    }

    [Fact]
    public void The_store_is_on_the_pods_own_volume() =>
        Assert.Equal(
            KubernetesFiles.EnvironmentOf(Objects, Node, "node-0")["Kv__Store__Directory"],
            Assert.Single(Node.List("spec.template.spec.containers").Single().List("volumeMounts"), static mount => mount.Text("name") == "data").Text("mountPath"));

    [Fact]
    public void Kustomize_takes_every_manifest_but_the_example_of_the_secret_and_every_image()
    {
        var kustomization = Assert.Single(YamlDocuments.Load($"{KubernetesFiles.Folder}/kustomization.yaml"));
        var files = KubernetesFiles.Files.Select(Path.GetFileName).Except(["secret.example.yaml"]);

        Assert.Equal(files.Order(), kustomization.List("resources").Select(static resource => resource.ToString()).Order());
        Assert.Equal([ImageOf(FrontDoor), ImageOf(Node)], kustomization.List("images").Select(static image => image.Text("name")).Order());
    }

    [Fact]
    public void The_example_of_the_secret_holds_none()
    {
        var secrets = Objects.Where(static item => item.Text("kind") == "Secret").SelectMany(static secret => secret.Texts("stringData").Values);
        Assert.Equal(["AUTHORITY", "CERTIFICATE", "KEY"], secrets.Distinct().Order(StringComparer.Ordinal));
        Assert.All(Objects.Where(static item => item.Text("kind") == "ConfigMap"), static map =>
            Assert.DoesNotContain(map.Texts("data").Keys, static key => key.Contains("ConnectionString", StringComparison.Ordinal)));
    }

    [Fact]
    public void Secrets_that_are_mounted_are_there_with_the_files_that_the_settings_name()
    {
        foreach (var workload in new[] { Node, FrontDoor })
        {
            var mounts = workload.List("spec.template.spec.containers").Single().List("volumeMounts").ToDictionary(static mount => mount.Text("name")!, static mount => mount.Text("mountPath")!);
            var files = workload.List("spec.template.spec.volumes").SelectMany(volume => KubernetesCheck.Find(Objects, "Secret", volume.Text("secret.secretName")).Texts("stringData").Keys
                .Select(key => $"{mounts[volume.Text("name")!]}/{key}")).ToHashSet();
            var named = KubernetesFiles.EnvironmentOf(Objects, workload, "node-0").Values.Where(static value => value.StartsWith("/tls/", StringComparison.Ordinal)).ToList();
            Assert.InRange(named.Count, 5, 6);
            Assert.All(named, path => Assert.Contains(path, files));
        }
    }

    private static string ImageOf(JsonObject workload) => workload.List("spec.template.spec.containers").Single().Text("image")!.Split(':')[0];
}
