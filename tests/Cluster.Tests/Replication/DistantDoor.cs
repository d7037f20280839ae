using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;

namespace OrleansKv.Cluster.Replication;

/// <summary>A TCP relay on loopback that delays all bytes. A cut swallows them, and leaves its connections hanging for good.</summary>
internal sealed class DistantDoor : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly TimeSpan _oneWay;
    private long _bytes;

    public DistantDoor(Uri door, TimeSpan roundTrip)
    {
        _oneWay = roundTrip / 2;
        _listener.Start();
        _ = AcceptAsync(door.Port);
    }

    public string Url => $"http://{_listener.LocalEndpoint}";

    public bool IsCut { get; set; }

    public long Bytes => Interlocked.Read(ref _bytes);

    public void Dispose() => _listener.Dispose();

    private async Task AcceptAsync(int port)
    {
        while (true) _ = RelayAsync(await _listener.AcceptTcpClientAsync(), port);
    }

    /// <summary>Any failure closes both connections, which is how the two ends hear of it.</summary>
    private async Task RelayAsync(TcpClient accepted, int port)
    {
        using TcpClient near = accepted, far = new();
        near.NoDelay = far.NoDelay = true;
        await far.ConnectAsync(IPAddress.Loopback, port);
        await Task.WhenAny(PumpAsync(near.GetStream(), far.GetStream()), PumpAsync(far.GetStream(), near.GetStream()));
    }

    private async Task PumpAsync(Stream from, Stream to)
    {
        var (line, buffer, isDead) = (Channel.CreateUnbounded<(Task Due, byte[] Bytes)>(), new byte[1 << 16], false);
        var delivering = DeliverAsync();
        while (await from.ReadAsync(buffer) is > 0 and var length)
        {
            Interlocked.Add(ref _bytes, length);
            isDead |= IsCut;
            if (!isDead) line.Writer.TryWrite((Task.Delay(_oneWay), buffer[..length]));
        }

        line.Writer.Complete();
        await delivering;

        async Task DeliverAsync()
        {
            await foreach (var (due, bytes) in line.Reader.ReadAllAsync())
            {
                await due;
                await to.WriteAsync(bytes);
            }
        }
    }
}
