using System.Text;

namespace OrleansKv.Benchmarks.Sick;

/// <summary>Nodes of the tool with default settings, each with a disk that can be slowed.</summary>
internal sealed class KvHosts : Hosts
{
    private readonly string _tool;
    private readonly KvRequests _requests = new();
    private int _trials;

    public KvHosts(int size, DirectoryInfo data, string tool, string library) : base("node", size, data)
    {
        _tool = tool;
        foreach (var host in All) host.Disk = new SlowDisk(library, DirectoryOf(host));
    }

    /// <summary>Each node optimizes its code, and all share the cores for that.</summary>
    public override TimeSpan WarmUp => TimeSpan.FromSeconds(25 * All.Length);

    public override RequestKind[] Kinds => _requests.Kinds;

    protected override string ReadyPath => "/health/ready";

    /// <summary>The nodes take turns, because each relapse doubles the wait for a node's return.</summary>
    public override Task<Host> ChooseAsync(CancellationToken token) => Task.FromResult(All[_trials++ % All.Length]);

    public override Task<NodeCondition[]> AskAsync(Host host, CancellationToken token) => NodeCondition.ReadAsync(host.Http, token);

    public override async Task<Damage?> CheckAsync(CancellationToken token) => await _requests.CheckAsync(All[0], token);

    public override ValueTask DisposeAsync()
    {
        _requests.Dispose();
        return base.DisposeAsync();
    }

    protected override string[] CommandOf(Host host) =>
    [
        "env", .. host.Disk!.Variables.Select(static variable => $"{variable.Key}={variable.Value}"),
        $"Kv__Members={string.Join(',', All.Select(static member => member.Name))}",
        $"Kv__Clustering__Seeds={string.Join(',', All.Select(static member => member.Machine.Address))}",
        $"Kv__Node__Name={host.Name}",
        $"Kv__Node__AdvertisedAddress={host.Machine.Address}",
        $"Kv__Node__BindAddress={host.Machine.Address}",
        "Kv__Access__OpenToAnyone=true",
        $"Kv__Store__Directory={DirectoryOf(host)}",
        $"Kv__Redis__Port={RedisConnections.Port}",
        $"ASPNETCORE_URLS={host.Http.BaseAddress}",
        "dotnet", _tool, "serve",
    ];

    protected override async Task FillAsync(CancellationToken token)
    {
        const string Bucket = $"/v1/buckets/{KvRequests.Linearizable}", Kind = "\"consistency\":\"linearizable\"";
        await All[0].Server.AwaitAsync(() => TakesAsync(HttpMethod.Put, $"/v1/buckets/{KvRequests.Lww}", """{"conflict":"lww"}"""), token);
        await All[0].Server.AwaitAsync(() => TakesAsync(HttpMethod.Put, Bucket, $"{{{Kind}}}"), token);
        // Changes arrive in order, so a node that shows the second has the first.
        foreach (var host in All)
            await host.Server.AwaitAsync(async () => (await host.Http.GetStringAsync(Bucket, token)).Contains(Kind), token);

        var value = Convert.ToBase64String(Encoding.ASCII.GetBytes(KvRequests.ValueOf(1)));
        foreach (var keys in Enumerable.Range(0, RequestKind.ColdKeys).Chunk(250))
        {
            var puts = string.Join(',', keys.Select(key => $$"""{"key":"{{key}}","value":"{{value}}"}"""));
            await All[0].Server.AwaitAsync(
                () => TakesAsync(HttpMethod.Post, $"/v1/buckets/{KvRequests.Lww}/keys?w=all&sloppy=false", $$"""{"puts":[{{puts}}]}"""),
                token);
        }

        async Task<bool> TakesAsync(HttpMethod method, string path, string json)
        {
            using var request = new HttpRequestMessage(method, path) { Content = new StringContent(json, null, "application/json") };
            using var answer = await All[0].Http.SendAsync(request, token);
            // A bulk write answers 200 also if some of its puts have failed.
            return (int)answer.StatusCode < 500
                && !(await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync(token)).Contains("\"code\"");
        }
    }
}
