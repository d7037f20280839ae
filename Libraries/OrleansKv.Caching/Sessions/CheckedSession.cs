using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace OrleansKv.Caching.Sessions;

/// <summary>
/// ASP.NET hides the failures of a cache: a session that could not be read looks empty, and a change is stored after the response, where
/// a failure is only logged. This session throws instead of looking empty, and stores its changes before the response starts.
/// </summary>
internal sealed class CheckedSession : ISession
{
    private readonly ISession _session;
    private readonly HttpContext _request;
    private ExceptionDispatchInfo? _failure;
    private bool _hasChanges, _wasStored;

    public CheckedSession(ISession session, HttpContext request)
    {
        (_session, _request) = (session, request);
        if (!request.Response.HasStarted) request.Response.OnStarting(StoreChangesAsync);
    }

    public bool IsAvailable => _session.IsAvailable;

    public string Id => Loaded.Id;

    public IEnumerable<string> Keys => Loaded.Keys;

    private ISession Loaded => _session.IsAvailable
        ? _session
        : throw new InvalidOperationException("The session could not be read from the cache. The log has the reason.");

    /// <summary>The middleware takes the session from the request before its own, last commit.</summary>
    private bool HasEnded => _request.Features.Get<ISessionFeature>() is null;

    public Task LoadAsync(CancellationToken cancellationToken = default) => _session.LoadAsync(cancellationToken);

    public bool TryGetValue(string key, [NotNullWhen(true)] out byte[]? value) => Loaded.TryGetValue(key, out value);

    public void Set(string key, byte[] value)
    {
        Loaded.Set(key, value);
        _hasChanges = true;
    }

    public void Remove(string key)
    {
        _hasChanges |= Loaded.TryGetValue(key, out _);
        _session.Remove(key);
    }

    public void Clear()
    {
        _hasChanges |= Loaded.Keys.Any();
        _session.Clear();
    }

    public async Task CommitAsync(CancellationToken cancellationToken = default)
    {
        var hadChanges = _hasChanges;
        // Storing it has renewed its expiry already.
        if (!hadChanges && _wasStored && HasEnded) return;
        (_hasChanges, _wasStored) = (false, false);
        try
        {
            await _session.CommitAsync(cancellationToken);
            _wasStored = hadChanges;
        }
        catch (Exception failure) when (hadChanges && HasEnded)
        {
            // The middleware only logs it. An application that commits by itself sees it, and chooses its own answer.
            _failure = ExceptionDispatchInfo.Capture(failure);
            throw;
        }
    }

    private async Task StoreChangesAsync()
    {
        // An error page must still be sent.
        if (_request.Response.StatusCode >= StatusCodes.Status500InternalServerError) return;
        _failure?.Throw();
        if (_hasChanges) await CommitAsync();
    }
}
