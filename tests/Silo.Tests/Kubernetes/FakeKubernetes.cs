using System.Net;
using System.Net.Http.Json;
using OrleansKv.Commands.Kubernetes;

namespace OrleansKv.Silo.Kubernetes;

/// <summary>An API server with the StatefulSet "node" in the namespace "kv", and the worker "w1".</summary>
internal sealed class FakeKubernetes : HttpMessageHandler
{
    /// <summary>Null once the StatefulSet is deleted.</summary>
    public int? Replicas { get; set; } = 4;

    /// <summary>The pods, with the ends of their grace periods if they are being deleted.</summary>
    public Dictionary<string, DateTimeOffset?> Pods { get; } = [];

    public DateTimeOffset? NamespaceDeletion { get; set; }

    public bool AreReady { get; set; } = true;

    public HttpStatusCode? Refusal { get; set; }

    public List<string> Events { get; } = [];

    public KubernetesApi Connect() => new(new HttpClient(this, disposeHandler: false) { BaseAddress = new("https://kubernetes") }, "kv");

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (Refusal is { } status) return new(status) { Content = JsonContent.Create(new { message = "not now" }) };
        if (request.Content is { } news) Events.Add((await news.ReadFromJsonAsync<PodEvent>(cancellationToken))!.Message);
        object? answer = request.RequestUri!.PathAndQuery switch
        {
            "/api/v1/nodes/w1" => new Resource(new("w1", Labels: new() { ["zone"] = "eu-1a" })),
            "/api/v1/namespaces/kv" => new Resource(new("kv", DeletionTimestamp: NamespaceDeletion)),
            "/apis/apps/v1/namespaces/kv/statefulsets/node" when Replicas is { } size =>
                new StatefulSet(new("node"), new(size, new(new() { ["app"] = "kv" }))),
            "/api/v1/namespaces/kv/pods?labelSelector=app%3Dkv" => new PodList([.. Pods.Select(pod => new Pod(
                new(pod.Key, DeletionTimestamp: pod.Value), new([new("Ready", AreReady ? "True" : "False")])))]),
            "/api/v1/namespaces/kv/events" => new(),
            _ => null,
        };
        return answer is null ? new(HttpStatusCode.NotFound) : new() { Content = JsonContent.Create(answer) };
    }
}
