using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Session;
using Microsoft.Extensions.Options;

namespace OrleansKv.Caching.Sessions;

/// <summary>ASP.NET's own session store, with sessions whose failures reach the request.</summary>
internal sealed class CheckedSessionStore(DistributedSessionStore store, IHttpContextAccessor requests, IOptions<KvCacheOptions> options)
    : ISessionStore
{
    public ISession Create(
        string sessionKey, TimeSpan idleTimeout, TimeSpan ioTimeout, Func<bool> tryEstablishSession, bool isNewSessionKey)
    {
        var session = store.Create(sessionKey, idleTimeout, ioTimeout, tryEstablishSession, isNewSessionKey);
        return options.Value.ThrowOnFailure && requests.HttpContext is { } request ? new CheckedSession(session, request) : session;
    }
}
