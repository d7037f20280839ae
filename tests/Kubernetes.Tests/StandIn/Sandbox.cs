using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace OrleansKv.Kubernetes.StandIn;

/// <summary>
/// Starts a container's processes: in the pod's network, as its user, and in a read-only root that has .NET, the system's libraries, the
/// image's files and the volumes. Like a chiseled image, it has no shell.
/// </summary>
internal sealed partial class Sandbox
{
    // The nodes share few cores: see "Shared machines" in docs/operate/capacity.md.
    private static readonly Dictionary<string, string> Base = new()
    {
        ["PATH"] = "/usr/bin",
        ["HOME"] = "/home/app",
        ["DOTNET_RUNNING_IN_CONTAINER"] = "true",
        ["DOTNET_gcServer"] = "0",
        ["DOTNET_GCgen0size"] = "0x2000000",
        ["DOTNET_PROCESSOR_COUNT"] = "1",
        ["DOTNET_TieredPGO"] = "0",
        // A container engine would note the time of each line.
        ["Logging__Console__TimestampFormat"] = "HH:mm:ss.f ",
    };

    private readonly Pod _pod;
    private readonly JsonNode _container;
    private readonly Image _image;
    private readonly Dictionary<string, string> _variables = [];

    private Sandbox(Pod pod, JsonNode container) => (_pod, _container, _image) = (pod, container, pod.Images[container.Text("image")!]);

    public string[] CommandLine =>
        _image.CommandLine([.. _container.Texts("command").Select(Expand)], [.. _container.Texts("args").Select(Expand)]);

    public static async Task<Sandbox> MakeAsync(Pod pod, JsonNode container)
    {
        var sandbox = new Sandbox(pod, container);
        var links = pod.Spec.Is("enableServiceLinks") ? await pod.Api.ListAsync($"/api/v1/namespaces/{pod.Namespace}/services") : [];
        foreach (var service in links.Append((await pod.Api.GetAsync("/api/v1/namespaces/default/services/kubernetes"))!))
        {
            var (name, address) = (service.Name().ToUpperInvariant().Replace('-', '_'), service.Text("spec.clusterIP")!);
            if (address == "None") continue;
            sandbox._variables[$"{name}_SERVICE_HOST"] = address;
            sandbox._variables[$"{name}_SERVICE_PORT"] = service.List("spec.ports")[0].Text("port")!;
            sandbox._variables[$"{name}_PORT"] = $"tcp://{address}:{service.List("spec.ports")[0]["port"]}";
        }

        foreach (var source in container.List("envFrom"))
        {
            foreach (var (name, value) in (await pod.ReadAsync("configmaps", source.Text("configMapRef.name")!)).Map("data"))
                sandbox._variables[name] = value;
        }

        foreach (var variable in container.List("env"))
        {
            var reference = variable["valueFrom"]?["secretKeyRef"];
            if (reference?.Is("optional") == true
                && await pod.Api.GetAsync($"/api/v1/namespaces/{pod.Namespace}/secrets/{reference.Text("name")}") is null) continue;
            sandbox._variables[variable.Text("name")!] = variable["valueFrom"] switch
            {
                null => sandbox.Expand(variable.Text("value") ?? ""),
                var from when from["secretKeyRef"] is { } secret =>
                    KubeApi.Decode((await pod.ReadAsync("secrets", secret.Text("name")!)).Map("data")[secret.Text("key")!]),
                var from => pod.Field(from),
            };
        }

        return sandbox;
    }

    public Supervised Start(string log, string[] command)
    {
        var dotnet = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../.."));
        var volumes = _container.List("volumeMounts").OrderBy(static mount => mount.Text("mountPath")!.Length).Select(mount =>
            $"add '{_pod.VolumePaths[mount.Text("name")!]}' '{mount["mountPath"]}' {(mount.Is("readOnly") ? "ro" : "rw")}");
        // Each program replaces the one before it, so that signals reach the last.
        var script = $$"""
            echo '{{_pod.HostName}}' >/proc/sys/kernel/hostname
            mount -t tmpfs -o mode=755 root '{{_pod.Folder}}/root'
            cd '{{_pod.Folder}}/root'
            add() { mkdir -p ".$2"; mount --bind -o "$3" "$1" ".$2"; }
            for libraries in /lib /lib64 /usr/lib; do [ ! -d $libraries ] || add $libraries $libraries ro; done
            add '{{dotnet}}' /usr/share/dotnet ro
            add '{{_image.Files}}' '{{_image.WorkingDirectory}}' ro
            add '{{_pod.Folder}}/etc' /etc ro
            mkdir -p usr/bin proc tmp dev
            ln -s /usr/share/dotnet/dotnet usr/bin
            mount -t proc proc proc
            for device in null zero random urandom; do touch dev/$device; mount --bind /dev/$device dev/$device; done
            {{string.Join('\n', volumes)}}
            mount -o remount,bind,ro .
            exec setpriv --no-new-privs env -i "$@"
            """;
        var (user, group) = (Security("runAsUser"), Security("runAsGroup"));
        if (_pod.Spec.Text("securityContext.fsGroup") is { } other && other != group)
            throw new NotSupportedException("The stand-in for the kubelet gives a process no second group.");
        string[] variables = [.. Base.Concat(MemoryLimit()).Concat(_image.Dockerfile.Environment).Concat(_variables)
            .Select(static variable => $"{variable.Key}={variable.Value}")];
        // Linux shares the processors between sessions first, which comes close to a container's own share.
        return new Supervised(log, [
            "setsid", "nsenter", $"--net={_pod.Machine.Namespace.Path}", "unshare", "--mount", "--uts", "sh", "-ec", script, "sh",
            .. variables, $"HOSTNAME={_pod.HostName}",
            "unshare", "--root=.", $"--wd={_image.WorkingDirectory}", $"--setuid={user}", $"--setgid={group}", .. command]);
    }

    private string Security(string field) =>
        _container.Text($"securityContext.{field}") ?? _pod.Spec.Text($"securityContext.{field}")
        ?? throw new NotSupportedException($"The stand-in for the kubelet needs {field}.");

    /// <summary>There is no cgroup, so .NET is told the limit that it would find there.</summary>
    private Dictionary<string, string> MemoryLimit()
    {
        if (_container.Text("resources.limits.memory") is not { } limit) return [];
        var shift = limit[^2..] switch { "Mi" => 20, "Gi" => 30, _ => throw new NotSupportedException($"The unit of {limit} is unknown.") };
        return new() { ["DOTNET_GCTotalPhysicalMemory"] = $"0x{long.Parse(limit[..^2], CultureInfo.InvariantCulture) << shift:x}" };
    }

    private string Expand(string text) =>
        Reference().Replace(text, found => found.Value == "$$" ? "$" : _variables.GetValueOrDefault(found.Groups[1].Value, found.Value));

    [GeneratedRegex(@"\$\$|\$\(([^)]+)\)")]
    private static partial Regex Reference();
}
