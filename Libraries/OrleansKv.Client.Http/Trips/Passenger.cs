using System.Net;
using System.Net.Http.Headers;
using OrleansKv.Trips;

namespace OrleansKv.Client.Trips;

/// <summary>One call that travels in a <see cref="Trip"/>. Its result is its answer, or null if it must be sent alone.</summary>
internal sealed class Passenger : TaskCompletionSource<HttpResponseMessage?>
{
    private readonly ReadOnlyMemory<byte> _head, _body;
    private Trip? _trip;
    private int _isSettled;
    private HttpResponseMessage? _answer;
    private byte[] _received = [];
    private List<byte[]>? _laterPieces;

    private Passenger(ReadOnlyMemory<byte> head, ReadOnlyMemory<byte> body)
        : base(TaskCreationOptions.RunContinuationsAsynchronously) => (_head, _body) = (head, body);

    /// <summary>What it takes of a trip's body, at most.</summary>
    public int Bytes => (2 * TripFormat.PrefixBytes) + _head.Length + _body.Length;

    /// <summary>Null if a trip cannot carry the request, or would be refused for its sake.</summary>
    /// <param name="message">The request. It may be disposed while the passenger travels.</param>
    /// <param name="target">Its path from <c>/v1</c> on, with the query.</param>
    /// <param name="body">Its body, which must not change.</param>
    public static Passenger? Of(HttpRequestMessage message, ReadOnlySpan<char> target, ReadOnlyMemory<byte> body)
    {
        var head = new HeadWriter();
        head.AddLine(message.Method.Method, " ", target);
        AddHeaders(message.Headers);
        if (message.Content is { } content) AddHeaders(content.Headers);
        return head.IsValid && head.Bytes.Length <= Lines.LargeBytes && !target.Contains("%00", StringComparison.Ordinal)
            ? new(head.Bytes, body)
            : null;

        void AddHeaders(HttpHeaders headers)
        {
            foreach (var (name, values) in headers.NonValidated) head.AddHeader(name, values.ToString());
        }
    }

    /// <summary>Settles whether it is sent. True for the first to ask: a trip, or a cancellation.</summary>
    public bool TryClaim() => Interlocked.Exchange(ref _isSettled, 1) == 0;

    /// <summary>Joins a trip. Writes its frames, and returns their size.</summary>
    public int Board(Trip trip, int number, Span<byte> target)
    {
        // With a full fence: either a cancellation sees the trip, or the trip's first look sees the cancellation.
        Interlocked.Exchange(ref _trip, trip);
        var length = TripFormat.Write(target, number, FrameKind.Head, _head.Span);
        return _body.IsEmpty ? length : length + TripFormat.Write(target[length..], number, FrameKind.Body, _body.Span);
    }

    /// <summary>Ends its caller's wait. The trip goes on for the others.</summary>
    public void Cancel(CancellationToken cancellationToken)
    {
        if (TryClaim()) TrySetException(new CancelledUnsentException(cancellationToken));
        else if (TrySetCanceled(cancellationToken)) Volatile.Read(ref _trip)?.EndIfUnwanted();
    }

    /// <summary>Takes a frame of its answer. True if that was the last.</summary>
    /// <exception cref="InvalidDataException">The frame is malformed or out of order.</exception>
    public bool Take(Frame frame)
    {
        switch (frame.Kind)
        {
            case FrameKind.Head when _answer is null:
                _answer = ReadHead(new(frame.Content.Span));
                return false;
            case FrameKind.Body when _answer is not null:
                if (_received.Length == 0) _received = frame.Content.ToArray();
                else (_laterPieces ??= []).Add(frame.Content.ToArray());
                return false;
            case FrameKind.End when _answer is not null:
                var body = _laterPieces is null ? _received : Join([_received, .. _laterPieces]);
                ((ReceivedContent)_answer.Content).Bytes = body;
                if (_answer.Content.Headers.ContentLength != body.Length)
                    throw new InvalidDataException("An answer's body differs from its Content-Length.");
                TrySetResult(_answer);
                (_received, _laterPieces) = ([], null);
                return true;
            case FrameKind.Broken:
                TrySetException(new HttpRequestException(HttpRequestError.ResponseEnded, "The server broke off its answer."));
                return true;
            default:
                throw new InvalidDataException("A frame is of an unknown kind, or out of order.");
        }
    }

    /// <summary>Takes the failure of its whole trip as its own.</summary>
    public void Take(HttpResponseMessage failure, byte[] body)
    {
        var answer = new HttpResponseMessage(failure.StatusCode) { Content = new ReceivedContent { Bytes = body } };
        foreach (var (name, values) in failure.Headers.NonValidated.Concat(failure.Content.Headers.NonValidated))
            AddHeader(answer, name, values.ToString());
        TrySetResult(answer);
    }

    private static HttpResponseMessage ReadHead(HeadReader head)
    {
        if (!int.TryParse(head.ReadLine(), NumberStyles.None, CultureInfo.InvariantCulture, out var status) || status is < 200 or > 599)
            throw new InvalidDataException("An answer does not begin with a status.");
        var answer = new HttpResponseMessage((HttpStatusCode)status) { Content = new ReceivedContent() };
        while (head.ReadHeader() is var (name, value)) AddHeader(answer, name, value);
        return answer;
    }

    private static void AddHeader(HttpResponseMessage answer, string name, string value)
    {
        if (!answer.Headers.TryAddWithoutValidation(name, value)) answer.Content.Headers.TryAddWithoutValidation(name, value);
    }

    private static byte[] Join(List<byte[]> pieces)
    {
        var (whole, at) = (GC.AllocateUninitializedArray<byte>(pieces.Sum(static piece => piece.Length)), 0);
        foreach (var piece in pieces)
        {
            piece.CopyTo(whole, at);
            at += piece.Length;
        }

        return whole;
    }
}

/// <summary>A call was cancelled while it waited for a connection. So it is not done, and says nothing about its address.</summary>
internal sealed class CancelledUnsentException(CancellationToken cancellationToken) : OperationCanceledException(cancellationToken);

/// <summary>The body of an answer that came in a trip. A reader may keep its bytes, which saves two copies.</summary>
internal sealed class ReceivedContent : HttpContent
{
    public byte[] Bytes { get; set; } = [];

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => stream.WriteAsync(Bytes).AsTask();

    protected override bool TryComputeLength(out long length)
    {
        length = Bytes.Length;
        return true;
    }
}
