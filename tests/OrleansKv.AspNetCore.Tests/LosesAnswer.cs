namespace OrleansKv.AspNetCore;

/// <summary>Writes of values are made, but their answers do not arrive.</summary>
internal sealed class LosesAnswer(Func<bool> isLost) : DelegatingHandler(new SocketsHttpHandler { AllowAutoRedirect = false })
{
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var answer = await base.SendAsync(request, cancellationToken);
        var isWrite = request.Method == HttpMethod.Put && request.RequestUri!.AbsolutePath.Contains("/keys/", StringComparison.Ordinal);
        if (!isWrite || !answer.IsSuccessStatusCode || !isLost()) return answer;
        answer.Dispose();
        throw new HttpRequestException(HttpRequestError.ResponseEnded);
    }
}
