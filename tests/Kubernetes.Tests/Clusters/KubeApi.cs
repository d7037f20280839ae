using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OrleansKv.Infra;

namespace OrleansKv.Kubernetes;

/// <summary>A cluster's API server, as its administrator reaches it: over HTTP, and with kubectl and helm.</summary>
internal sealed class KubeApi : IDisposable
{
    private readonly string _kubeconfig;
    private readonly NetworkNamespace? _from;
    private readonly HttpClient _http;
    private readonly Process? _holder;

    /// <param name="kubeconfig">A file in JSON, with one cluster and one user, and with the certificates in it.</param>
    /// <param name="from">Where the administrator is, if not in this machine's own network.</param>
    public KubeApi(string kubeconfig, NetworkNamespace? from)
    {
        (_kubeconfig, _from) = (kubeconfig, from);
        var config = JsonNode.Parse(File.ReadAllText(kubeconfig));
        var (cluster, user) = (config.List("clusters").Single()["cluster"], config.List("users").Single()["user"]);
        var tls = Trusting(Decode(cluster.Text("certificate-authority-data")!));
        tls.ClientCertificates =
            [X509Certificate2.CreateFromPem(Decode(user.Text("client-certificate-data")!), Decode(user.Text("client-key-data")!))];
        var handler = new SocketsHttpHandler { SslOptions = tls, UseProxy = false };
        var server = new Uri(cluster.Text("server")!);
        if (from is not null) handler.ConnectCallback = (_, token) => from.ConnectAsync(IPEndPoint.Parse(server.Authority), token);
        _http = new HttpClient(handler) { BaseAddress = server };
        if (from is null) return;
        // A helm that still waits after a failure would outlive the test. In this namespace of processes it ends with the holder.
        _holder = Shell.Start("exec unshare --pid --fork sh -c 'echo made; read -r _'");
        if (_holder.StandardOutput.ReadLine() is null) throw new IOException(_holder.StandardError.ReadToEnd());
    }

    /// <summary>Where <c>./kv test</c> installs the programs of Kubernetes.</summary>
    public static string Programs => RepositoryFiles.PathOf("artifacts/kubernetes/bin") is var folder && Directory.Exists(folder)
        ? folder
        : throw new DirectoryNotFoundException("The programs of Kubernetes are missing. './kv test rest' installs them.");

    public static string Decode(string base64) => Encoding.UTF8.GetString(Convert.FromBase64String(base64));

    public static SslClientAuthenticationOptions Trusting(string authority) => new()
    {
        CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { X509Certificate2.CreateFromPem(authority) },
            RevocationMode = X509RevocationMode.NoCheck,
        },
    };

    public ChildProgram Kubectl(params string[] arguments) => Program("kubectl", arguments);

    public ChildProgram Helm(params string[] arguments) => Program("helm", arguments);

    /// <summary>Null if there is no such object.</summary>
    public Task<JsonNode?> GetAsync(string path) => SendAsync(HttpMethod.Get, path, null, HttpStatusCode.NotFound);

    public async Task<JsonNode[]> ListAsync(string path) => (await SendAsync(HttpMethod.Get, path, null)).List("items");

    public async Task<JsonNode> CreateAsync(string path, object body) => (await SendAsync(HttpMethod.Post, path, body))!;

    /// <summary>Returns the answer, or null if its status is one of the <paramref name="expected"/> refusals.</summary>
    public async Task<JsonNode?> SendAsync(HttpMethod method, string path, object? body, params HttpStatusCode[] expected)
    {
        var type = method == HttpMethod.Patch ? "application/strategic-merge-patch+json" : "application/json";
        using var request = new HttpRequestMessage(method, path);
        if (body is not null) request.Content = new StringContent(JsonSerializer.Serialize(body), Encoding.UTF8, type);
        using var answer = await _http.SendAsync(request);
        var text = await answer.Content.ReadAsStringAsync();
        if (expected.Contains(answer.StatusCode)) return null;
        return answer.IsSuccessStatusCode ? JsonNode.Parse(text) : throw new InvalidOperationException($"{method} {path}: {text}");
    }

    /// <summary>Makes a namespace that refuses pods below the level <c>restricted</c>, and warns of templates for such pods.</summary>
    public Task CreateNamespaceAsync(string name) => CreateAsync("/api/v1/namespaces", new
    {
        metadata = new
        {
            name,
            labels = ((string[])["enforce", "warn"]).ToDictionary(static mode => $"pod-security.kubernetes.io/{mode}", _ => "restricted"),
        },
    });

    public void Dispose()
    {
        _http.Dispose();
        if (_holder is not null) Shell.End(_holder);
    }

    private ChildProgram Program(string name, string[] arguments)
    {
        string[] enter = _from is null ? [] : ["nsenter", $"--net={_from.Path}", $"--pid=/proc/{_holder!.Id}/ns/pid_for_children"];
        return new ChildProgram([.. enter, Path.Combine(Programs, name), .. arguments])
        {
            Directory = RepositoryFiles.Root,
            // Both keep caches in the home directory.
            Environment = { ["KUBECONFIG"] = _kubeconfig, ["HOME"] = Path.GetDirectoryName(_kubeconfig), ["NO_PROXY"] = "*" },
        };
    }
}
