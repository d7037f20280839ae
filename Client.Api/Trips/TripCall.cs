using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;
using OrleansKv.Trips;

namespace OrleansKv.Client.Api.Trips;

/// <summary>
/// Stands in for the web server towards the endpoint of one call. It offers what the endpoints for keys use: a body that has arrived, and
/// an answer that is sent with <see cref="Access.ResponseBody"/>.
/// </summary>
internal sealed class TripCall : PipeWriter, IHttpResponseFeature, IHttpResponseBodyFeature, IRequestBodyPipeFeature,
    IHttpRequestLifetimeFeature, IDisposable
{
    private readonly int _number;
    private readonly TripAnswers _answers;
    private readonly CancellationTokenSource _aborted;
    private long _written;

    /// <param name="number">Its number in the trip.</param>
    /// <param name="request">What it asks.</param>
    /// <param name="sender">Who has sent the trip.</param>
    /// <param name="answers">Where its answer goes.</param>
    public TripCall(int number, TripRequest request, TripSender sender, TripAnswers answers)
    {
        (_number, _answers, _aborted) = (number, answers, CancellationTokenSource.CreateLinkedTokenSource(sender.Aborted));
        (RequestAborted, Reader) = (_aborted.Token, PipeReader.Create(new ReadOnlySequence<byte>(request.Body)));
        (request.Head.Headers.Authorization, request.Head.Headers.ContentLength) = (sender.Authorization, request.Body.Length);
        var features = new FeatureCollection(initialCapacity: 11);
        features.Set<IHttpRequestFeature>(request.Head);
        features.Set<IHttpResponseFeature>(this);
        features.Set<IHttpResponseBodyFeature>(this);
        features.Set<IRequestBodyPipeFeature>(this);
        features.Set<IHttpRequestLifetimeFeature>(this);
        features.Set(sender.Connection);
        features.Set(sender.Services);
        Context = new DefaultHttpContext(features);
        Context.SetEndpoint(request.Endpoint);
    }

    public HttpContext Context { get; }

    public PipeReader Reader { get; }

    public CancellationToken RequestAborted { get; set; }

    public int StatusCode { get; set; } = StatusCodes.Status200OK;

    public string? ReasonPhrase { get; set; }

    public IHeaderDictionary Headers { get; set; } = new HeaderDictionary(capacity: 11);

    public bool HasStarted { get; private set; }

    public PipeWriter Writer => this;

    public Stream Stream => AsStream(leaveOpen: true);

    Stream IHttpResponseFeature.Body { get => Stream; set => throw Unsupported(); }

    /// <summary>Sends the status and the headers, unless that is done.</summary>
    public void Start()
    {
        if (HasStarted) return;
        var head = new HeadWriter();
        head.AddLine(StatusCode.ToString(CultureInfo.InvariantCulture));
        foreach (var (name, values) in Headers)
        {
            // No browser or cache sees these inside a trip.
            if (name is "Content-Security-Policy" or "X-Content-Type-Options" or "Cache-Control") continue;
            foreach (var value in values) head.AddHeader(name, value);
        }

        if (!head.IsValid) throw new InvalidOperationException("A header of the answer has a character that is not printable ASCII.");
        _answers.Add(_number, FrameKind.Head, head.Bytes.Span);
        HasStarted = true;
    }

    public override ValueTask<FlushResult> WriteAsync(ReadOnlyMemory<byte> source, CancellationToken cancellationToken = default)
    {
        Start();
        if (!_answers.TryAddBody(_number, source.Span)) return WaitToWriteAsync(source);
        _written += source.Length;
        return default;
    }

    /// <summary>Ends this call alone. Its waiters wake on other threads, because the caller may hold a lock.</summary>
    public void Abort() => _ = _aborted.CancelAsync();

    /// <summary>Ends the answer. One that lacks a part must not pass for whole.</summary>
    public void Dispose()
    {
        var isWhole = HasStarted && !_aborted.IsCancellationRequested
            && (Headers.ContentLength is not { } length || length == _written || HttpMethods.IsHead(Context.Request.Method));
        _answers.Add(_number, isWhole ? FrameKind.End : FrameKind.Broken);
        _aborted.Dispose();
    }

    public void OnStarting(Func<object, Task> callback, object state) => throw Unsupported();

    public void OnCompleted(Func<object, Task> callback, object state) => throw Unsupported();

    public void DisableBuffering() => throw Unsupported();

    public Task StartAsync(CancellationToken cancellationToken = default) => throw Unsupported();

    public Task SendFileAsync(string path, long offset, long? count, CancellationToken cancellationToken = default) => throw Unsupported();

    Task IHttpResponseBodyFeature.CompleteAsync() => throw Unsupported();

    public override Memory<byte> GetMemory(int sizeHint = 0) => throw Unsupported();

    public override Span<byte> GetSpan(int sizeHint = 0) => throw Unsupported();

    public override void Advance(int bytes) => throw Unsupported();

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) => throw Unsupported();

    public override void CancelPendingFlush() => throw Unsupported();

    public override void Complete(Exception? exception = null) => throw Unsupported();

    private static NotSupportedException Unsupported() => new("A call in a trip must send its answer with ResponseBody.WriteAsync.");

    private async ValueTask<FlushResult> WaitToWriteAsync(ReadOnlyMemory<byte> piece)
    {
        await _answers.AddBodyAsync(_number, piece, RequestAborted);
        _written += piece.Length;
        return default;
    }
}

/// <summary>What the calls of a trip have in common. It is a copy, because the web server's objects are for one thread at a time.</summary>
internal sealed class TripSender(HttpContext trip)
{
    public StringValues Authorization { get; } = trip.Request.Headers.Authorization;

    public CancellationToken Aborted { get; } = trip.RequestAborted;

    public IHttpConnectionFeature Connection { get; } = new HttpConnectionFeature { RemoteIpAddress = trip.Connection.RemoteIpAddress };

    public IServiceProvidersFeature Services { get; } = new ServiceProvidersFeature { RequestServices = trip.RequestServices };
}
