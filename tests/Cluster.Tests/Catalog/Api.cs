using System.Net;
using System.Net.Http.Json;
using System.Text.Json;

namespace OrleansKv.Cluster.Catalog;

/// <summary>Calls one node's HTTP API. Only the methods whose names begin with Await retry.</summary>
internal sealed record Api(Uri Url, string? Key = null)
{
    public async Task<(HttpStatusCode Status, string Body)> SendAsync(HttpMethod method, string path, object? body = null)
    {
        using var http = new HttpClient { BaseAddress = new Uri(Url, "/v1/") };
        using var request = new HttpRequestMessage(method, path) { Content = body is null ? null : JsonContent.Create(body) };
        if (Key is not null) request.Headers.Authorization = new("Bearer", Key);
        using var answer = await http.SendAsync(request);
        return (answer.StatusCode, await answer.Content.ReadAsStringAsync());
    }

    public async Task<HttpStatusCode> StatusAsync(string path) => (await SendAsync(HttpMethod.Get, path)).Status;

    public Task<string> GetAsync(string path) => SucceedAsync(HttpMethod.Get, path, null);

    public Task<string> PutAsync(string path, object body) => SucceedAsync(HttpMethod.Put, path, body);

    public Task<string> PostAsync(string path, object? body = null) => SucceedAsync(HttpMethod.Post, path, body);

    public Task<string> DeleteAsync(string path) => SucceedAsync(HttpMethod.Delete, path, null);

    /// <summary>Creates an access key with all rights.</summary>
    public async Task<(string Id, string Key)> AddKeyAsync(string name)
    {
        var grants = JsonElement.Parse(
            """[{"buckets":null,"rights":["administer"]},{"buckets":"*","rights":["read","list","write","delete","administer"]}]""");
        var made = JsonElement.Parse(await PostAsync("keys", new { name, grants }));
        return (made.GetProperty("id").GetString()!, made.GetProperty("key").GetString()!);
    }

    /// <summary>Links the bucket of that name.</summary>
    public Task<string> AddLinkAsync(string name, Api target) =>
        PostAsync("replication/links", new { name, to = new[] { target.Url }, buckets = new[] { name } });

    public Task AwaitAsync(string path, string text) => ProcessCluster.EventuallyAsync($"{path} at {Url} has {text}", async () =>
        await SendAsync(HttpMethod.Get, path) is (HttpStatusCode.OK, var body) && body.Contains(text, StringComparison.Ordinal));

    /// <summary>A new process may be late with its first answers.</summary>
    public Task AwaitPutAsync(string path, object body) => ProcessCluster.EventuallyAsync(
        $"{Url} takes {path}", async () => (await SendAsync(HttpMethod.Put, path, body)).Status < HttpStatusCode.MultipleChoices);

    private async Task<string> SucceedAsync(HttpMethod method, string path, object? body)
    {
        var (status, text) = await SendAsync(method, path, body);
        Assert.True(status < HttpStatusCode.MultipleChoices, $"{method} {path} at {Url}: {status} {text}");
        return text;
    }
}
