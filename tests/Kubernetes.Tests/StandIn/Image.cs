using System.Text.Json;
using OrleansKv.Infra.Docker;

namespace OrleansKv.Kubernetes.StandIn;

/// <summary>Stands in for an image: a built program, and the Dockerfile that says how it runs.</summary>
/// <param name="Files">What the image has in its working directory.</param>
internal sealed record Image(string Files, Dockerfile Dockerfile)
{
    public string WorkingDirectory => Dockerfile.All("WORKDIR")[^1];

    /// <summary>A container's own command replaces both ENTRYPOINT and CMD, and its arguments replace CMD.</summary>
    public string[] CommandLine(string[] command, string[] arguments) =>
        command.Length > 0 ? [.. command, .. arguments] : [.. Words("ENTRYPOINT"), .. arguments.Length > 0 ? arguments : Words("CMD")];

    private string[] Words(string instruction) =>
        Dockerfile.All(instruction) is [.., var last] ? JsonSerializer.Deserialize<string[]>(last)! : [];
}
