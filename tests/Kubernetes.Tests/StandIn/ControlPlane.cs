using System.Diagnostics;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv.Kubernetes.StandIn;

/// <summary>The real programs of Kubernetes, in a network that leads nowhere else.</summary>
internal sealed class ControlPlane : IDisposable
{
    /// <summary>The address of the service <c>kubernetes</c>: the first of the services' range.</summary>
    private const string ServiceAddress = "10.0.255.1";

    private readonly Router _router = new();
    private readonly Dictionary<string, Supervised> _programs = [];
    private readonly Machine _machine;
    private readonly Process _remover;

    /// <summary>Starts etcd and the API server.</summary>
    public ControlPlane()
    {
        _remover = Shell.Start("""trap '' INT TERM; read -r _ || rm -rf "$1" """, Folder);
        _machine = AddMachine();
        WriteCredentials();
        Api = new KubeApi(PathOf("kubeconfig"), _machine.Namespace);
        Start(_machine.Namespace, "etcd", $"--data-dir={PathOf("etcd")}", "--unsafe-no-fsync");
        Start(
            _machine.Namespace, "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--authorization-mode=RBAC",
            $"--advertise-address={_machine.Address}", "--service-cluster-ip-range=10.0.255.0/24",
            $"--tls-cert-file={PathOf("crt")}", $"--tls-private-key-file={PathOf("key")}", $"--client-ca-file={PathOf("crt")}",
            $"--service-account-key-file={PathOf("key")}", $"--service-account-signing-key-file={PathOf("key")}",
            "--service-account-issuer=https://kubernetes.default.svc");
    }

    /// <summary>For all files of the cluster. It is removed in the end.</summary>
    public string Folder { get; } = Directory.CreateTempSubdirectory("kv-kubernetes-").FullName;

    public KubeApi Api { get; }

    public Machine AddMachine()
    {
        lock (_router) return _router.AddMachine();
    }

    public Task AwaitReadyAsync() => Eventually.TrueAsync(
        async () =>
        {
            ThrowIfEnded();
            return (await Api.Kubectl("get", "--raw=/readyz").RunAsync()).Code == 0;
        },
        "the API server is ready");

    /// <summary>Starts the controllers and the scheduler, and on the router the proxy for the services' addresses.</summary>
    public void StartControllers(string worker)
    {
        var config = $"--kubeconfig={PathOf("kubeconfig")}";
        string[] alone = [config, "--leader-elect=false", "--secure-port=0"];
        Start(_machine.Namespace, "kube-controller-manager", [.. alone, $"--root-ca-file={PathOf("crt")}"]);
        Start(_machine.Namespace, "kube-scheduler", alone);
        // The limit of connections is one for the whole machine, so the proxy must leave it alone.
        Start(
            _router.Namespace, "kube-proxy", config, "--proxy-mode=nftables", $"--hostname-override={worker}",
            "--conntrack-max-per-core=0", "--oom-score-adj=0");
    }

    public void ThrowIfEnded()
    {
        foreach (var (name, _) in _programs.Where(static program => program.Value.Exit.IsCompleted))
            throw new IOException($"{name} has ended:\n{string.Join('\n', File.ReadLines(PathOf($"{name}.log")).TakeLast(20))}");
    }

    public void Dispose()
    {
        foreach (var program in _programs.Values) program.Dispose();
        Api.Dispose();
        _router.Dispose();
        Shell.End(_remover);
    }

    private string PathOf(string name) => Path.Combine(Folder, name);

    private void Start(NetworkNamespace where, string name, params string[] arguments) => _programs[name] = new Supervised(
        PathOf($"{name}.log"),
        ["nsenter", $"--net={where.Path}", "env", "NO_PROXY=*", Path.Combine(KubeApi.Programs, name), .. arguments]);

    /// <summary>One certificate is the authority, the server's and the administrator's. Pods have only their tokens.</summary>
    private void WriteCredentials()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=admin, O=system:masters", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Parse(_machine.Address));
        names.AddIpAddress(IPAddress.Parse(ServiceAddress));
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        File.WriteAllText(PathOf("crt"), certificate.ExportCertificatePem());
        File.WriteAllText(PathOf("key"), key.ExportECPrivateKeyPem());
        File.WriteAllText(PathOf("kubeconfig"), $$$"""
            {
              "apiVersion": "v1", "kind": "Config", "current-context": "test",
              "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
              "clusters": [{"name": "test", "cluster":
                {"server": "https://{{{_machine.Address}}}:6443", "certificate-authority-data": "{{{Encoded("crt")}}}"}}],
              "users": [{"name": "admin", "user":
                {"client-certificate-data": "{{{Encoded("crt")}}}", "client-key-data": "{{{Encoded("key")}}}"}}]
            }
            """);

        string Encoded(string name) => Convert.ToBase64String(File.ReadAllBytes(PathOf(name)));
    }
}
