using System.Globalization;
using System.Text;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>This store. Writes go to new keys: one of a key that is there would have to bring the context of a read, or become a sibling.</summary>
internal sealed class KvPeer : IPeer
{
    private readonly KvNodes _nodes;
    private int _rounds;

    public KvPeer(KvNodes nodes) => _nodes = nodes;

    public string Name => "OrleansKv ×3";

    public IReadOnlyList<ServerProcess> Servers => _nodes.Servers;

    public static async Task<KvPeer> StartAsync(DirectoryInfo data, CancellationToken cancellationToken)
    {
        var nodes = await KvNodes.StartAsync(data, cancellationToken);
        await nodes.PutAsync("bench", PeerValues.ValueBytes, connections: 1, Timeout.InfiniteTimeSpan, PeerValues.Keys);
        return new KvPeer(nodes);
    }

    public Task<LoadReport> PutAsync(int connections, TimeSpan time)
    {
        var head = string.Create(CultureInfo.InvariantCulture, $"'PUT /v1/buckets/new/keys/{_rounds++}-' .. door .. '-' .. n .. ");
        var tail = $" HTTP/1.1\r\nHost: localhost\r\nContent-Type: text/plain\r\nContent-Length: {PeerValues.ValueBytes}\r\n\r\n";
        return _nodes.RunAsync($"{head}{Quote(tail + Encoding.ASCII.GetString(PeerValues.Value))}", connections, time);
    }

    public Task<LoadReport> GetAsync(int connections, TimeSpan time) => _nodes.RunAsync(
        $"'GET /v1/buckets/bench/keys/' .. math.random(0, {PeerValues.Keys - 1}) .. {Quote(" HTTP/1.1\r\nHost: localhost\r\n\r\n")}", connections, time);

    /// <summary>Ends the nodes in order.</summary>
    public Task StopAsync() => _nodes.StopAsync();

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    /// <summary>A text as Lua has it.</summary>
    private static string Quote(string text) =>
        $"'{text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("'", "\\'", StringComparison.Ordinal).Replace("\r\n", "\\r\\n", StringComparison.Ordinal)}'";
}
