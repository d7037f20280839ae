using OrleansKv.Infra.Yaml;

namespace OrleansKv.Infra.Kubernetes;

/// <summary>The check against the repository's own manifests with one mistake each.</summary>
public sealed class KubernetesCheckTests
{
    [Theory]
    [InlineData(
        "pods\n  namespace: \"orleanskv\"", "pods\n  namespace: kv", "Service/front-door-pods: is in the namespace kv, which is not there")]
    [InlineData("name: front-door-pods", "name: front-door", "Service/front-door: is there twice")]
    [InlineData("serviceName: node", "serviceName: front-door", "StatefulSet/node: needs a headless service front-door")]
    [InlineData("   port: http", "   port: web", "Deployment/front-door: has a startupProbe at the port web, which it does not have")]
    [InlineData("targetPort: http", "targetPort: web", "Service/front-door: leads to the port web, which its pods do not have")]
    [InlineData("- port: gateway", "- port: gate", "NetworkPolicy/node: leads to the port gate, which its pods do not have")]
    [InlineData("selector:\n    app.kubernetes.io/part-of: orleanskv", "selector:\n    a: b", "Service/front-door: selects no pods")]
    [InlineData(
        "maxUnavailable: 1\n  selector:\n    matchLabels:\n",
        "maxUnavailable: 1\n  selector:\n    matchLabels:\n      other: other\n",
        "PodDisruptionBudget/front-door: selects no pods with .spec.selector")]
    [InlineData("    name: clustering", "    name: c", "Deployment/front-door: takes its environment from ConfigMap c, which is not there")]
    [InlineData("key: admin-key", "key: other", "StatefulSet/node: takes other from Secret access, which does not have it")]
    [InlineData("serviceAccountName: node", "serviceAccountName: n", "StatefulSet/node: runs as ServiceAccount n, which is not there")]
    [InlineData("  kind: Role\n  name: node", "  kind: Role\n  name: n", "RoleBinding/node: binds Role n, which is not there")]
    [InlineData("- name: data\n", "- name: dat\n", "StatefulSet/node: mounts dat, which is no volume")]
    [InlineData("readOnlyRootFilesystem: true", "readOnlyRootFilesystem: false", "Deployment/front-door: can write to its file system")]
    [InlineData("limits:\n              memory: 1Gi", "limits:\n              cpu: 1", "Deployment/front-door: has no limit of memory")]
    public void A_mistake_is_found(string good, string bad, string problem)
    {
        var text = KubernetesFiles.Text;
        var at = text.IndexOf(good, StringComparison.Ordinal);
        Assert.True(at >= 0, $"The manifests do not have: {good}");

        Assert.Contains(problem, KubernetesCheck.Problems(YamlDocuments.Parse(text.Remove(at, good.Length).Insert(at, bad))));
    }
}
