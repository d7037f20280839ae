using OrleansKv.Cluster.Network;
using OrleansKv.Infra;

namespace OrleansKv.Kubernetes;

/// <summary>The chart and the plain manifests before Helm and a real API server. No pod runs.</summary>
public sealed class ChartTests(ApiServer server) : IClassFixture<ApiServer>
{
    private static readonly string[] Chart = ["infra/chart", "--set", "image=orleanskv/silo:latest"];

    private readonly string _ownNamespace = $"test-{Guid.NewGuid():n}";

    public static TheoryData<string> ValueFiles =>
        ["infra/chart/values.yaml", "infra/kubernetes/values.yaml", .. RepositoryFiles.Find("infra/chart/examples", "*.yaml")];

    [NetworkTheory]
    [MemberData(nameof(ValueFiles))]
    public async Task Each_documented_set_of_values_passes_the_linter_and_the_API_server(string file)
    {
        await server.Api.Helm(["lint", "--strict", "--kube-version=1.30.0", .. Chart, "--values", file]).SucceedAsync();
        Assert.Equal("", await ObjectionsAsync(await Template("--values", file).SucceedAsync()));
    }

    [NetworkTheory]
    [InlineData("infra/kubernetes")]
    [InlineData("infra/kubernetes-one-worker")]
    public async Task The_plain_manifests_pass_the_API_server(string folder) =>
        Assert.Equal("", await ObjectionsAsync(await server.Api.Kubectl("kustomize", folder).SucceedAsync()));

    [NetworkTheory]
    [InlineData("minReadySeconds:", "minReadySecond:", "minReadySecond")]
    [InlineData("containerPort: 8080", "containerPort: 80808", "containerPort")]
    [InlineData("allowPrivilegeEscalation: false", "allowPrivilegeEscalation: true", "restricted")]
    public async Task The_API_server_objects_to_an_unknown_field_a_wrong_value_and_a_privilege(string right, string wrong, string named) =>
        Assert.Contains(named, await ObjectionsAsync((await Template().SucceedAsync()).Replace(right, wrong)));

    [NetworkFact]
    public async Task Only_a_smaller_size_has_a_hook_and_that_passes_the_API_server()
    {
        await InstallAsync("replicas=5");
        foreach (var (replicas, hasHook) in new[] { (0, false), (4, true), (5, false), (6, false) })
        {
            var hooks = await Template("-n", _ownNamespace, "--dry-run=server", "--set", $"replicas={replicas}").SucceedAsync();
            Assert.Equal((replicas, hasHook), (replicas, hooks.Contains("helm.sh/hook:")));
            if (hasHook) Assert.Equal("", await ObjectionsAsync(hooks));
        }
    }

    [NetworkTheory]
    [InlineData("image=", "image=a", "image")]
    [InlineData("replica=3", "replicas=3", "replica")]
    [InlineData("replicas=three", "replicas=3", "replicas")]
    [InlineData("replicas=-1", "replicas=0", "replicas")]
    [InlineData("replicas=2", "replicas=2,founders=2", "replicas")]
    [InlineData("replicas=1001", "replicas=1000", "replicas")]
    [InlineData("founders=0", "founders=1", "founders")]
    [InlineData("founders=4", "founders=4,replicas=4", "founders")]
    [InlineData("keyRanges=100", "keyRanges=256", "keyRanges")]
    [InlineData("stopTimeoutSeconds=59", "stopTimeoutSeconds=60", "stopTimeoutSeconds")]
    [InlineData("stopTimeoutSeconds=31536001", "stopTimeoutSeconds=31536000", "stopTimeoutSeconds")]
    [InlineData("storage.size=20GB", "storage.size=20G", "size")]
    [InlineData("resources.limits.memory=lots", "resources.limits.memory=4Gi", "memory")]
    [InlineData("namePrefix=Kv-", "namePrefix=kv-", "namePrefix")]
    [InlineData("settings.Kv__Members=a", "settings.Kv__Store__Fsync=always", "settings.Kv__Members")]
    [InlineData("zones.source=none,zones.required=true", "zones.source=none", "zones.required")]
    [InlineData("tls.source=mine", "tls.source=existing", "source")]
    [InlineData("tls.issuerRef.name=a", "tls.issuerRef.name=a,tls.source=cert-manager", "tls.issuerRef")]
    [InlineData("frontDoor.replicas=1", "frontDoor.replicas=1,frontDoor.image=a", "frontDoor.image")]
    [InlineData("backup.every=0s", "backup.every=1s", "every")]
    public async Task A_wrong_value_is_refused_by_its_name_and_a_right_one_beside_it_is_taken(string wrong, string right, string named)
    {
        var (code, _, error) = await Template("--set", wrong).RunAsync();

        Assert.NotEqual(0, code);
        Assert.Contains(named, error);
        await Template("--set", right).SucceedAsync();
    }

    [NetworkFact]
    public async Task An_upgrade_is_refused_if_it_changes_what_a_cluster_keeps_for_good_or_starts_too_few_of_its_nodes()
    {
        await InstallAsync("replicas=5");
        await Upgrade("replicas=0").SucceedAsync();
        foreach (var wrong in (string[])["founders=2", "keyRanges=256", "clusterId=b", "storage.size=1Gi", "namePrefix=b-", "replicas=4"])
        {
            var (code, _, error) = await Upgrade(wrong).RunAsync();
            Assert.NotEqual(0, code);
            Assert.Matches($@"checks\.yaml.*{wrong.Split('=')[0]}", error);
        }

        await Upgrade("replicas=5").SucceedAsync();
    }

    [NetworkFact]
    public async Task An_install_over_kept_volumes_must_start_all_their_nodes()
    {
        await server.Api.CreateNamespaceAsync(_ownNamespace);
        var spec = new { accessModes = new[] { "ReadWriteOnce" }, resources = new { requests = new { storage = "20Gi" } } };
        var claims = $"/api/v1/namespaces/{_ownNamespace}/persistentvolumeclaims";
        foreach (var name in (string[])["data-kv-node-0", "data-kv-node-5", "data-other-node-9", "data-kv-node-9-copy"])
            await server.Api.CreateAsync(claims, new { metadata = new { name }, spec });

        var (code, _, error) = await Upgrade("replicas=3").RunAsync();
        Assert.NotEqual(0, code);
        Assert.Contains("volumes of a cluster of 6 nodes are kept", error);

        await Upgrade("replicas=0").SucceedAsync();
        Assert.Contains("stopped with 6 nodes", (await Upgrade("replicas=5").RunAsync()).Error);
        await Upgrade("replicas=6").SucceedAsync();
    }

    [NetworkTheory]
    [InlineData("worker")]
    [InlineData("pod")]
    [InlineData("none")]
    public async Task A_worker_without_a_zone_counts_as_one(string source) => Assert.Matches(
        @"name: Kv__Node__Zone\s+valueFrom:\s+fieldRef:\s+fieldPath: spec\.nodeName",
        await Template("--kube-version=1.35.0", "--set", $"zones.source={source}").SucceedAsync());

    [NetworkFact]
    public async Task An_upgrade_keeps_the_key_and_the_certificates_and_a_new_name_keeps_the_authority()
    {
        await InstallAsync("replicas=3");
        var first = await ReadAsync();

        await Upgrade("replicas=4").SucceedAsync();
        Assert.Equal(first, await ReadAsync());

        await Upgrade("tls.extraNames={kv.example.com}").SucceedAsync();
        var renamed = await ReadAsync();
        Assert.Equal((first.Key, first.Authority), (renamed.Key, renamed.Authority));
        Assert.NotEqual(first.Certificate, renamed.Certificate);

        async Task<(string Key, string Authority, string Certificate)> ReadAsync()
        {
            var secrets = $"/api/v1/namespaces/{_ownNamespace}/secrets";
            var tls = (await server.Api.GetAsync($"{secrets}/kv-node-tls")).Map("data");
            return ((await server.Api.GetAsync($"{secrets}/kv-access")).Map("data")["admin-key"], tls["ca.crt"], tls["tls.crt"]);
        }
    }

    [NetworkTheory]
    [InlineData("chart")]
    [InlineData("existing")]
    public async Task Prometheus_gets_a_key_of_its_own_which_an_upgrade_adds_once_and_then_keeps(string source)
    {
        await server.Api.CreateNamespaceAsync(_ownNamespace);
        if (source == "existing") await MakeSecretAsync("kv-access", "admin-key=mine");
        await Upgrade($"adminKey.source={source},monitoring.podMonitor=true").SucceedAsync();
        // Release 0.3.0 had none.
        await server.Api.Kubectl("-n", _ownNamespace, "delete", "secret", "kv-monitor").SucceedAsync();

        await Upgrade("replicas=4").SucceedAsync();
        var first = await SecretAsync("kv-monitor", "monitor-key");
        await Upgrade("replicas=5").SucceedAsync();

        Assert.Equal(first, await SecretAsync("kv-monitor", "monitor-key"));
        Assert.True(first.Length >= 32 && first != await SecretAsync("kv-access", "admin-key"));
        var scrape = await server.Api.GetAsync($"/apis/monitoring.coreos.com/v1/namespaces/{_ownNamespace}/podmonitors/kv-metrics");
        var credentials = scrape.List("spec.podMetricsEndpoints").Single().Map("authorization.credentials");
        Assert.Equal(("kv-monitor", "monitor-key"), (credentials["name"], credentials["key"]));
    }

    [NetworkFact]
    public async Task A_key_for_monitoring_is_not_made_where_it_exists_or_could_not_be_kept()
    {
        Assert.DoesNotContain("kind: Secret", await Template("--values", "infra/chart/examples/gitops.yaml").SucceedAsync());

        await server.Api.CreateNamespaceAsync(_ownNamespace);
        await MakeSecretAsync("kv-monitor", "monitor-key=mine");
        await Upgrade("replicas=3").SucceedAsync();
        Assert.Equal("mine", await SecretAsync("kv-monitor", "monitor-key"));
    }

    [Fact]
    public async Task The_committed_manifests_are_what_the_chart_gives()
    {
        var folder = Directory.CreateTempSubdirectory("kv-rendered-");
        try
        {
            var render = new ChildProgram(RepositoryFiles.PathOf("infra/kubernetes/render.sh"), folder.FullName);
            render.Environment["PATH"] = $"{KubeApi.Programs}:{Environment.GetEnvironmentVariable("PATH")}";
            await render.SucceedAsync();

            Assert.NotEmpty(folder.GetFiles());
            Assert.All(folder.GetFiles(), static file =>
                Assert.Equal(File.ReadAllText(file.FullName), RepositoryFiles.Read($"infra/kubernetes/{file.Name}")));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private ChildProgram Template(params string[] options) =>
        server.Api.Helm(["template", "kv", "-n", Installation.Namespace, .. Chart, .. options]);

    private ChildProgram Upgrade(string value) =>
        server.Api.Helm(["upgrade", "kv", "-n", _ownNamespace, .. Chart, "--install", "--reuse-values", "--set", value]);

    private Task<string> MakeSecretAsync(string name, string entry) =>
        server.Api.Kubectl("-n", _ownNamespace, "create", "secret", "generic", name, $"--from-literal={entry}").SucceedAsync();

    private async Task<string> SecretAsync(string name, string key) =>
        KubeApi.Decode((await server.Api.GetAsync($"/api/v1/namespaces/{_ownNamespace}/secrets/{name}")).Map("data")[key]);

    private async Task InstallAsync(string value)
    {
        await server.Api.CreateNamespaceAsync(_ownNamespace);
        await Upgrade(value).SucceedAsync();
    }

    /// <summary>The level of pod security only warns of a pod's template, so warnings count too.</summary>
    private async Task<string> ObjectionsAsync(string manifests)
    {
        var (code, _, error) = await server.Api.Kubectl("apply", "--dry-run=server", "--validate=strict", "--server-side",
            "--force-conflicts", "--warnings-as-errors", "-f", "-").RunAsync(manifests);
        return code == 0 ? "" : $"{code}: {error}";
    }
}
