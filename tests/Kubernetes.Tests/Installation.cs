using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using OrleansKv.Client;
using Xunit.Abstractions;

namespace OrleansKv.Kubernetes;

/// <summary>The store in a Kubernetes cluster, as its operator and its clients see it.</summary>
/// <param name="prefix">What the names of its objects begin with.</param>
internal sealed class Installation(ICluster cluster, ITestOutputHelper output, string prefix = "kv-")
{
    public const string Namespace = "orleanskv", Objects = $"/api/v1/namespaces/{Namespace}";

    private (string Authority, string Key) _secrets;
    private HttpClient? _admin;
    private Load? _load;

    public ICluster Cluster => cluster;

    public Load Load => _load!;

    public string Node(int number) => $"{prefix}node-{number}";

    /// <summary>Runs a test, and ends the cluster. After a failure it shows the pods, their events and their logs.</summary>
    public async Task RunAsync(Func<Installation, Task> test)
    {
        await using var _ = cluster;
        try
        {
            await await Task.WhenAny(test(this), cluster.Failure);
        }
        catch
        {
            foreach (var what in (string[])["pods,pvc,pdb -o wide", "events --sort-by=.metadata.creationTimestamp"])
                output.WriteLine((await cluster.Api.Kubectl(["-n", Namespace, "get", .. what.Split(' ')]).RunAsync()).Output);
            output.WriteLine(await cluster.LogsAsync());
            throw;
        }
        finally
        {
            if (_load is not null) await _load.DisposeAsync();
            _admin?.Dispose();
        }
    }

    /// <summary>Prints how long a step took. Clients must have had no error in it, and must be served after it.</summary>
    public async Task StepAsync(string name, Func<Task> step)
    {
        var watch = Stopwatch.StartNew();
        await step();
        var took = watch.Elapsed;
        await Load.AwaitMoreAsync();
        output.WriteLine($"{DateTime.UtcNow:HH:mm:ss} {name}: {took.TotalSeconds:0} s; {Load}");
    }

    public Task<string> KubectlAsync(params string[] arguments) => cluster.Api.Kubectl(["-n", Namespace, .. arguments]).SucceedAsync();

    /// <summary>Installs the chart, and starts the load.</summary>
    public async Task InstallAsync(params string[] values)
    {
        await cluster.Api.CreateNamespaceAsync(Namespace);
        // The clients are outside the cluster.
        await HelmAsync("install", [$"image={cluster.Image}", "networkPolicy.clients[0].ipBlock.cidr=0.0.0.0/0", .. values]);
        await StartLoadAsync();
    }

    public Task UpgradeAsync(params string[] values) => HelmAsync("upgrade", values, "--reuse-values");

    public async Task StartLoadAsync()
    {
        var (tls, access) = (await GetAsync($"secrets/{prefix}node-tls"), await GetAsync($"secrets/{prefix}access"));
        _secrets = (KubeApi.Decode(tls.Map("data")["ca.crt"]), KubeApi.Decode(access.Map("data")["admin-key"]));
        var door = new Uri($"https://{prefix}front-door.{Namespace}");
        // No connection outlives a pod.
        _admin = new HttpClient(Handler(TimeSpan.Zero)) { BaseAddress = door };
        _admin.DefaultRequestHeaders.Authorization = new("Bearer", _secrets.Key);
        // The proxy routes a service only a moment after its first pod is ready.
        Exception? failure = null;
        await Eventually.TrueAsync(
            async () => (failure = await Record.ExceptionAsync(() => CallAsync(HttpMethod.Get, "/health/ready"))) is null,
            () => $"the service answers: {failure!.Message}");
        await CallAsync(HttpMethod.Put, $"/v1/buckets/{Load.Linearizable}", new { consistency = "linearizable" });
        _load = new Load(new KvHttpClient(new KvClientOptions
        {
            Endpoints = [door],
            DiscoverNodes = true,
            AccessKey = _secrets.Key,
            CreateHttpHandler = () => Handler(TimeSpan.FromMinutes(5)),
        }));
        await _load.FillAsync(this);
        _load.Start();
    }

    /// <summary>Calls the store as its administrator.</summary>
    public async Task<string> CallAsync(HttpMethod method, string path, object? body = null)
    {
        using var request = new HttpRequestMessage(method, path) { Content = body is null ? null : JsonContent.Create(body) };
        using var answer = await _admin!.SendAsync(request);
        var text = await answer.Content.ReadAsStringAsync();
        Assert.True(answer.IsSuccessStatusCode, $"{method} {path}: {answer.StatusCode} {text}");
        return text;
    }

    /// <summary>Asks the first node, which the tests do not stop while they ask.</summary>
    public async Task<JsonNode> AskAsync(string what) => JsonNode.Parse(await CallAsync(HttpMethod.Get, $"{FirstNode}/v1/cluster/{what}"))!;

    public string FirstNode => $"https://{Node(0)}.{prefix}node.{Namespace}.svc.cluster.local:8080";

    public Task<JsonNode?> GetAsync(string path) => cluster.Api.GetAsync($"{Objects}/{path}");

    public Task<JsonNode[]> PodsAsync() => cluster.Api.ListAsync($"{Objects}/pods?labelSelector=app.kubernetes.io/name=node");

    /// <summary>The nodes whose processes run and have started, also in pods that are being deleted.</summary>
    public async Task<string[]> RunningAsync() =>
        [.. from pod in await PodsAsync() where pod.List("status.containerStatuses").FirstOrDefault().Is("started") select pod.Name()];

    public async Task<string[]> MembersAsync() =>
        [.. from node in (await AskAsync("nodes")).List("nodes") where node.Text("role") != "spare" select node.Text("node")];

    public async Task<string> ZoneOfAsync(JsonNode pod) =>
        (await cluster.Api.GetAsync($"/api/v1/nodes/{pod.Text("spec.nodeName")}")).Map("metadata.labels")[ICluster.ZoneLabel];

    /// <summary>Waits until there are so many ready pods, and the ring has just their nodes, in their workers' three zones.</summary>
    public async Task AwaitSettledAsync(int size)
    {
        var (state, zones) = ("", new Dictionary<string, string>());
        await Eventually.TrueAsync(
            async () =>
            {
                var pods = await PodsAsync();
                var ready = pods.Where(static pod => pod.IsReady() && pod.At("metadata.deletionTimestamp") is null).ToArray();
                state = $"{ready.Length} of {pods.Length} pods are ready";
                if (pods.Length != size || ready.Length != size) return false;
                foreach (var pod in pods) zones[pod.Name()] = await ZoneOfAsync(pod);
                var ring = (await AskAsync("ring")).List("members").Select(static node => $"{node["node"]}/{node["zone"]}").ToHashSet();
                var moving = (await AskAsync("plans")).List("plans").Count(static plan => plan.Text("status") == "committed");
                var up = (await AskAsync("nodes")).List("nodes").Count(static node => node.Text("status") == "up");
                state = $"the pods are {string.Join(' ', zones)}, the ring has {string.Join(' ', ring)}, {up} are up, {moving} plans run";
                return moving == 0 && up == size && ring.SetEquals(zones.Select(static pod => $"{pod.Key}/{pod.Value}"));
            },
            () => $"{size} nodes have settled: {state}");
        Assert.Equal(3, zones.Values.Distinct().Count());
    }

    /// <summary>Makes a check again and again while a step runs.</summary>
    public static async Task ThroughoutAsync(Task step, Func<Task> check)
    {
        using var looks = new PeriodicTimer(TimeSpan.FromMilliseconds(250));
        while (!step.IsCompleted && await looks.WaitForNextTickAsync()) await check();
        await step;
    }

    private Task<string> HelmAsync(string command, string[] values, params string[] options) => cluster.Api
        .Helm([command, "kv", "infra/chart", "-n", Namespace, "--wait", "--timeout=14m", "--set", string.Join(',', values), .. options])
        .SucceedAsync();

    /// <summary>As the client's own handler, but with the cluster's names and network.</summary>
    private SocketsHttpHandler Handler(TimeSpan lifetime) => new()
    {
        UseProxy = false,
        AllowAutoRedirect = false,
        ConnectTimeout = lifetime == TimeSpan.Zero ? Eventually.Patience : new KvClientOptions().ConnectTimeout,
        PooledConnectionLifetime = lifetime,
        SslOptions = KubeApi.Trusting(_secrets.Authority),
        ConnectCallback = async (context, token) =>
        {
            var (host, port) = (context.DnsEndPoint.Host, context.DnsEndPoint.Port);
            var names = await Names.ReadAsync(cluster.Api);
            var address = names.FirstOrDefault(one => one.Name == host || one.Name == $"{host}.svc.cluster.local").Address
                ?? throw new SocketException((int)SocketError.HostNotFound);
            return await cluster.ConnectAsync(new(IPAddress.Parse(address), port), token);
        },
    };
}
