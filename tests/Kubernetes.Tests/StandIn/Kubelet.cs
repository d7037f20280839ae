using System.Diagnostics;
using System.Text.Json.Nodes;

namespace OrleansKv.Kubernetes.StandIn;

/// <summary>Stands in for a worker's kubelet and container engine. It runs the containers of its pods as processes.</summary>
internal sealed class Kubelet(ControlPlane plane, IReadOnlyDictionary<string, Image> images, string name, string zone)
{
    private const string Leases = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";

    private readonly Dictionary<string, Pod> _pods = [];
    private readonly Stopwatch _sinceRenewal = new();

    public static string Now => $"{DateTime.UtcNow:s}Z";

    public ControlPlane Plane => plane;

    public IReadOnlyDictionary<string, Image> Images => images;

    public string Name => name;

    public string Zone => zone;

    public async Task RegisterAsync()
    {
        var labels = new JsonObject { ["kubernetes.io/hostname"] = name, ["kubernetes.io/os"] = "linux", [ICluster.ZoneLabel] = zone };
        await plane.Api.CreateAsync("/api/v1/nodes", new { metadata = new { name, labels } });
        await Eventually.TrueAsync(
            async () => await plane.Api.GetAsync("/api/v1/namespaces/kube-node-lease") is not null, "leases have their namespace");
        await plane.Api.CreateAsync(Leases, new { metadata = new { name }, spec = new { holderIdentity = name } });
        await PowerOnAsync();
    }

    public async Task PowerOnAsync()
    {
        var capacity = new { cpu = "8", memory = "32Gi", pods = "110" };
        var ready = new { type = "Ready", status = "True", reason = "KubeletReady", lastHeartbeatTime = Now, lastTransitionTime = Now };
        var addresses = new[] { new { type = "InternalIP", address = "10.0.1.1" } };
        await plane.Api.SendAsync(
            HttpMethod.Patch, $"/api/v1/nodes/{name}/status",
            new { status = new { capacity, allocatable = capacity, addresses, conditions = new[] { ready } } });
        await RenewAsync();
    }

    public async Task PowerOffAsync()
    {
        _sinceRenewal.Stop();
        Pod[] pods = [.. _pods.Values];
        _pods.Clear();
        foreach (var pod in pods) pod.LosePower();
        await Task.WhenAll(pods.Select(static pod => pod.Running));
    }

    public async Task SyncAsync(JsonNode[] all, (string, string)[] names)
    {
        if (!_sinceRenewal.IsRunning) return;
        if (_sinceRenewal.Elapsed.TotalSeconds >= 10) await RenewAsync();
        var own = all.Where(pod => pod.Text("spec.nodeName") == name).ToDictionary(static pod => pod.Text("metadata.uid")!);
        foreach (var (uid, pod) in _pods.Where(entry => !own.ContainsKey(entry.Key)).ToList())
        {
            pod.Forget();
            if (pod.Running.IsCompleted && _pods.Remove(uid)) await pod.Running;
        }

        foreach (var (uid, latest) in own)
        {
            // A pod that has ended does not run again after a loss of power.
            if (!_pods.ContainsKey(uid) && latest.Text("status.phase") is "Succeeded" or "Failed") continue;
            if (!_pods.TryGetValue(uid, out var pod)) _pods[uid] = pod = new Pod(this, latest.DeepClone(), names);
            await pod.SyncAsync(latest, names);
        }
    }

    private Task<JsonNode?> RenewAsync()
    {
        _sinceRenewal.Restart();
        var renewTime = $"{DateTime.UtcNow:yyyy-MM-ddTHH:mm:ss.ffffff}Z";
        return plane.Api.SendAsync(HttpMethod.Patch, $"{Leases}/{name}", new { spec = new { renewTime } });
    }
}
