using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Networking.Shared;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Serve.Sockets;

public sealed class DirectSocketsTests : IAsyncLifetime
{
    /// <summary>More than the system's buffers take: such a write waits until the other end reads.</summary>
    private const int TooManyBytes = 64 * 1024 * 1024;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly DirectSockets _sockets = new(Options.Create(new SocketConnectionOptions()));
    private IConnectionListener _listener = null!;
    private ConnectionContext _caller = null!;
    private ConnectionContext _called = null!;

    public async Task InitializeAsync()
    {
        _listener = await _sockets.BindAsync(new IPEndPoint(IPAddress.Loopback, 0));
        _caller = await _sockets.ConnectAsync(_listener.EndPoint);
        _called = (await _listener.AcceptAsync())!;
    }

    public async Task DisposeAsync()
    {
        await _caller.DisposeAsync();
        await _called.DisposeAsync();
        await _listener.DisposeAsync();
    }

    [Fact]
    public async Task A_node_uses_them_to_call_silos_to_accept_silos_and_to_accept_clients()
    {
        using var data = new DataDirectory();
        var builder = WebApplication.CreateBuilder(
            ["--Kv:Members=node-1", "--Kv:Node:Name=node-1", $"--Kv:Clustering:Directory={data.Info.FullName}", "--Kv:Store:Kind=memory"]);
        ServeSilo.Add(builder, ServeConfiguration.Read(builder.Configuration), null, null, static (_, _) => { });
        var factories = builder.Services
            .Where(static service => service.IsKeyedService && service.ServiceType.Namespace == typeof(IConnectionFactory).Namespace)
            .Select(static service => (service.ServiceType, service.ServiceKey)).Distinct().ToList();
        await using var app = builder.Build();

        Assert.Equal(3, factories.Count);
        foreach (var (type, key) in factories) Assert.IsType<DirectSockets>(app.Services.GetRequiredKeyedService(type, key));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(65_536)]
    [InlineData(65_537)]
    [InlineData(20_000_000)]
    public async Task Both_ends_can_write_at_once_and_each_reads_what_the_other_wrote(int length)
    {
        var (there, back) = (new byte[length], new byte[length]);
        new Random(1).NextBytes(there);
        new Random(2).NextBytes(back);
        var writes = Task.WhenAll(WriteAsync(_caller, there), WriteAsync(_called, back));

        Assert.True((await ReadAsync(_called, length)).SequenceEqual(there));
        Assert.True((await ReadAsync(_caller, length)).SequenceEqual(back));
        await writes;
        Assert.Equal(_caller.LocalEndPoint, _called.RemoteEndPoint);
    }

    [Fact]
    public async Task A_cancelled_read_ends_and_loses_nothing()
    {
        var read = _called.Transport.Input.ReadAsync().AsTask();
        _called.Transport.Input.CancelPendingRead();
        Assert.True((await read.WaitAsync(Patience)).IsCanceled);

        await WriteAsync(_caller, [7]);
        Assert.Equal([7], await ReadAsync(_called, 1));
    }

    [Theory]
    [InlineData("abort")]
    [InlineData("dispose")]
    [InlineData("cancel the flush")]
    [InlineData("complete the output")]
    public async Task A_connection_closes_even_while_a_write_waits_for_an_end_that_does_not_read(string how)
    {
        var (read, write) = (_caller.Transport.Input.ReadAsync().AsTask(), WriteAsync(_caller, new byte[TooManyBytes]));
        var closed = Task.Delay(Patience, _caller.ConnectionClosed);
        Assert.False(write.IsCompleted);

        if (how == "abort") _caller.Abort();
        else if (how == "dispose") await _caller.DisposeAsync();
        else if (how == "cancel the flush") _caller.Transport.Output.CancelPendingFlush();
        else await _caller.Transport.Output.CompleteAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => closed);
        Assert.True(await Record.ExceptionAsync(() => write) is IOException or ObjectDisposedException);
        Assert.True(await EndsAsync(read));
    }

    [Fact]
    public async Task A_read_ends_when_the_other_end_closes()
    {
        var read = _called.Transport.Input.ReadAsync().AsTask();
        await _caller.DisposeAsync();
        Assert.True(await EndsAsync(read));
    }

    [Fact]
    public async Task A_closed_connection_can_be_closed_again_as_Orleans_does_it_and_takes_no_more_bytes()
    {
        await _caller.Transport.Input.CompleteAsync();
        await _caller.Transport.Output.CompleteAsync();
        _caller.Transport.Input.CancelPendingRead();
        _caller.Transport.Output.CancelPendingFlush();
        _caller.Abort();
        await _caller.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => WriteAsync(_caller, [1]));
    }

    [Fact]
    public async Task A_caller_who_has_gone_does_not_end_the_listener()
    {
        using (var gone = new Socket(SocketType.Stream, ProtocolType.Tcp) { LingerState = new LingerOption(enable: true, seconds: 0) })
            await gone.ConnectAsync(_listener.EndPoint);
        await using var next = await _sockets.ConnectAsync(_listener.EndPoint);

        // Systems differ in whether they still hand out the first one.
        for (EndPoint? caller = null; !next.LocalEndPoint!.Equals(caller);)
        {
            await using var accepted = await _listener.AcceptAsync().AsTask().WaitAsync(Patience);
            caller = Assert.IsType<DirectConnection>(accepted).RemoteEndPoint;
        }
    }

    [Fact]
    public async Task Connections_work_where_the_system_refuses_to_keep_them_alive()
    {
        var sockets = new DirectSockets(Options.Create(new SocketConnectionOptions { KeepAliveRetryCount = -1 }));
        await using var listener = await sockets.BindAsync(new IPEndPoint(IPAddress.Loopback, 0));
        await using var caller = await sockets.ConnectAsync(listener.EndPoint);
        await using var called = await listener.AcceptAsync().AsTask().WaitAsync(Patience);
        await WriteAsync(caller, [7]);
        Assert.Equal([7], await ReadAsync(called!, 1));
    }

    [Fact]
    public async Task A_listener_that_is_closed_stops_accepting_and_callers_are_refused()
    {
        var accepting = _listener.AcceptAsync().AsTask();
        await _listener.UnbindAsync();
        Assert.Null(await accepting.WaitAsync(Patience));
        await Assert.ThrowsAsync<SocketException>(async () => await _sockets.ConnectAsync(_listener.EndPoint));
    }

    [Fact]
    public async Task A_port_that_another_program_has_is_reported_as_in_use()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        await Assert.ThrowsAsync<AddressInUseException>(async () => await _sockets.BindAsync(other.LocalEndpoint));
    }

    private static Task WriteAsync(ConnectionContext connection, byte[] bytes) =>
        connection.Transport.Output.WriteAsync(bytes).AsTask().WaitAsync(Patience);

    private static async Task<byte[]> ReadAsync(ConnectionContext connection, int length)
    {
        var read = await connection.Transport.Input.ReadAtLeastAsync(length).AsTask().WaitAsync(Patience);
        var bytes = read.Buffer.ToArray();
        connection.Transport.Input.AdvanceTo(read.Buffer.End);
        return bytes;
    }

    /// <summary>True if a read finds the end of the stream, or that the connection broke.</summary>
    private static async Task<bool> EndsAsync(Task<ReadResult> read)
    {
        try
        {
            return (await read.WaitAsync(Patience)).IsCompleted;
        }
        catch (IOException)
        {
            return true;
        }
    }
}
