using System.Buffers;
using System.Net;
using System.Net.Http.Headers;
using OrleansKv.Client.Http;
using OrleansKv.Trips;

namespace OrleansKv.Client.Trips;

/// <summary>A connection's part of a <see cref="Line"/>: one call that went alone, or a trip.</summary>
internal class Departure(long leftAt, int calls)
{
    private volatile int _unanswered = calls;

    public long LeftAt => leftAt;

    public int Unanswered { get => _unanswered; protected set => _unanswered = value; }
}

/// <summary>One request that carries several calls. Without any, it asks whether an address takes trips.</summary>
internal sealed class Trip(List<Passenger> passengers, long leftAt) : Departure(leftAt, passengers.Count), IDisposable
{
    /// <summary>Holds the largest frame: a piece of a body, or a head with the largest context.</summary>
    private const int BufferBytes = 128 * 1024;

    /// <summary>The end of the response follows its last answer at once, and keeps the connection fit for the next trip.</summary>
    private static readonly TimeSpan EndPatience = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _unwanted = new();
    private bool _isOver;

    /// <summary>Whether it was broken off from this side.</summary>
    public bool IsGivenUp => _unwanted.IsCancellationRequested;

    public bool IsEmpty => passengers.Count == 0;

    /// <summary>Sends it, and hands out the answers. False if the address has not taken it. Exceptions are those of the handler.</summary>
    /// <param name="http">Sends it.</param>
    /// <param name="address">Where it goes.</param>
    /// <param name="patience">How long it may take if it is empty. Otherwise its callers decide.</param>
    /// <param name="answered">Is called when some calls have got their answers.</param>
    public async Task<bool> RunAsync(HttpClient http, string address, TimeSpan patience, Action<Trip> answered)
    {
        using var message = new HttpRequestMessage(HttpMethod.Post, TargetWriter.Trips(address)) { Content = Board() };
        if (IsEmpty) _unwanted.CancelAfter(patience);
        else EndIfUnwanted();
        using var response = await http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead, _unwanted.Token);
        try
        {
            if (response.StatusCode != HttpStatusCode.OK || response.Content.Headers.ContentType?.MediaType != TripFormat.MediaType)
            {
                await HandOutRefusalAsync(response);
                return false;
            }

            await HandOutAnswersAsync(await response.Content.ReadAsStreamAsync(_unwanted.Token), answered);
            return true;
        }
        catch (Exception exception)
        {
            // Whatever its type says, the calls have been sent.
            throw new HttpRequestException(HttpRequestError.ResponseEnded, exception.Message, exception);
        }
    }

    /// <summary>Fails the calls that have no answer yet.</summary>
    public void Fail(Exception exception) => passengers.ForEach(passenger => passenger.TrySetException(exception));

    /// <summary>Closes its connection if nobody waits for it any more, so that the server gives up too.</summary>
    public void EndIfUnwanted()
    {
        if (IsEmpty || !passengers.TrueForAll(static passenger => passenger.Task.IsCompleted)) return;
        lock (_lock)
        {
            // Through the timer, so that no handler's code runs under the lock.
            if (!_isOver) _unwanted.CancelAfter(Unanswered == 0 ? EndPatience : TimeSpan.Zero);
        }
    }

    public void Dispose()
    {
        lock (_lock) _isOver = true;
        _unwanted.Dispose();
    }

    private ByteArrayContent Board()
    {
        var (body, length) = (GC.AllocateUninitializedArray<byte>(passengers.Sum(static passenger => passenger.Bytes)), 0);
        for (var number = 0; number < passengers.Count; number++) length += passengers[number].Board(this, number, body.AsSpan(length));
        return new ByteArrayContent(body, 0, length) { Headers = { ContentType = new MediaTypeHeaderValue(TripFormat.MediaType) } };
    }

    private async Task HandOutRefusalAsync(HttpResponseMessage response)
    {
        // Nothing has run, so alone each call succeeds or gets a refusal of its own. A proxy may give another 4xx after it has forwarded.
        var isOfDoor = response.Content.Headers.ContentType?.MediaType == "application/problem+json";
        var status = (int)response.StatusCode;
        if (status is (>= 300 and < 400) or 404 or 405 or 413 or 415 or 501 || (isOfDoor && status is >= 400 and < 500))
        {
            passengers.ForEach(static passenger => passenger.TrySetResult(null));
            return;
        }

        if (response.IsSuccessStatusCode && !IsEmpty) throw new InvalidDataException("The answer to a trip is of another media type.");
        var body = await response.Content.ReadAsByteArrayAsync(_unwanted.Token);
        passengers.ForEach(passenger => passenger.Take(response, body));
    }

    private async Task HandOutAnswersAsync(Stream frames, Action<Trip> answered)
    {
        var (buffer, length) = (ArrayPool<byte>.Shared.Rent(BufferBytes), 0);
        try
        {
            while (await frames.ReadAsync(buffer.AsMemory(length), _unwanted.Token) is > 0 and var read)
            {
                ReadOnlyMemory<byte> rest = buffer.AsMemory(0, length + read);
                while (TripFormat.TryRead(ref rest, out var frame))
                {
                    if (frame.Call >= passengers.Count) throw new InvalidDataException("A frame is for a call that was not sent.");
                    if (passengers[frame.Call].Take(frame)) Unanswered--;
                }

                if (rest.Length == buffer.Length) throw new InvalidDataException("A frame is too large.");
                rest.CopyTo(buffer);
                length = rest.Length;
                EndIfUnwanted();
                answered(this);
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }

        if (!passengers.TrueForAll(static passenger => passenger.Task.IsCompleted))
            throw new InvalidDataException("The trip has ended before all of its calls were answered.");
    }
}
