using System.Globalization;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;
using OrleansKv.Commands.Up;

namespace OrleansKv.Silo.Linearizable;

internal static class HttpCalls
{
    public const string Linearizable = """{"consistency":"linearizable"}""";

    private static readonly HttpClient Http = new();

    /// <summary>Sends a request such as <c>PUT names/keys/ada</c>, with headers such as <c>If-Match: *</c>.</summary>
    public static async Task<Answer> SendAsync(this UpApplication up, string line, string? body = null, params string[] headers)
    {
        var words = line.Split(' ');
        using var request = new HttpRequestMessage(new HttpMethod(words[0]), new Uri(new Uri($"{up.Url}/v1/buckets/"), words[1]));
        if (body is not null) request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        foreach (var header in headers.Select(static header => header.Split(": "))) request.Headers.Add(header[0], header[1]);
        if (up.Key is not null) request.Headers.Authorization ??= new AuthenticationHeaderValue("Bearer", up.Key);
        using var response = await Http.SendAsync(request);
        return new Answer((int)response.StatusCode, await response.Content.ReadAsStringAsync(), response.Headers);
    }

    public static async Task<Answer> SucceedAsync(this UpApplication up, string line, string? body = null, params string[] headers)
    {
        var answer = await up.SendAsync(line, body, headers);
        Assert.True(answer.Status < 300, $"{line}: {answer.Body}");
        return answer;
    }

    /// <summary>The items of all pages of a listing. A slow node ends a page early, however few it has.</summary>
    public static async Task<List<JsonNode>> ListAsync(this UpApplication up, string path, string items = "keys")
    {
        var (all, first) = (new List<JsonNode>(), $"GET {path}");
        for (var line = first; ;)
        {
            var page = (await up.SucceedAsync(line)).Json;
            all.AddRange(page[items]!.AsArray()!);
            if ((string?)page["next"] is not { } next) return all;
            line = $"{first}{(path.Contains('?') ? '&' : '?')}after={Uri.EscapeDataString(next)}";
        }
    }

    public static UpSettings WithKeyRanges(this UpSettings settings, int count) =>
        settings with { Configure = options => options with { Ring = options.Ring with { KeyRanges = count } } };

    internal sealed record Answer(int Status, string Body, HttpResponseHeaders Headers)
    {
        public JsonNode Json => JsonNode.Parse(Body)!;

        public (int Status, string? Outcome) Failure => (Status, Status < 400 ? null : (string?)Json["outcome"]);

        public long? Revision =>
            Headers.TryGetValues("X-Kv-Revision", out var values) ? long.Parse(values.Single(), CultureInfo.InvariantCulture) : null;
    }
}
