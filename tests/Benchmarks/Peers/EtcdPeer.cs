namespace OrleansKv.Benchmarks.Peers;

/// <summary>Three etcd servers. Reads are linearizable, as they are by default.</summary>
internal sealed class EtcdPeer(DirectoryInfo data) : Peer("etcd")
{
    public override Wire NewWire() => new EtcdWire();

    protected override ServerProcess Start(int node)
    {
        var (name, client, peer) = ($"etcd-{node + 1}", Url(node), Url(Nodes + node));
        var members = string.Join(',', Enumerable.Range(0, Nodes).Select(member => $"etcd-{member + 1}={Url(Nodes + member)}"));
        return ServerProcess.Start(Path.Combine(data.FullName, $"{name}.log"),
        [
            "etcd", "--name", name, "--data-dir", Path.Combine(data.FullName, name), "--initial-cluster", members,
            "--listen-client-urls", client, "--advertise-client-urls", client,
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
            // It keeps every revision, and would refuse writes at 2 GiB.
            "--quota-backend-bytes", $"{8L << 30}", "--logger", "zap", "--log-level", "error",
        ]);
    }

    protected override Task<bool> IsReadyAsync(int node, CancellationToken cancellationToken) =>
        AnswersAsync($"{Url(node)}/health", cancellationToken);
}
