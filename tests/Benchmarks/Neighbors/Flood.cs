using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace OrleansKv.Benchmarks.Neighbors;

/// <summary>What became of a flood's requests. Only the answers within its time count as done.</summary>
/// <param name="Refused">Answered with 503, not-done and Retry-After.</param>
/// <param name="Failed">Any other failure.</param>
/// <param name="Unsent">Due while all connections were busy.</param>
internal readonly record struct FloodReport(double Rate, long Refused, long Failed, long Unsent);

/// <summary>Writes over HTTP, on a fixed schedule and without retries, or as fast as some connections allow.</summary>
/// <param name="keys">How many keys a request writes.</param>
internal sealed class Flood(IPEndPoint[] doors, int keys) : IDisposable
{
    private const int MaxConnections = 15_000;

    private readonly byte[][] _requests = [.. Enumerable.Range(0, 20_000 / keys).Select(number => RequestOf(number, keys))];
    private readonly ConcurrentQueue<Connection> _idle = [];
    private readonly Stopwatch _clock = new();
    private TimeSpan _time;
    private long _done, _refused, _failed, _sent;
    private int _connections, _open;

    /// <summary>Completes when the schedule is over.</summary>
    public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The best rate that a closed loop reaches.</summary>
    public async Task<double> CapacityAsync(int connections, TimeSpan time)
    {
        Begin(time);
        await Task.WhenAll(Enumerable.Range(0, connections).Select(async _ =>
        {
            while (_clock.Elapsed < time) await SendAsync();
        }));
        return _done / time.TotalSeconds;
    }

    public async Task<FloodReport> RunAsync(double rate, TimeSpan time)
    {
        Begin(time);
        var (requests, unsent) = (new List<Task>(), 0L);
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(2));
        while (_clock.Elapsed < time && await pace.WaitForNextTickAsync())
        {
            for (var due = rate * Math.Min(_clock.Elapsed.TotalSeconds, time.TotalSeconds); requests.Count + unsent < due;)
            {
                if (Volatile.Read(ref _open) < MaxConnections) requests.Add(SendAsync());
                else unsent++;
            }
        }

        Ended.SetResult();
        await Task.WhenAll(requests);
        return new(_done / time.TotalSeconds, _refused, _failed, unsent);
    }

    public void Dispose()
    {
        foreach (var connection in _idle) connection.Socket.Dispose();
    }

    private static byte[] RequestOf(int number, int keys)
    {
        var value = new string('v', 100);
        var puts = Enumerable.Range(number * keys, keys).Select(key => $$"""{"key":"{{key}}","value":"{{value}}"}""");
        var (start, body) = keys == 1
            ? ($"PUT /v1/buckets/{Habit.Plain}/keys/{number}", value)
            : ($"POST /v1/buckets/{Habit.Plain}/keys", $$"""{"puts":[{{string.Join(',', puts)}}]}""");
        return Encoding.ASCII.GetBytes($"{start} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
            + $"Prefer: return=minimal\r\nContent-Length: {body.Length}\r\n\r\n{body}");
    }

    private static bool IsWhole(ReadOnlySpan<byte> answer)
    {
        if (answer.IndexOf("\r\n\r\n"u8) is not (>= 0 and var end)) return false;
        var name = "Content-Length: "u8;
        return answer[..end].IndexOf(name) is not (>= 0 and var at)
            || (Utf8Parser.TryParse(answer[(at + name.Length)..], out int length, out _) && answer.Length >= end + 4 + length);
    }

    private void Begin(TimeSpan time)
    {
        (_time, _done, _refused, _failed) = (time, 0, 0, 0);
        _clock.Restart();
    }

    private async Task SendAsync()
    {
        Interlocked.Increment(ref _open);
        var connection = _idle.TryDequeue(out var idle) ? idle : new(new(SocketType.Stream, ProtocolType.Tcp), new byte[1_024 * keys]);
        var (socket, buffer, length) = (connection.Socket, connection.Buffer, 0);
        try
        {
            if (idle is null) await socket.ConnectAsync(doors[Interlocked.Increment(ref _connections) % doors.Length]);
            await socket.SendAsync(_requests[Interlocked.Increment(ref _sent) % _requests.Length].AsMemory());
            while (!IsWhole(buffer.AsSpan(0, length)))
                length += await socket.ReceiveAsync(buffer.AsMemory(length)) is > 0 and var count ? count : throw new SocketException();
            Count(buffer.AsSpan(0, length));
            _idle.Enqueue(connection);
        }
        catch (SocketException exception)
        {
            Fail(exception.Message);
            socket.Dispose();
        }

        Interlocked.Decrement(ref _open);
    }

    private void Count(ReadOnlySpan<byte> answer)
    {
        if (answer.StartsWith("HTTP/1.1 20"u8) && answer.IndexOf("\"code\""u8) < 0)
            Interlocked.Add(ref _done, _clock.Elapsed < _time ? 1 : 0);
        else if (answer.StartsWith("HTTP/1.1 503"u8) && answer.IndexOf("Retry-After"u8) >= 0 && answer.IndexOf("not-done"u8) >= 0)
            Interlocked.Increment(ref _refused);
        else Fail(Encoding.ASCII.GetString(answer[(answer.IndexOf("\r\n\r\n"u8) + 4)..]));
    }

    private void Fail(string reason)
    {
        if (Interlocked.Increment(ref _failed) == 1) Console.WriteLine($"The first failure: {reason}");
    }

    private sealed record Connection(Socket Socket, byte[] Buffer);
}
