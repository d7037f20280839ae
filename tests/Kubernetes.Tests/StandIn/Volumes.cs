using System.Text;
using System.Text.Json.Nodes;

namespace OrleansKv.Kubernetes.StandIn;

/// <summary>Makes a pod's volumes as directories. Secrets and config maps are read once: a running pod sees no later change.</summary>
internal static class Volumes
{
    private const string Class = "zonal";

    public static Task CreateDefaultClassAsync(KubeApi api) => api.CreateAsync("/apis/storage.k8s.io/v1/storageclasses", new
    {
        metadata = new { name = Class, annotations = new JsonObject { ["storageclass.kubernetes.io/is-default-class"] = "true" } },
        provisioner = "stand-in",
        volumeBindingMode = "WaitForFirstConsumer",
    });

    /// <summary>Gives each claim for which the scheduler has chosen a worker a volume in that worker's zone.</summary>
    public static async Task ProvisionAsync(KubeApi api, string folder)
    {
        foreach (var claim in await api.ListAsync("/api/v1/persistentvolumeclaims"))
        {
            var uid = claim.Text("metadata.uid");
            var path = Path.Combine(folder, "volumes", uid!);
            var worker = claim.Map("metadata.annotations").GetValueOrDefault("volume.kubernetes.io/selected-node");
            if (worker is null || Directory.Exists(path)) continue;
            Directory.CreateDirectory(path);
            var zone = (await api.GetAsync($"/api/v1/nodes/{worker}")).Map("metadata.labels")[ICluster.ZoneLabel];
            var inZone = new { key = ICluster.ZoneLabel, @operator = "In", values = new[] { zone } };
            await api.CreateAsync("/api/v1/persistentvolumes", new
            {
                metadata = new { name = $"pvc-{uid}" },
                spec = new
                {
                    storageClassName = Class,
                    accessModes = claim.At("spec.accessModes"),
                    capacity = claim.At("spec.resources.requests"),
                    claimRef = new { @namespace = claim.Text("metadata.namespace"), name = claim.Name(), uid },
                    local = new { path },
                    nodeAffinity = new { required = new { nodeSelectorTerms = new[] { new { matchExpressions = new[] { inZone } } } } },
                },
            });
        }
    }

    /// <summary>Returns the volume's directory.</summary>
    public static async Task<string> MakeAsync(Pod pod, JsonNode volume)
    {
        var path = Path.Combine(pod.Folder, "volumes", volume.Text("name")!);
        if (volume.Text("persistentVolumeClaim.claimName") is { } claim)
        {
            var name = (await pod.ReadAsync("persistentvolumeclaims", claim)).Text("spec.volumeName");
            path = (await pod.Api.GetAsync($"/api/v1/persistentvolumes/{name}")).Text("spec.local.path")!;
        }

        Directory.CreateDirectory(path);
        if (volume["emptyDir"] is not null) Shell.Run("""chmod 777 "$1" """, path);
        foreach (var source in volume["projected"] is { } projected ? projected.List("sources") : [volume])
        {
            // 0644 unless the volume says otherwise.
            var mode = volume.AsObject().Select(static field => (field.Value as JsonObject).Number("defaultMode")).Max() ?? 420;
            foreach (var (name, content) in await FilesAsync(pod, source))
            {
                await File.WriteAllBytesAsync(Path.Combine(path, name), content);
                Shell.Run("""chmod "$1" "$2" """, Convert.ToString(mode, 8), Path.Combine(path, name));
            }
        }

        if (pod.Spec.Text("securityContext.fsGroup") is not { } group) return path;
        // A program can tell whether its files were touched.
        var policy = volume["persistentVolumeClaim"] is null ? null : pod.Spec.Text("securityContext.fsGroupChangePolicy");
        Shell.Run(
            """[ "$3 $(stat -c %g "$2")" = "OnRootMismatch $1" ] || { chgrp -R "$1" "$2"; chmod -R g+rwX "$2"; chmod g+s "$2"; }""",
            group, path, policy ?? "Always");
        return path;
    }

    private static async Task<IEnumerable<(string Name, byte[] Content)>> FilesAsync(Pod pod, JsonNode source)
    {
        if (source["secret"] is { } secret)
        {
            var found = await pod.ReadAsync("secrets", secret.Text("secretName") ?? secret.Text("name")!);
            return Pick(secret, found.Map("data"), Convert.FromBase64String);
        }

        if (source["configMap"] is { } map)
            return Pick(map, (await pod.ReadAsync("configmaps", map.Text("name")!)).Map("data"), Encoding.UTF8.GetBytes);
        if (source["serviceAccountToken"] is not { } token)
            return source.List("downwardAPI.items").Select(item => (item.Text("path")!, Encoding.UTF8.GetBytes(pod.Field(item))));

        var boundObjectRef = new { apiVersion = "v1", kind = "Pod", name = pod.Name, uid = pod.Uid };
        var issued = await pod.Api.CreateAsync(
            $"/api/v1/namespaces/{pod.Namespace}/serviceaccounts/{pod.Spec["serviceAccountName"]}/token",
            new { spec = new { expirationSeconds = token.Number("expirationSeconds"), boundObjectRef } });
        return [(token.Text("path")!, Encoding.UTF8.GetBytes(issued.Text("status.token")!))];
    }

    private static IEnumerable<(string, byte[])> Pick(JsonNode source, Dictionary<string, string> data, Func<string, byte[]> decode) =>
        source["items"] is null
            ? data.Select(entry => (entry.Key, decode(entry.Value)))
            : source.List("items").Select(item => (item.Text("path")!, decode(data[item.Text("key")!])));
}
