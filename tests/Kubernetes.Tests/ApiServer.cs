using System.Text.Json.Nodes;
using OrleansKv.Cluster.Network;
using OrleansKv.Kubernetes.StandIn;

namespace OrleansKv.Kubernetes;

/// <summary>An API server without controllers. It takes the chart's custom resources, but does not know their fields.</summary>
public sealed class ApiServer : IAsyncLifetime
{
    private static readonly (string Group, string Kind)[] Custom =
    [
        ("cert-manager.io", "Issuer"), ("cert-manager.io", "Certificate"),
        ("monitoring.coreos.com", "PodMonitor"), ("monitoring.coreos.com", "PrometheusRule"),
    ];

    private ControlPlane? _plane;

    internal KubeApi Api => _plane!.Api;

    public async Task InitializeAsync()
    {
        if (new NetworkFactAttribute().Skip is not null) return;
        _plane = new ControlPlane();
        await _plane.AwaitReadyAsync();
        await Api.CreateNamespaceAsync(Installation.Namespace);
        var anything = new JsonObject { ["type"] = "object", ["x-kubernetes-preserve-unknown-fields"] = true };
        var schema = new { openAPIV3Schema = new { type = "object", properties = new { spec = anything } } };
        var versions = new[] { new { name = "v1", served = true, storage = true, schema } };
        foreach (var (group, kind) in Custom)
        {
            var names = new { kind, plural = $"{kind.ToLowerInvariant()}s" };
            await Api.CreateAsync("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", new
            {
                metadata = new { name = $"{names.plural}.{group}" },
                spec = new { group, names, scope = "Namespaced", versions },
            });
        }

        await Eventually.TrueAsync(
            async () => (await Api.Kubectl("get", string.Join(',', Custom.Select(static one => one.Kind))).RunAsync()).Code == 0,
            "the custom resources are served");
    }

    public Task DisposeAsync()
    {
        _plane?.Dispose();
        return Task.CompletedTask;
    }
}
