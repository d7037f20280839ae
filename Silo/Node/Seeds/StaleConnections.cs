using System.Net;
using Microsoft.AspNetCore.Connections;
using OrleansKv.Seeds;

namespace OrleansKv.Silo.Seeds;

/// <summary>
/// Closes an outgoing connection when a new process appears at its address. A call to a killed node can reach the restarted one first.
/// Orleans then uses that connection for both, and closes it 10 s after the old one counts as dead, which loses replies under load.
/// </summary>
internal static class StaleConnections
{
    public static void AddTo(IConnectionBuilder builder, NodeMembershipTable table) => builder.Use(next => async connection =>
    {
        if (!AddressWire.IsExchange(connection)) table.ProcessAppeared += Close;
        try
        {
            await next(connection);
        }
        finally
        {
            table.ProcessAppeared -= Close;
        }

        void Close(IPEndPoint address)
        {
            if (address.Equals(connection.RemoteEndPoint)) connection.Abort(new ConnectionAbortedException("The node has restarted."));
        }
    });
}
