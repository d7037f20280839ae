using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace OrleansKv.Silo.Data;

/// <summary>Requests to the HTTP API. A refusal becomes a <see cref="CommandException"/> with the cluster's own words.</summary>
internal static class ApiRequests
{
    /// <summary>Returns the body of a successful answer.</summary>
    /// <param name="http">The client.</param>
    /// <param name="request">The request, which this disposes of.</param>
    /// <param name="cancellationToken">Ends the request.</param>
    /// <param name="refusal">By the status: the message for an answer that is no problem document, and the exit code.</param>
    public static async Task<string> CallAsync(
        this HttpClient http, HttpRequestMessage request, CancellationToken cancellationToken, Func<int, (string, int)>? refusal = null)
    {
        using var sent = request;
        using var response = await http.SendAsync(sent, cancellationToken);
        var (status, body) = ((int)response.StatusCode, await response.Content.ReadAsStringAsync(cancellationToken));
        if (response.IsSuccessStatusCode) return body;
        var (message, exitCode) = refusal?.Invoke(status) ?? ($"{status} {body}", ExitCode.Failed);
        throw new CommandException(FieldOf(body, "detail") ?? message, exitCode);
    }

    /// <summary>Parses a body.</summary>
    public static async Task<T> ReadAsync<T>(this Task<string> body, JsonTypeInfo<T> type) =>
        JsonSerializer.Deserialize(await body, type) ?? throw new JsonException("the answer is null.");

    /// <summary>A field of a problem document; null if the body is none.</summary>
    public static string? FieldOf(string body, string name)
    {
        try
        {
            return JsonElement.Parse(body).TryGetProperty(name, out var field) ? field.GetString() : null;
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            return null;
        }
    }
}
