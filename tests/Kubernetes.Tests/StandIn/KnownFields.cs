using System.Text.Json.Nodes;

namespace OrleansKv.Kubernetes.StandIn;

/// <summary>The fields of a pod that the stand-in implements, or that are not a kubelet's business. It refuses all others.</summary>
internal static class KnownFields
{
    private const string Probe = "httpGet initialDelaySeconds periodSeconds timeoutSeconds successThreshold=1 failureThreshold "
        + "terminationGracePeriodSeconds";

    private const string Container = "name image imagePullPolicy command args env envFrom ports resources volumeMounts securityContext "
        + "terminationMessagePath terminationMessagePolicy";

    // By the name of the field that holds them. NAME=VALUE allows only that value.
    private static readonly Dictionary<string, string> Fields = new()
    {
        ["spec"] = "containers initContainers volumes restartPolicy terminationGracePeriodSeconds securityContext hostname subdomain "
            + "dnsPolicy=ClusterFirst enableServiceLinks serviceAccount serviceAccountName automountServiceAccountToken imagePullSecrets "
            + "nodeName nodeSelector affinity tolerations topologySpreadConstraints schedulerName priority preemptionPolicy",
        ["containers"] = $"{Container} startupProbe readinessProbe livenessProbe lifecycle",
        ["initContainers"] = Container,
        ["securityContext"] = "runAsNonRoot runAsUser runAsGroup fsGroup fsGroupChangePolicy seccompProfile capabilities "
            + "allowPrivilegeEscalation=false readOnlyRootFilesystem=true",
        ["capabilities"] = "drop",
        ["env"] = "name value valueFrom",
        ["valueFrom"] = "fieldRef secretKeyRef",
        ["secretKeyRef"] = "name key optional",
        ["envFrom"] = "configMapRef",
        ["configMapRef"] = "name",
        ["ports"] = "name containerPort protocol",
        ["startupProbe"] = Probe,
        ["readinessProbe"] = Probe,
        ["livenessProbe"] = Probe,
        ["httpGet"] = "path port scheme",
        ["lifecycle"] = "preStop",
        ["preStop"] = "exec sleep",
        ["volumeMounts"] = "name mountPath readOnly",
        ["volumes"] = "name persistentVolumeClaim emptyDir secret configMap downwardAPI projected",
        ["persistentVolumeClaim"] = "claimName",
        ["projected"] = "sources defaultMode",
        ["sources"] = "secret configMap downwardAPI serviceAccountToken",
        ["secret"] = "secretName name items defaultMode",
        ["configMap"] = "name items defaultMode",
        ["items"] = "key path fieldRef",
        ["serviceAccountToken"] = "path expirationSeconds",
    };

    public static void Check(JsonNode? node, string holder = "spec")
    {
        if (node is JsonArray items)
            foreach (var item in items) Check(item, holder);
        if (node is not JsonObject fields || !Fields.TryGetValue(holder, out var known)) return;
        foreach (var (name, value) in fields)
        {
            if (!known.Split(' ').Intersect([name, $"{name}={value}"]).Any())
                throw new NotSupportedException($"The stand-in for the kubelet does not implement {holder}.{name}: {value}");
            Check(value, name);
        }
    }
}
