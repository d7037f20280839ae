using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace OrleansKv.Benchmarks.Sick;

/// <param name="SendAsync">Sends the request with this number, and throws if it fails.</param>
/// <param name="TakesTurns">Whether a request needs the answer to the last one for its key.</param>
internal sealed record RequestKind(string Name, Func<Host, int, CancellationToken, Task> SendAsync, bool TakesTurns = false)
{
    /// <summary>How many keys a kind writes in turn. It is prime, so that each key comes to each server.</summary>
    public const int Keys = 251;

    /// <summary>How many keys are read in turn: so many that none comes again soon enough to enter a node's value cache.</summary>
    public const int ColdKeys = 10_007;

    private readonly SemaphoreSlim[] _turns = [.. Enumerable.Range(0, Keys).Select(static _ => new SemaphoreSlim(1))];
    private int _sent;

    public async Task SendNextAsync(Host[] doors, CancellationToken token)
    {
        var number = Interlocked.Increment(ref _sent);
        var turn = TakesTurns ? _turns[number % Keys] : null;
        if (turn is not null) await turn.WaitAsync(token);
        try
        {
            await SendAsync(doors[number % doors.Length], number, token);
        }
        finally
        {
            turn?.Release();
        }
    }
}

/// <summary>A request's outcome. Both times are on the load's clock.</summary>
internal sealed record Sample(string Kind, TimeSpan Due, TimeSpan Ended, string? Error);

/// <summary>
/// Sends each kind of request on a fixed schedule, without waiting for answers and without retries. Latency counts from when a request was
/// due, so a stall cannot hide the requests that it holds up.
/// </summary>
internal sealed class ScheduledLoad : IAsyncDisposable
{
    /// <summary>Longer than the stores' own time-outs, so that their errors are seen.</summary>
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(10);

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly ConcurrentQueue<Task<Sample>> _requests = [];
    private readonly CancellationToken _token;
    private readonly Task _schedule;
    private volatile bool _isEnded;

    public ScheduledLoad(RequestKind[] kinds, Host[] doors, int rate, CancellationToken token)
    {
        _token = token;
        _schedule = Task.Factory.StartNew(() => Run(kinds, doors, rate), TaskCreationOptions.LongRunning);
    }

    public TimeSpan Now => _clock.Elapsed;

    /// <summary>Sends one request of each kind at a time, because cold servers would never catch up with a fixed schedule.</summary>
    public static async Task<Sample[]> WarmUpAsync(RequestKind[] kinds, Host[] doors, int mostRate, TimeSpan time, CancellationToken token)
    {
        var (clock, samples) = (Stopwatch.StartNew(), new ConcurrentQueue<Sample>());
        await Task.WhenAll(kinds.Select(async kind =>
        {
            using var pace = new PeriodicTimer(TimeSpan.FromSeconds(1.0 / mostRate));
            while (clock.Elapsed < time && await pace.WaitForNextTickAsync(token))
                samples.Enqueue(await SendAsync(kind, doors, clock, clock.Elapsed, token));
        }));
        return [.. samples];
    }

    /// <summary>Sends no more, and waits for the answers.</summary>
    public async Task<Sample[]> EndAsync()
    {
        _isEnded = true;
        await _schedule;
        return await Task.WhenAll(_requests);
    }

    public async ValueTask DisposeAsync() => await EndAsync();

    private void Run(RequestKind[] kinds, Host[] doors, int rate)
    {
        for (var number = 0; !_isEnded; number++)
        {
            var (kind, due) = (kinds[number % kinds.Length], TimeSpan.FromSeconds((double)number / (rate * kinds.Length)));
            // Thread.Sleep would add up to a millisecond to every latency, and so bring all ratios nearer to 1.
            while ((due - Now).TotalMicroseconds is >= 1 and var left) _ = Sleep((uint)left);
            _requests.Enqueue(Task.Run(() => SendAsync(kind, doors, _clock, due, _token)));
        }
    }

    private static async Task<Sample> SendAsync(RequestKind kind, Host[] doors, Stopwatch clock, TimeSpan due, CancellationToken token)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(token);
        deadline.CancelAfter(Deadline);
        try
        {
            await kind.SendNextAsync(doors, deadline.Token);
            return new Sample(kind.Name, due, clock.Elapsed, null);
        }
        catch (Exception exception) when (exception is IOException or HttpRequestException or SocketException or OperationCanceledException)
        {
            var error = deadline.IsCancellationRequested ? "No answer came in time." : exception.Message;
            return new Sample(kind.Name, due, clock.Elapsed, error);
        }
    }

    [DllImport("libc", EntryPoint = "usleep")]
    private static extern int Sleep(uint microseconds);
}
