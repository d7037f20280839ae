using System.Buffers.Text;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>Many watchers of a whole bucket, spread over the nodes, while it gets ten writes a second. Each gets every change.</summary>
internal sealed class WatcherLoad(string bucket, bool isStream)
{
    public const string Head = "| row | side | nodes' share of a core | delivered | p50 ms | p99 ms |\n|---|---|---:|---:|---:|---:|";

    public static readonly string[] Rows = ["streams", "long-polls"];

    private const int Watchers = 2_000;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100), LastWait = TimeSpan.FromSeconds(2);

    private readonly List<TimeSpan> _delays = [];

    /// <summary>Only the keys that are written after this timestamp count.</summary>
    private long _from = long.MaxValue;

    /// <summary>Returns the rest of a row of the table.</summary>
    public static async Task<string> RunAsync(KvNodes nodes, string row, TimeSpan warmUp, TimeSpan time)
    {
        await nodes.ConfigureAsync(row, $"{PeerRow.Lww},\"changes\":true", CancellationToken.None);
        using var ended = new CancellationTokenSource();
        var load = new WatcherLoad(row, row == Rows[0]);
        var watching = Task.WhenAll(
            Enumerable.Range(0, Watchers).Select(i => load.WatchAsync(nodes.Doors[i % nodes.Size], i, ended.Token)));
        await load.WriteAsync(nodes.Doors[0], warmUp);
        var (busy, clock) = (nodes.ProcessorTime, Stopwatch.StartNew());
        Volatile.Write(ref load._from, Stopwatch.GetTimestamp());
        var written = await load.WriteAsync(nodes.Doors[0], time);
        var share = (nodes.ProcessorTime - busy) / clock.Elapsed;
        await Task.Delay(LastWait);
        await ended.CancelAsync();
        await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (watching.IsFaulted) await watching;
        double[] delays = [.. load._delays.Select(static delay => delay.TotalMilliseconds).Order().DefaultIfEmpty(double.NaN)];
        return $"| {share:0.00} | {load._delays.Count:N0} of {written * Watchers:N0} | {delays[delays.Length / 2]:N0} "
            + $"| {delays[delays.Length * 99 / 100]:N0} |";
    }

    /// <summary>A key is the timestamp at which its write began.</summary>
    private async Task<int> WriteAsync(IPEndPoint door, TimeSpan time)
    {
        using var http = Peer.NewHttp();
        using var ticks = new PeriodicTimer(Interval);
        var (clock, count) = (Stopwatch.StartNew(), 0);
        for (; clock.Elapsed < time && await ticks.WaitForNextTickAsync(); count++)
        {
            using var value = new StringContent("v");
            using var answer = await http.PutAsync($"http://{door}/v1/buckets/{bucket}/keys/{Stopwatch.GetTimestamp()}", value);
            if (!answer.IsSuccessStatusCode) count--;
        }

        return count;
    }

    /// <summary>A client library would take more of the cores than the nodes do.</summary>
    private async Task WatchAsync(IPEndPoint door, int number, CancellationToken ended)
    {
        await Task.Delay(number, ended);
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(door, ended);
        var (buffer, since, accept) = (new byte[64 * 1024], "now", isStream ? "text/event-stream" : "application/json");
        while (true)
        {
            var request =
                $"GET /v1/buckets/{bucket}/changes?since={since}&wait=30 HTTP/1.1\r\nHost: localhost\r\nAccept: {accept}\r\n\r\n";
            await socket.SendAsync(Encoding.ASCII.GetBytes(request), ended);
            for (var (length, isWhole) = (0, false); !isWhole;)
            {
                var count = await socket.ReceiveAsync(buffer.AsMemory(length), ended);
                if (count == 0) throw new IOException("A node has closed the connection of a watcher.");
                var received = buffer.AsSpan(0, length += count);
                isWhole = received.EndsWith("0\r\n\r\n"u8);
                if (!isWhole && !(isStream && received.EndsWith("\n\n\r\n"u8))) continue;
                since = Read(received) ?? since;
                length = 0;
            }
        }
    }

    /// <summary>Notes the delay of each change, and returns the next cursor of a page.</summary>
    private string? Read(ReadOnlySpan<byte> text)
    {
        for (var rest = text; rest.IndexOf("\"key\":\""u8) is >= 0 and var at;)
        {
            rest = rest[(at + "\"key\":\"".Length)..];
            if (!Utf8Parser.TryParse(rest, out long written, out _) || written < Volatile.Read(ref _from)) continue;
            lock (_delays) _delays.Add(Stopwatch.GetElapsedTime(written));
        }

        if (text.IndexOf("\"next\":\""u8) is not (>= 0 and var next)) return null;
        var cursor = text[(next + "\"next\":\"".Length)..];
        return Encoding.ASCII.GetString(cursor[..cursor.IndexOf((byte)'"')]);
    }
}
