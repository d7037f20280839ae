using System.Text.Json.Nodes;
using OrleansKv.Infra.Yaml;

namespace OrleansKv.Infra.Kubernetes;

/// <summary>The manifests of the repository.</summary>
internal static class KubernetesFiles
{
    /// <summary>The folder that they are in.</summary>
    public const string Folder = "infra/kubernetes";

    /// <summary>All of them as one text, the example of the secret too.</summary>
    public static string Text => string.Join("\n---\n", Files.Select(RepositoryFiles.Read));

    /// <summary>All objects, the example of the secret too.</summary>
    public static IReadOnlyList<JsonObject> Load() => YamlDocuments.Parse(Text);

    /// <summary>The files that have objects.</summary>
    public static IEnumerable<string> Files =>
        RepositoryFiles.Find(Folder, "*.yaml").Where(static file => Path.GetFileName(file) is not ("kustomization.yaml" or "values.yaml"));

    /// <summary>The environment that the containers of a workload's pod have.</summary>
    /// <param name="objects">All objects.</param>
    /// <param name="workload">The StatefulSet or Deployment.</param>
    /// <param name="pod">The pod's name.</param>
    public static Dictionary<string, string> EnvironmentOf(IReadOnlyList<JsonObject> objects, JsonObject workload, string pod)
    {
        var container = workload.List("spec.template.spec.containers").Single();
        var variables = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (name, value) in container.List("envFrom").SelectMany(from => KubernetesCheck.Find(objects, "ConfigMap", from.Text("configMapRef.name")).Texts("data")))
            variables[name] = value;
        foreach (var variable in container.List("env"))
            variables[variable.Text("name")!] = Expand(ValueOf(variable, pod), variables);
        return variables;
    }

    /// <summary>Kubernetes replaces <c>$(NAME)</c> with a variable that was set before.</summary>
    private static string Expand(string value, Dictionary<string, string> earlier) =>
        earlier.Aggregate(value, static (text, each) => text.Replace($"$({each.Key})", each.Value, StringComparison.Ordinal));

    private static string ValueOf(JsonNode variable, string pod) => variable.Text("valueFrom.fieldRef.fieldPath") switch
    {
        "metadata.name" => pod,
        "status.podIP" => "10.0.0.1",
        "spec.nodeName" => "worker-1",
        null => variable.Text("value") ?? $"a-key-of-the-secret-with-the-name-{variable.Text("valueFrom.secretKeyRef.name")}",
        var field => throw new ArgumentException($"The field {field} is not known."),
    };
}
