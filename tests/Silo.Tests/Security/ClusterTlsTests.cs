using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Client;
using OrleansKv.Commands.Up;
using OrleansKv.Security;
using OrleansKv.Silo.Data;
using OrleansKv.Silo.Export;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Security;

/// <summary>Nodes as processes, with TLS between them.</summary>
public sealed class ClusterTlsTests : IDisposable
{
    private static readonly Dictionary<string, string> Environment = new() { ["DOTNET_TieredPGO"] = "0", ["DOTNET_gcServer"] = "0" };

    private readonly TestCertificates _certificates = new();
    private readonly DataDirectory _data = new();

    public void Dispose()
    {
        _certificates.Dispose();
        _data.Dispose();
    }

    [Fact]
    [Trait("Part", "long")]
    public async Task Only_nodes_and_clients_with_a_certificate_of_the_authority_come_in_and_who_refuses_says_why()
    {
        _certificates.Run("--nodes", "node-2,front-door");
        using var others = new TestCertificates();
        // The third port of each is for HTTP.
        var ports = Enumerable.Range(0, 5).Select(static _ => TestPorts.Free(3)).Select(static at => new NodePorts(at, at + 1)).ToArray();
        await using var first = Serve("node-1", ports[0], _certificates.ClusterSettings("node-1"));
        await using var second = Serve("node-2", ports[1], _certificates.ClusterSettings("node-2"));
        // A node with an empty store cannot tell alone whether there are access keys.
        await ReadyAsync(first, ports[0], 2);
        await ReadyAsync(second, ports[1], 2);

        // A client over Orleans, and a front door.
        var orleans = new KvOrleansOptions
        {
            Gateways = new Dictionary<string, string> { ["node-1"] = $"127.0.0.1:{ports[0].Gateway}" },
            Tls = new KvTlsOptions
            {
                Certificate = _certificates.Of("front-door", "tls.crt"),
                Key = _certificates.Of("front-door", "tls.key"),
                Authority = _certificates.Authority
            },
        };
        await using (var client = new KvClient(new KvClientOptions { Orleans = orleans }))
        {
            // The first write of two new processes may take longer than a replica may.
            await Eventually.TrueAsync(
                async () => await Record.ExceptionAsync(() => client.PutAsync("b", "k", "v"u8.ToArray())) is null, "a write is taken");
            Assert.True((await client.GetAsync("b", "k")).IsFound);
        }

        await using (
            var door = KvProcess.FrontDoor(
            Environment,
            [$"--Kv:Gateways:0=127.0.0.1:{ports[1].Gateway}", $"--urls=http://127.0.0.1:{ports[4].Gateway + 1}",
            .. _certificates.ClusterSettings("front-door")]))
            await ReadyAsync(door, ports[4], 2);

        await using (Serve("node-3", ports[2], [])) await SaysAsync(first, "127.0.0.1 was refused: it does not use TLS");

        await using (var stranger = Serve("node-3", ports[3], others.ClusterSettings("node-1")))
            await SaysAsync(stranger, "was not signed by an authority in the file of Kv:Tls:Authority");

        foreach (var port in new[] { ports[0].Silo, ports[0].Gateway })
        {
            await using var good = await ConnectAsync(port, "node-2");
            var isGoodEnded = IsEndedAsync(good);
            await using var bad = await ConnectAsync(port, null);
            Assert.True(await IsEndedAsync(bad).WaitAsync(Eventually.Patience));
            Assert.False(isGoodEnded.IsCompleted && await isGoodEnded);
        }
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task The_status_names_an_expired_certificate_also_of_a_node_that_is_gone()
    {
        _certificates.Run("--nodes", "node-2");
        _certificates.WriteExpired("old");
        var ports = Enumerable.Range(0, 2).Select(static _ => TestPorts.Free(4)).Select(static at => new NodePorts(at, at + 1)).ToArray();
        var (url, expired) = ($"http://127.0.0.1:{ports[0].Gateway + 1}", $"https://localhost:{ports[1].Gateway + 2}");
        string[] https = [$"--urls=http://127.0.0.1:{ports[1].Gateway + 1};{expired}", .. _certificates.DoorSettings("old")];
        await using var first = Serve("node-1", ports[0], _certificates.ClusterSettings("node-1"));
        await using (var second = Serve("node-2", ports[1], [.. _certificates.ClusterSettings("node-2"), .. https]))
        {
            await ReadyAsync(first, ports[0], 2);
            await ShowsAsync("trouble: node-2: its https certificate has expired");
            var waited = await StatusAsync(url, "--wait-healthy", "--timeout", "1");
            Assert.Equal(6, waited.Code);
            var own = await StatusAsync(expired, "--json", "--ca", _certificates.Authority);
            Assert.Equal((6, true), (own.Code, own.Error.Contains("old: its https certificate has expired")));
            Assert.Contains("certificate-expired", own.Text);

            // A node does not start with an expired one, but takes a new one whenever it is still valid.
            await Eventually.TrueAsync(
                () =>
                {
                    _certificates.WriteShortLived("node-2", TimeSpan.FromSeconds(5));
                    return Task.FromResult(second.Said.Contains("certificate for cluster was renewed", StringComparison.Ordinal));
                },
                () => second.Said);
            await ShowsAsync("trouble: node-2: its cluster certificate has expired");
        }

        await ShowsAsync("2 down", "trouble: node-2: its cluster certificate has expired");
        Assert.Matches(@"""troubled"": ?1", (await StatusAsync(url, "--json")).Text);

        Task ShowsAsync(params string[] words)
        {
            CommandRun.Result? status = null;
            return Eventually.TrueAsync(
                async () => words.All((status = await StatusAsync(url)).Text.Contains), () => $"{status?.Text}{status?.Error}");
        }

        static Task<CommandRun.Result> StatusAsync(string door, params string[] options) =>
            CommandRun.RunAsync(door, [], isTerminal: false, ["status", .. options]);
    }

    [Fact]
    public void A_certificate_that_others_would_refuse_ends_the_start()
    {
        _certificates.Run("--nodes", "node-2,node-3/*.kv.cluster");
        _certificates.WriteExpired("node-2");
        using var others = new TestCertificates();
        var good = new KvTlsOptions
        {
            Certificate = _certificates.Of("node-1", "tls.crt"),
            Key = _certificates.Of("node-1", "tls.key"),
            Authority = _certificates.Authority
        };

        Assert.NotNull(ClusterTls.Read(good with { Name = "node-1" }));
        Refused("Kv:Tls:Authority must name", good with { Authority = "" });
        Refused("Kv:Tls:Authority names", good with { Authority = _certificates.Of("node-1", "tls.crt") });
        Refused("Kv:Tls:Certificate must name", good with { Certificate = "" });
        Refused("was not signed by an authority", good with { Authority = others.Authority });
        Refused("is valid from",
            good with { Certificate = _certificates.Of("node-2", "tls.crt"), Key = _certificates.Of("node-2", "tls.key") });
        Refused("does not have the name kv.cluster", good with { Name = "kv.cluster" });
        var wildcard = good with { Certificate = _certificates.Of("node-3", "tls.crt"), Key = _certificates.Of("node-3", "tls.key") };
        Refused("does not have the name a.kv.cluster", wildcard with { Name = "a.kv.cluster" });
        Assert.DoesNotContain("s3cret", (good with { Password = "s3cret" }).ToString(), StringComparison.Ordinal);

        static void Refused(string reason, KvTlsOptions options) =>
            Assert.Contains(reason, Assert.Throws<ArgumentException>(() => ClusterTls.Read(options)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_setting_that_is_empty_counts_as_not_set()
    {
        var all = _certificates.PathOf("all.pem");
        var (own, key) = (_certificates.Of("node-1", "tls.crt"), _certificates.Of("node-1", "tls.key"));
        File.WriteAllText(all, File.ReadAllText(own) + File.ReadAllText(key));
        Assert.NotNull(ClusterTls.Read(new KvTlsOptions { Certificate = all, Key = "", Authority = _certificates.Authority, Name = "" }));
    }

    [Fact]
    public void A_new_authority_goes_beside_the_old_one_until_all_have_changed()
    {
        var before =
            new KvTlsOptions
            {
                Certificate = _certificates.PathOf("old.crt"),
                Key = _certificates.PathOf("old.key"),
                Authority = _certificates.Authority
            };
        File.Copy(_certificates.Of("node-1", "tls.crt"), before.Certificate);
        File.Copy(_certificates.Of("node-1", "tls.key"), before.Key!);
        var (time, old) = (new ManualTime(), ClusterTls.Read(before));
        time.Jump(DateTimeOffset.UtcNow - time.GetUtcNow());
        using var renewed = new RenewedCertificate("cluster", () => ClusterTls.Read(before), NullLogger.Instance, time);

        _certificates.Run("--nodes", "node-1", "--new-authority");
        time.Advance(RenewedCertificate.Interval);

        // The old certificate is good still, and new ones are taken too.
        Assert.Equal(old.Certificate.Thumbprint, renewed.Current.Certificate.Thumbprint);
        Assert.Equal(2, renewed.Current.Authorities.Count);
        Assert.NotNull(
            ClusterTls.Read(
            before with { Certificate = _certificates.Of("node-1", "tls.crt"), Key = _certificates.Of("node-1", "tls.key") }));
    }

    /// <summary>Connects with a node's certificate, or with none.</summary>
    private async Task<SslStream> ConnectAsync(int port, string? node)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, port);
        var connection = new SslStream(new NetworkStream(socket, ownsSocket: true));
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = "localhost",
            CertificateChainPolicy = AuthorityFile.Trust(AuthorityFile.Read(_certificates.Authority, "test")),
        };
        if (node is not null)
        {
            var own = X509Certificate2.CreateFromPemFile(_certificates.Of(node, "tls.crt"), _certificates.Of(node, "tls.key"));
            options.ClientCertificates = [own];
        }

        await connection.AuthenticateAsClientAsync(options);
        return connection;
    }

    /// <summary>Waits until the other side says something, or ends the connection: true then.</summary>
    private static async Task<bool> IsEndedAsync(SslStream connection)
    {
        try
        {
            return await connection.ReadAsync(new byte[1]) == 0;
        }
        catch (IOException)
        {
            return true;
        }
    }

    private KvProcess Serve(string name, NodePorts ports, string[] more) => KvProcess.Serve(Environment,
    [
        "--Kv:Members=node-1,node-2,node-3", $"--Kv:Node:Name={name}", "--Kv:Store:Kind=Memory",
            $"--urls=http://127.0.0.1:{ports.Gateway + 1}",
        $"--Kv:Node:SiloPort={ports.Silo}", $"--Kv:Node:GatewayPort={ports.Gateway}", $"--Kv:Clustering:Directory={_data.Info.FullName}",
            .. more,
    ]);

    /// <summary>Waits until a process answers and sees so many nodes.</summary>
    private static async Task ReadyAsync(KvProcess process, NodePorts ports, int nodes)
    {
        using var http =
            new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{ports.Gateway + 1}"), Timeout = TimeSpan.FromSeconds(5) };
        await Eventually.TrueAsync(
            async () =>
            {
                try
                {
                    using var answer = await http.GetAsync("/v1/cluster");
                    if (answer.StatusCode != HttpStatusCode.OK) return false;
                    using var cluster = JsonDocument.Parse(await answer.Content.ReadAsStringAsync());
                    return cluster.RootElement.GetProperty("summary").GetProperty("up").GetInt32() == nodes;
                }
                catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
                {
                    return false;
                }
            },
            () => $"{nodes} nodes are up:\n{process.Said}");
    }

    private static Task SaysAsync(KvProcess process, string words) =>
        Eventually.TrueAsync(
            () => Task.FromResult(process.Said.Contains(words, StringComparison.Ordinal)), () =>
            $"a process says '{words}':\n{process.Said}");
}
