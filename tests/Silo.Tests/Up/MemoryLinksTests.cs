using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using OrleansKv.Commands.Up;

namespace OrleansKv.Silo.Up;

public sealed class MemoryLinksTests
{
    private readonly MemoryLinks _links = new();

    [Fact]
    public async Task Each_end_reads_what_its_own_other_end_wrote_and_no_socket_carries_it()
    {
        var (first, second) = (Open(1, 9, isCaller: true), Open(2, 9, isCaller: true));
        await first.Link.Output.WriteAsync(new byte[] { 1 });
        await second.Link.Output.WriteAsync(new byte[] { 2 });
        var (ofSecond, ofFirst) = (Open(9, 2, isCaller: false), Open(9, 1, isCaller: false));
        await ofFirst.Link.Output.WriteAsync(new byte[] { 3 });
        Assert.Equal([1], Received(ofFirst.Link.Input));
        Assert.Equal([2], Received(ofSecond.Link.Input));
        Assert.Equal([3], Received(first.Link.Input));
        Assert.Empty(Received(second.Link.Input));
        Assert.Empty(Received(first.ToSocket.Reader));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_read_ends_when_the_socket_closes_or_breaks(bool breaks)
    {
        var end = Open(1, 9, isCaller: true);
        var read = end.Link.Input.ReadAsync().AsTask();
        Assert.False(read.IsCompleted);
        await end.FromSocket.Writer.CompleteAsync(breaks ? new ConnectionResetException("It was reset.") : null);
        Assert.True((await read.WaitAsync(Eventually.Patience)).IsCanceled);
    }

    [Fact]
    public async Task A_later_connection_between_the_same_ports_gets_nothing_of_an_earlier_one()
    {
        var earlier = Open(1, 9, isCaller: true);
        await earlier.Link.Output.WriteAsync(new byte[] { 1 });
        earlier.Silo.SetResult();
        await earlier.Running;
        Assert.Empty(Received(Open(9, 1, isCaller: false).Link.Input));
    }

    private static byte[] Received(PipeReader reader) => reader.TryRead(out var read) ? read.Buffer.ToArray() : [];

    private End Open(int ownPort, int otherPort, bool isCaller)
    {
        var (fromSocket, toSocket, silo) = (new Pipe(), new Pipe(), new TaskCompletionSource());
        var connection = new DefaultConnectionContext
        {
            Transport = new Socket(fromSocket.Reader, toSocket.Writer),
            LocalEndPoint = new IPEndPoint(IPAddress.Loopback, ownPort),
            RemoteEndPoint = new IPEndPoint(IPAddress.Loopback, otherPort),
        };
        var running = _links.RunAsync(connection, _ => silo.Task, isCaller);
        return new End(connection.Transport, fromSocket, toSocket, silo, running);
    }

    private sealed record End(IDuplexPipe Link, Pipe FromSocket, Pipe ToSocket, TaskCompletionSource Silo, Task Running);

    private sealed record Socket(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
