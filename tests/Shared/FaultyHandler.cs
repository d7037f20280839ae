namespace OrleansKv;

/// <summary>A network that fails in the ways that leave a client in doubt.</summary>
public sealed class FaultyHandler : DelegatingHandler
{
    private readonly List<HttpRequestMessage> _held = [];
    private readonly Queue<Fault> _faults = [];

    public FaultyHandler() => InnerHandler = new SocketsHttpHandler { AllowAutoRedirect = false };

    /// <summary>What others do while the next answers are on their way, each once.</summary>
    public Queue<Func<Task>> Meanwhile { get; } = [];

    /// <summary>Says what becomes of the next requests, each once; others arrive.</summary>
    public void Expect(params Fault[] faults)
    {
        foreach (var fault in faults)
            _faults.Enqueue(fault);
    }

    /// <summary>Lets the writes that were held arrive, long after their sender gave them up.</summary>
    public async Task ReleaseAsync()
    {
        foreach (var request in _held)
            (await base.SendAsync(request, CancellationToken.None)).Dispose();
        _held.Clear();
    }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        switch (_faults.Count > 0 ? _faults.Dequeue() : Fault.None)
        {
            case Fault.AnswerIsLost:
                (await base.SendAsync(request, cancellationToken)).Dispose();
                throw new HttpRequestException("The connection broke.");
            case Fault.RequestIsLost:
                throw new HttpRequestException("The connection broke.");
            case Fault.NoConnection:
                throw new HttpRequestException(HttpRequestError.ConnectionError);
            case Fault.RequestIsLate:
                _held.Add(await CopyAsync(request));
                throw new HttpRequestException("The connection broke.");
            default:
                var answer = await base.SendAsync(request, cancellationToken);
                if (Meanwhile.TryDequeue(out var others))
                    await others();
                return answer;
        }
    }

    private static async Task<HttpRequestMessage> CopyAsync(HttpRequestMessage request)
    {
        var copy = new HttpRequestMessage(request.Method, request.RequestUri);
        foreach (var header in request.Headers.NonValidated)
            copy.Headers.TryAddWithoutValidation(header.Key, header.Value);
        if (request.Content is { } content)
        {
            copy.Content = new ByteArrayContent(await content.ReadAsByteArrayAsync());
            foreach (var header in content.Headers.NonValidated)
                copy.Content.Headers.TryAddWithoutValidation(header.Key, header.Value);
        }
        return copy;
    }
}

public enum Fault
{
    None,

    /// <summary>It was carried out, and nobody hears of it.</summary>
    AnswerIsLost,

    /// <summary>It was not carried out.</summary>
    RequestIsLost,

    /// <summary>Nobody could be reached: it was certainly not carried out.</summary>
    NoConnection,

    /// <summary>It is carried out at some later time.</summary>
    RequestIsLate,
}
