using System.Text.Json.Serialization.Metadata;
using OrleansKv.Commands.Data;

namespace OrleansKv.Commands.Kubernetes;

/// <summary>The few calls that a pod makes to the API of Kubernetes.</summary>
/// <param name="http">Has the address of the API, and the token of the pod's service account.</param>
/// <param name="space">The pod's namespace.</param>
internal sealed class KubernetesApi(HttpClient http, string space) : IDisposable
{
    private const string Account = "/var/run/secrets/kubernetes.io/serviceaccount";

    /// <summary>Connects as the pod that this process runs in.</summary>
    /// <exception cref="CommandException">It runs in none.</exception>
    /// <exception cref="IOException">The pod has no token.</exception>
    public static KubernetesApi OfPod()
    {
        if (Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") is not { Length: > 0 } host
            || !ushort.TryParse(Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_PORT"), out var port))
        {
            throw new CommandException("This command runs in a pod: KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not set.");
        }

        var (token, space) = (File.ReadAllText($"{Account}/token").Trim(), File.ReadAllText($"{Account}/namespace").Trim());
        var http = new Door(new UriBuilder(Uri.UriSchemeHttps, host, port).Uri, $"{Account}/ca.crt", token).Connect();
        http.Timeout = TimeSpan.FromSeconds(15);
        return new(http, space);
    }

    /// <summary>A worker, which Kubernetes calls a node; null if there is none of that name.</summary>
    public Task<Resource?> FindWorkerAsync(string name, CancellationToken token) =>
        FindAsync($"api/v1/nodes/{Uri.EscapeDataString(name)}", KubernetesJson.Default.Resource, token);

    public Task<Resource?> FindNamespaceAsync(CancellationToken token) =>
        FindAsync($"api/v1/namespaces/{space}", KubernetesJson.Default.Resource, token);

    public Task<StatefulSet?> FindStatefulSetAsync(string name, CancellationToken token) =>
        FindAsync($"apis/apps/v1/namespaces/{space}/statefulsets/{Uri.EscapeDataString(name)}", KubernetesJson.Default.StatefulSet, token);

    public async Task<ImmutableArray<Pod>> ListPodsAsync(StatefulSet set, CancellationToken token)
    {
        var selector = string.Join(',', set.Spec.Selector.MatchLabels.Select(static label => $"{label.Key}={label.Value}"));
        var path = $"api/v1/namespaces/{space}/pods?labelSelector={Uri.EscapeDataString(selector)}";
        return (await FindAsync(path, KubernetesJson.Default.PodList, token))?.Items ?? [];
    }

    /// <summary>Adds an event, which <c>kubectl describe pod</c> shows.</summary>
    public async Task ReportAsync(Metadata pod, string reason, string message, DateTimeOffset now, CancellationToken token)
    {
        var about = new ObjectReference("v1", "Pod", space, pod.Name, pod.Uid);
        var news = new PodEvent(new($"{pod.Name}.{now.UtcTicks:x}"), about, "Normal", reason, message, now, now, new("orleanskv"));
        using var content = JsonContent.Create(news, KubernetesJson.Default.PodEvent);
        using var response = await http.PostAsync($"api/v1/namespaces/{space}/events", content, token);
        await CheckAsync(response, token);
    }

    public void Dispose() => http.Dispose();

    private async Task<T?> FindAsync<T>(string path, JsonTypeInfo<T> type, CancellationToken token) where T : class
    {
        using var response = await http.GetAsync(path, token);
        if (response.StatusCode == HttpStatusCode.NotFound) return null;
        await CheckAsync(response, token);
        return await response.Content.ReadFromJsonAsync(type, token);
    }

    private static async Task CheckAsync(HttpResponseMessage response, CancellationToken token)
    {
        if (response.IsSuccessStatusCode) return;
        var message = ApiRequests.FieldOf(await response.Content.ReadAsStringAsync(token), "message");
        throw new HttpRequestException($"{(int)response.StatusCode} {message ?? response.ReasonPhrase}", null, response.StatusCode);
    }
}

/// <remarks><paramref name="DeletionTimestamp"/>: when the grace period of a deleted object ends.</remarks>
internal sealed record Metadata(
    string Name, string? Uid = null, Dictionary<string, string>? Labels = null, DateTimeOffset? DeletionTimestamp = null);

internal sealed record Resource(Metadata Metadata);

internal sealed record StatefulSet(Metadata Metadata, StatefulSetSpec Spec);

internal sealed record StatefulSetSpec(int Replicas, LabelSelector Selector);

internal sealed record LabelSelector(Dictionary<string, string> MatchLabels);

internal sealed record PodList(ImmutableArray<Pod> Items);

internal sealed record Pod(Metadata Metadata, PodStatus? Status);

internal sealed record PodStatus(PodCondition[]? Conditions);

internal sealed record PodCondition(string Type, string Status);

internal sealed record PodEvent(
    Metadata Metadata, ObjectReference InvolvedObject, string Type, string Reason, string Message, DateTimeOffset FirstTimestamp,
    DateTimeOffset LastTimestamp, EventSource Source);

internal sealed record ObjectReference(string ApiVersion, string Kind, string Namespace, string Name, string? Uid);

internal sealed record EventSource(string Component);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(Resource))]
[JsonSerializable(typeof(StatefulSet))]
[JsonSerializable(typeof(PodList))]
[JsonSerializable(typeof(PodEvent))]
internal sealed partial class KubernetesJson : JsonSerializerContext;
