using System.Net;
using System.Net.Sockets;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>A Valkey or Redis primary with two replicas, each of which syncs its log with every write.</summary>
internal sealed class RedisPeer(DirectoryInfo data) : Peer(HasValkey ? "Valkey" : "Redis")
{
    public static string Program => HasValkey ? "valkey-server" : "redis-server";

    public override IPEndPoint[] Doors => base.Doors[..1];

    private static bool HasValkey => (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
        .Any(static directory => File.Exists(Path.Combine(directory, "valkey-server")));

    public override Wire NewWire() => new RedisWire();

    protected override ServerProcess Start(int node)
    {
        var directory = data.CreateSubdirectory($"redis-{node + 1}");
        string[] replica = node == 0 ? [] : ["--replicaof", "127.0.0.1", $"{Ports[0]}"];
        return ServerProcess.Start($"{directory.FullName}.log",
        [
            Program, "--port", $"{Ports[node]}", "--bind", "127.0.0.1", "--dir", directory.FullName,
            "--appendonly", "yes", "--appendfsync", "always", "--save", "", .. replica,
        ]);
    }

    protected override async Task<bool> IsReadyAsync(int node, CancellationToken cancellationToken)
    {
        using var client = new TcpClient();
        try
        {
            await client.ConnectAsync(Doors[0], cancellationToken);
            using var reader = new StreamReader(client.GetStream());
            await reader.BaseStream.WriteAsync("WAIT 2 100\r\n"u8.ToArray(), cancellationToken);
            return await reader.ReadLineAsync(cancellationToken) == ":2";
        }
        catch (Exception exception) when (exception is SocketException or IOException)
        {
            return false;
        }
    }
}
