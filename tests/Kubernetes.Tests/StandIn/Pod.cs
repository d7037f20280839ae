using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace OrleansKv.Kubernetes.StandIn;

/// <summary>A pod from its arrival at a worker until it is gone, or the worker is. Each has a network namespace and an address.</summary>
internal sealed class Pod
{
    private readonly JsonNode _object;
    private readonly Kubelet _kubelet;
    private readonly Container[] _inits, _containers;
    private readonly TaskCompletionSource<int> _deleted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _powerLost = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly string _startTime = Kubelet.Now;
    private (bool Is, string Since) _ready = (false, Kubelet.Now);
    private volatile string _phase = "Pending";
    private string? _reported, _hosts;

    public Pod(Kubelet kubelet, JsonNode pod, (string, string)[] names)
    {
        KnownFields.Check(pod["spec"]);
        (_kubelet, _object) = (kubelet, pod);
        Machine = kubelet.Plane.AddMachine();
        Folder = Path.Combine(kubelet.Plane.Folder, "pods", Uid);
        LogPrefix = Path.Combine(Directory.CreateDirectory(kubelet.Plane.Folder + "/logs").FullName, Name);
        Directory.CreateDirectory($"{Folder}/root");
        Directory.CreateDirectory($"{Folder}/etc");
        File.WriteAllText($"{Folder}/etc/nsswitch.conf", "hosts: files\n");
        File.WriteAllText($"{Folder}/etc/host.conf", "multi on\n");
        WriteHosts(names);
        (_inits, _containers) = (Make("initContainers", "initContainerStatuses"), Make("containers", "containerStatuses"));
        if (pod.Number("metadata.deletionGracePeriodSeconds") is { } grace) _deleted.SetResult(grace);
        Running = Task.Run(RunAsync);

        // A pod that has a status has run before its worker lost power.
        Container[] Make(string kind, string statuses) =>
        [
            .. from container in Spec.List(kind).Index()
               let restarts = pod.List($"status.{statuses}").ElementAtOrDefault(container.Index).Number("restartCount") + 1
               select new Container(this, container.Item, kind == "initContainers", restarts ?? 0),
        ];
    }

    public KubeApi Api => _kubelet.Plane.Api;

    public IReadOnlyDictionary<string, Image> Images => _kubelet.Images;

    public JsonNode Spec => _object["spec"]!;

    public string Name => _object.Name();

    public string Namespace => _object.Text("metadata.namespace")!;

    public string Uid => _object.Text("metadata.uid")!;

    public string HostName => Spec.Text("hostname") ?? Name;

    public Machine Machine { get; }

    public string Folder { get; }

    /// <summary>Pods of the same name continue the same logs.</summary>
    public string LogPrefix { get; }

    public Dictionary<string, string> VolumePaths { get; } = [];

    /// <summary>Has the grace period in seconds.</summary>
    public Task<int> Deleted => _deleted.Task;

    public Task PowerLost => _powerLost.Task;

    public Task Running { get; }

    /// <summary>An object of the pod's namespace. As the kubelet does, it waits for one that is not there yet.</summary>
    public async Task<JsonNode> ReadAsync(string kind, string name)
    {
        JsonNode? found = null;
        await Eventually.TrueAsync(
            async () => (found = await Api.GetAsync($"/api/v1/namespaces/{Namespace}/{kind}/{name}")) is not null,
            $"there is {kind}/{name} for {Name}");
        return found!;
    }

    /// <summary>The value that the <c>fieldRef</c> of a variable or a file names.</summary>
    public string Field(JsonNode source) => source.Text("fieldRef.fieldPath") switch
    {
        "status.podIP" => Machine.Address,
        var path => _object.Text(path!) ?? throw new NotSupportedException($"The stand-in for the kubelet does not implement {path}."),
    };

    public void Note(string what)
    {
        lock (typeof(Pod)) File.AppendAllText($"{LogPrefix}.kubelet.log", $"{DateTime.UtcNow:HH:mm:ss.f} {what}\n");
    }

    /// <summary>Takes what the API server has, and tells it what has changed.</summary>
    public async Task SyncAsync(JsonNode latest, (string, string)[] names)
    {
        var hasEnded = Running.IsCompleted;
        if (hasEnded) await Running;
        if (latest.Number("metadata.deletionGracePeriodSeconds") is { } grace) _deleted.TrySetResult(grace);
        WriteHosts(names);
        var (path, status) = ($"/api/v1/namespaces/{Namespace}/pods/{Name}", Status());
        var text = JsonSerializer.Serialize(status);
        // The pod may have been removed by force, and another may have its name by now.
        HttpStatusCode[] gone = [HttpStatusCode.NotFound, HttpStatusCode.Conflict];
        if (text != _reported || latest.IsReady() != _ready.Is)
        {
            var metadata = new { resourceVersion = latest.Text("metadata.resourceVersion") };
            if (await Api.SendAsync(HttpMethod.Patch, $"{path}/status", new { metadata, status }, gone) is null) return;
            _reported = text;
        }

        if (hasEnded && Deleted.IsCompleted)
            await Api.SendAsync(HttpMethod.Delete, path, new { gracePeriodSeconds = 0, preconditions = new { uid = Uid } }, gone);
    }

    /// <summary>For a pod that the API server no longer has.</summary>
    public void Forget() => _deleted.TrySetResult(0);

    /// <summary>Its peers get no word: packets are dropped before the processes die.</summary>
    public void LosePower()
    {
        Unplug();
        _powerLost.TrySetResult();
    }

    private void Unplug() => Machine.Namespace.Run("""
        nft 'add table ip off; add chain ip off in { type filter hook input priority 0; policy drop; }'
        nft 'add chain ip off out { type filter hook output priority 0; policy drop; }'
        """);

    private async Task RunAsync()
    {
        Note($"is at {Spec["nodeName"]}, with {Machine.Address}");
        foreach (var volume in Spec.List("volumes")) VolumePaths[volume.Text("name")!] = await Volumes.MakeAsync(this, volume);
        var goesOn = !Deleted.IsCompleted;
        foreach (var init in _inits) goesOn = goesOn && await init.RunAsync() && !Deleted.IsCompleted && !PowerLost.IsCompleted;
        if (goesOn) _phase = "Running";
        var succeeded = goesOn && (await Task.WhenAll(_containers.Select(static container => container.RunAsync()))).All(static ok => ok);
        Unplug();
        _phase = succeeded ? "Succeeded" : "Failed";
    }

    private object Status()
    {
        var (phase, isReady) = (_phase, _containers.All(static container => container.IsReady));
        if (isReady != _ready.Is) _ready = (isReady, Kubelet.Now);
        return new
        {
            phase,
            startTime = _startTime,
            podIP = Machine.Address,
            podIPs = new object[] { new { ip = Machine.Address }, new JsonObject { ["$patch"] = "replace" } },
            conditions = ((string[])["Ready", "ContainersReady"])
                .Select(type => new { type, status = $"{isReady}", lastTransitionTime = _ready.Since }),
            initContainerStatuses = _inits.Select(static container => container.Status).ToArray(),
            containerStatuses = _containers.Select(static container => container.Status).ToArray(),
        };
    }

    private void WriteHosts((string, string)[] names)
    {
        var hosts = $"127.0.0.1 localhost\n{Machine.Address} {HostName}\n{Names.HostsFile(names, Namespace)}";
        if (hosts == _hosts) return;
        // A reader must never see half a file.
        File.WriteAllText($"{Folder}/etc/hosts.new", _hosts = hosts);
        File.Move($"{Folder}/etc/hosts.new", $"{Folder}/etc/hosts", overwrite: true);
    }
}
