using System.Globalization;
using System.Text.Json.Nodes;

namespace OrleansKv.Kubernetes;

/// <summary>Reads JSON by paths such as <c>metadata.name</c>. What is missing is null, or an empty list.</summary>
internal static class Json
{
    public static JsonNode? At(this JsonNode? node, string path) => path.Split('.').Aggregate(node, static (parent, name) => parent?[name]);

    public static string? Text(this JsonNode? node, string path) => node.At(path)?.ToString();

    public static int? Number(this JsonNode? node, string path) =>
        node.Text(path) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    public static bool Is(this JsonNode? node, string path) => node.Text(path) == "true";

    public static JsonNode[] List(this JsonNode? node, string path) => [.. node.At(path)?.AsArray().OfType<JsonNode>() ?? []];

    public static string[] Texts(this JsonNode? node, string path) => [.. node.List(path).Select(static item => item.ToString())];

    public static Dictionary<string, string> Map(this JsonNode? node, string path) =>
        node.At(path)?.AsObject().ToDictionary(static pair => pair.Key, static pair => $"{pair.Value}") ?? [];

    public static string Name(this JsonNode node) => node.Text("metadata.name")!;

    public static bool IsReady(this JsonNode pod) =>
        pod.List("status.conditions").Any(static condition => condition.Text("type") == "Ready" && condition.Text("status") == "True");
}
