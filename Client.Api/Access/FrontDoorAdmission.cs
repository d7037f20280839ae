using OrleansKv.Admission.Load;
using OrleansKv.Admission.Memory;
using OrleansKv.Client.Api.Hosting.Connections;

namespace OrleansKv.Client.Api.Access;

/// <summary>
/// How many requests the front door has under way, and how many bytes it holds for them. Requests that run, that are still arriving, and
/// whose answers are being read each have their own bounds. So a client that stops sending or reading holds nothing that others need.
/// </summary>
internal sealed class FrontDoorAdmission(ApiOptions options, RecentOverload overload, TimeProvider time)
{
    public const string NoRoomDetail = "The front door holds as many bytes as it may. Nothing was written: try again later.";

    private readonly WorkUnderWay _requests = new(options.MaxConcurrentRequests, options.MaxValueBytesInFlight);

    /// <summary>One body that is larger than the whole bound runs beside the others. It would else wait for an idle door.</summary>
    private readonly WorkUnderWay _oversized = new(1, 0);

    /// <summary>Readers of change feeds have bounds of their own, so that idle and slow ones keep no writer out.</summary>
    private readonly WorkUnderWay _watchers = new(options.MaxWatchers, options.MaxValueBytesInFlight);

    public BufferShare Uploads { get; } =
        new(BufferKind.Upload, options.MaxConcurrentRequests, options.MaxValueBytesInFlight, overload, time);

    /// <summary>See <see cref="RequestHeads"/>.</summary>
    public BufferShare Heads { get; } = new(BufferKind.Upload, int.MaxValue, options.MaxValueBytesInFlight, overload, time);

    public BufferShare Downloads { get; } =
        new(BufferKind.Download, options.MaxConcurrentRequests, options.MaxValueBytesInFlight, overload, time);

    /// <summary>The last places are kept for modest clients and for administration.</summary>
    public bool IsCrowded => _requests.Pieces > options.MaxConcurrentRequests - (options.MaxConcurrentRequests / 16);

    /// <summary>The refusal of a request for whose body or answer there is no room.</summary>
    public static BadInputException NoRoom() => new(NoRoomDetail, Problems.ProblemKind.Overloaded);

    /// <summary>Lets a request in, which must <see cref="Leave"/>; false when as many as may be are under way.</summary>
    public bool TryEnter() => _requests.TryBegin() || Refuse("requests");

    /// <summary>Notes that a request has been answered, or that it waits for its client until <see cref="Return"/>.</summary>
    public void Leave() => _requests.End();

    /// <summary>Counts a request again. It was let in before, so it is not refused now.</summary>
    public void Return() => _requests.Begin(0);

    /// <summary>Takes room for a body that has arrived; null when there is none.</summary>
    public Room? Reserve(long bytes)
    {
        var room = bytes > options.MaxValueBytesInFlight ? _oversized : _requests;
        return room.TryHold(bytes) || Refuse("bytes") ? new Room(room, bytes) : null;
    }

    /// <summary>Takes room for an answer that <see cref="ResponseBody"/> will send; false when there is none.</summary>
    /// <param name="context">The request.</param>
    /// <param name="bytes">The answer's size.</param>
    /// <param name="download">To be disposed when it is sent. Null for a small one, which takes room only if it has to wait.</param>
    public bool TryReserveAnswer(HttpContext context, long bytes, out IDisposable? download)
    {
        download = bytes <= ResponseBody.PieceBytes ? null : Download.TryBegin(context, this, bytes);
        return bytes <= ResponseBody.PieceBytes || download is not null || Refuse("bytes");
    }

    /// <summary>Counts an admitted request as a watcher instead, until <see cref="EndWatch"/>. False if there are too many.</summary>
    public bool TryBeginWatch()
    {
        if (!_watchers.TryBegin()) return Refuse("watchers");
        Leave();
        ApiMeter.CountWatchers(1);
        return true;
    }

    public void EndWatch()
    {
        ApiMeter.CountWatchers(-1);
        Return();
        _watchers.End();
    }

    /// <summary>Takes room for a page of changes; null when there is none.</summary>
    public Room? ReserveForWatcher(long bytes) => _watchers.TryHold(bytes) ? new Room(_watchers, bytes) : null;

    private bool Refuse(string limit)
    {
        ApiMeter.Refusals.Add(1, limit);
        overload.NoteRefusal(limit);
        return false;
    }

    /// <summary>Room for a value. To be disposed once, which gives it back.</summary>
    public readonly struct Room(WorkUnderWay requests, long bytes) : IDisposable
    {
        public void Dispose() => requests.Release(bytes);
    }
}
