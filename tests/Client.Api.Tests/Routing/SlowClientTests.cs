using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Admission.Load;
using OrleansKv.Admission.Memory;
using OrleansKv.Admission.Queue;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Client.Api.Hosting.Connections;
using OrleansKv.Traffic;

namespace OrleansKv.Client.Api.Routing;

/// <summary>Clients that stop sending or reading. The door's clock stands still, so a busy machine makes nobody seem slow.</summary>
public sealed class SlowClientTests : IAsyncLifetime
{
    private const int Value = 256 * 1024, Share = 4 * Value, Places = 16;
    private const string Key = "/v1/buckets/b/keys/k";

    private readonly ManualTime _time = new();
    private readonly List<IAsyncDisposable> _open = [];
    private readonly AdmissionControl _control;
    private ApiHost _host = null!;

    public SlowClientTests() => _control = new(new("n", 4, Share, TimeSpan.FromSeconds(5)), _time, new(_time, static _ => { }));

    private FrontDoorAdmission Door => _host.Services.GetRequiredService<FrontDoorAdmission>();

    private OverloadReport? Overload => _host.Services.GetRequiredService<RecentOverload>().Report();

    public Task InitializeAsync() => StartAsync(HttpProtocols.Http1);

    public async Task DisposeAsync()
    {
        foreach (var each in Enumerable.Reverse(_open)) await each.DisposeAsync();
    }

    [Theory]
    [InlineData("PUT", Key, "text/plain", Value)]
    [InlineData("POST", Key, "application/json", Value)]
    [InlineData("POST", "/v1/buckets/b/keys", "application/json", 1_000_000)]
    [InlineData("POST", "/v1/transactions", "application/json", 26_000_000)]
    [InlineData("POST", "/v1/redis/keys", "application/json", 80_000_000)]
    [InlineData("POST", "/v1/cluster/restore", "application/octet-stream", 100_000_000)]
    [InlineData("POST", "/v1/replication/batches?bucket=b", "application/octet-stream", 100_000_000)]
    [InlineData("POST", "/v1/cluster/backup/changed", "application/json", 20_000_000)]
    [InlineData("PUT", "/v1/buckets/b", "application/json", 16_000)]
    public async Task A_declared_length_holds_nothing(string method, string target, string type, int length)
    {
        for (var i = 0; i < 8; i++) await HangAsync($"{method} {target}", $"Content-Type: {type}\r\nContent-Length: {length}\r\n\r\n{{");
        await UntilAsync(() => Door.Uploads is { Count: 8, Bytes: 8 });

        await OthersAreServedAsync();
        Assert.Null(Overload);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Uploads_that_lack_only_their_end_make_way_and_are_told_so(bool isChunked)
    {
        var head = isChunked ? $"Transfer-Encoding: chunked\r\n\r\n{Value:x}\r\n" : $"Content-Length: {Value}\r\n\r\n";
        var hanging = new List<RawConnection>();
        while (hanging.Count < 4)
        {
            hanging.Add(await HangAsync($"PUT {Key}", head + new string('x', Value - 1)));
            await UntilAsync(() => Door.Uploads.Bytes == hanging.Count * (Value - 1));
            _time.Advance(BufferShare.LongLag * 2);
        }

        await HangAsync($"PUT {Key}", head + new string('x', Value - 1));

        var ended = await hanging[0].ReadAsync();
        Assert.Equal((408, "request-timeout", "not-done"), (ended.Status, ended.Code, ended.Json.GetProperty("outcome").GetString()));
        Assert.Empty(_host.Cluster.Requests);
        await OthersAreServedAsync();
        Assert.Contains("\"frontDoorOverload\":{\"refusedRequests\":0,\"endedUploads\":", await _host.Client.GetStringAsync("/v1/cluster"));
        Assert.Single(_host.Log.Entries, static entry => entry.Level >= LogLevel.Warning);
    }

    [Fact]
    public async Task Tiny_uploads_take_neither_the_places_nor_the_turns_of_others()
    {
        for (var i = 1; i <= 20 * Places; i++)
        {
            await HangAsync($"PUT {Key}", "Content-Length: 2\r\n\r\nx");
            await UntilAsync(() => Door.Uploads.Count + (Overload?.EndedUploads ?? 0) == i);
        }

        Assert.Equal((Places, 0), (Door.Uploads.Count, _control.Report().Running));
        await OthersAreServedAsync();
    }

    [Fact]
    public async Task Streams_of_HTTP2_that_hang_leave_their_connection_to_the_others()
    {
        await StartAsync(HttpProtocols.Http2);
        _host.Client.DefaultRequestVersion = HttpVersion.Version20;
        _host.Client.DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact;
        using var over = new CancellationTokenSource();
        var hanging = new List<Task<HttpResponseMessage>>();
        while (hanging.Count < 5)
        {
            await UntilAsync(() => Door.Uploads.Bytes == hanging.Count * (Value - 1));
            _time.Advance(BufferShare.LongLag * 2);
            hanging.Add(_host.Client.PutAsync(Key, new HangingContent(), over.Token));
        }

        Assert.Equal(HttpStatusCode.RequestTimeout, (await hanging[0].WaitAsync(Eventually.Patience)).StatusCode);
        await OthersAreServedAsync();
        await over.CancelAsync();
        await UntilAsync(() => Door.Uploads is { Count: 0, Bytes: 0 });
    }

    [Fact]
    public async Task Clients_that_never_read_make_way()
    {
        (await _host.Client.PutAsync(Key + "large", new ByteArrayContent(new byte[Value]))).EnsureSuccessStatusCode();
        for (var i = 1; i <= 2 * Places; i++)
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 4096 };
            await socket.ConnectAsync(IPAddress.Loopback, _host.Port);
            _open.Add(new NetworkStream(socket, ownsSocket: true));
            await socket.SendAsync(Encoding.ASCII.GetBytes($"GET {Key}large HTTP/1.1\r\nHost: x\r\n\r\n"));
            var status = new byte[12];
            await ((NetworkStream)_open[^1]).ReadExactlyAsync(status);
            Assert.Equal("HTTP/1.1 200", Encoding.ASCII.GetString(status));
            _time.Advance(BufferShare.LongLag * 2);
        }

        Assert.InRange(Door.Downloads.Bytes, Share, Share + Value);
        await OthersAreServedAsync();
        Assert.True(Overload is { RefusedRequests: 0, EndedDownloads: > Places });
    }

    [Fact]
    public async Task Unfinished_headers_hold_a_bounded_share_until_they_are_complete_or_their_connection_closes()
    {
        _open.Add(_host = await ApiHost.StartAsync(
            new() { MaxValueBytes = Value, MaxValueBytesInFlight = Share }, time: _time, configure: BudgetedListeners.AddTo));
        var headers = string.Concat(Enumerable.Range(0, 60).Select(static i => $"X-{i}: {new string('x', 1000)}\r\n"));
        var (charge, hanging) = (2L * headers.Length, new List<RawConnection>());
        while (Overload is null)
        {
            var before = Door.Heads.Bytes;
            hanging.Add(await HangAsync("GET /health/live", headers));
            await UntilAsync(() => Door.Heads.Bytes > before + charge || Overload is not null);
            _time.Advance(BufferShare.LongLag * 2);
        }

        Assert.InRange(hanging.Count, Share / charge, (Share / charge) + 2);
        await OthersAreServedAsync();
        await hanging[^1].WriteAsync("\r\n");
        Assert.Equal(200, (await hanging[^1].ReadAsync()).Status);
        foreach (var connection in hanging.SkipLast(1)) await connection.DisposeAsync();
        await UntilAsync(() => Door.Heads is { Count: 0, Bytes: 0 });
    }

    private async Task StartAsync(HttpProtocols protocols) => _open.Add(_host = await ApiHost.StartAsync(
        new() { MaxConcurrentRequests = Places, MaxValueBytes = Value, MaxValueBytesInFlight = Share },
        bodyGrace: Eventually.Patience, time: _time, configure: services => services.AddSingleton(_control)
            .Configure<KestrelServerOptions>(server => server.ConfigureEndpointDefaults(listen => listen.Protocols = protocols))
            .Configure<SocketTransportOptions>(static sockets => sockets.CreateBoundListenSocket = static endpoint =>
            {
                // Else the kernel would take a whole answer.
                var socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
                socket.SendBufferSize = 16_384;
                return socket;
            })));

    private async Task<RawConnection> HangAsync(string request, string rest)
    {
        var connection = await RawConnection.OpenAsync(_host.Port);
        _open.Add(connection);
        await connection.WriteAsync($"{request} HTTP/1.1\r\nHost: x\r\n{rest}");
        return connection;
    }

    /// <summary>A small write, a large one, a read of it, a transaction that is larger than the whole share, and the probes.</summary>
    private async Task OthersAreServedAsync()
    {
        var (client, value) = (_host.Client, new byte[Value]);
        new Random(1).NextBytes(value);
        Assert.Equal(HttpStatusCode.NoContent, (await client.PutAsync(Key + "small", new StringContent("v"))).StatusCode);
        Assert.Equal(HttpStatusCode.NoContent, (await client.PutAsync(Key + "honest", new ByteArrayContent(value))).StatusCode);
        Assert.Equal(value, await client.GetByteArrayAsync(Key + "honest"));
        var transaction = """{"operations":[{"op":"get","bucket":"b","key":"k"}]}""".PadRight(2 * Share);
        (await client.PostAsync("/v1/transactions", new StringContent(transaction, null, "application/json"))).EnsureSuccessStatusCode();
        Assert.Equal("""{"status":"ok"}""", await client.GetStringAsync("/health/ready"));
    }

    private static Task UntilAsync(Func<bool> holds, [CallerArgumentExpression(nameof(holds))] string what = "") =>
        Eventually.TrueAsync(() => Task.FromResult(holds()), what);

    private sealed class HangingContent : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => throw new NotSupportedException();

        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            await stream.WriteAsync(new byte[Value - 1], cancellationToken);
            await stream.FlushAsync(cancellationToken);
            await Task.Delay(Timeout.Infinite, cancellationToken);
        }

        protected override bool TryComputeLength(out long length)
        {
            length = Value;
            return true;
        }
    }
}
