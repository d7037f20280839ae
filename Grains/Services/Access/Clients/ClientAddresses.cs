using System.Collections.Concurrent;
using System.Net;
using OrleansKv.Admission.Queue;

namespace OrleansKv.Services.Access.Clients;

/// <summary>Where the Orleans clients are that are connected to this node's gateway. Safe on any thread.</summary>
internal sealed class ClientAddresses
{
    private readonly ConcurrentDictionary<IdSpan, (object Connection, string? Address)> _clients = new();

    public void Add(IdSpan client, object connection, string? address) => _clients[client] = (connection, address);

    /// <summary>Forgets a client, unless it has connected anew.</summary>
    public void Remove(IdSpan client, object connection)
    {
        if (_clients.TryGetValue(client, out var known) && known.Connection == connection) _clients.TryRemove(new(client, known));
    }

    public string? Of(IdSpan client) => _clients.GetValueOrDefault(client).Address;

    /// <summary>The address for which a front door makes the running call. The nodes that the call goes on to do not get it.</summary>
    public static string? TakeForwarded()
    {
        if (RequestContext.Get(Requester.ContextName) is not string text) return null;
        RequestContext.Remove(Requester.ContextName);
        return IPAddress.TryParse(text, out var address) ? address.ToString() : null;
    }
}
