using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Node.Seeds;
using OrleansKv.Seeds;

namespace OrleansKv.Silo.Seeds;

public sealed class StaleConnectionsTests
{
    [Theory]
    [InlineData("127.0.0.1:2", 2, true)]
    [InlineData("127.0.0.1:2", 1, false)]
    [InlineData("127.0.0.1:3", 2, false)]
    public async Task A_connection_is_closed_only_when_another_process_appears_at_its_address(string at, int generation, bool isClosed)
    {
        var killed = new NodeAddress("b", "127.0.0.1:2", 1, 9, 1, ProcessState.Running);
        var table = new NodeMembershipTable(new AddressBook(killed with { Node = "a", Endpoint = "127.0.0.1:1" }), TimeProvider.System);
        Learn(killed);
        var (builder, end) = (new ConnectionBuilder(new ServiceCollection().BuildServiceProvider()), new TaskCompletionSource());
        StaleConnections.AddTo(builder, table);
        await using var connection = new Connection { RemoteEndPoint = killed.Silo };
        var running = builder.Run(_ => end.Task).Build()(connection);

        Learn(killed with { Endpoint = at, Generation = generation, Version = 2 });

        Assert.Equal(isClosed, connection.IsAborted);
        end.SetResult();
        await running;

        void Learn(NodeAddress address) => table.Change(book => book with { Others = book.Others.SetItem(address.Node, address) });
    }

    private sealed class Connection : DefaultConnectionContext
    {
        public bool IsAborted { get; private set; }

        public override void Abort(ConnectionAbortedException abortReason) => IsAborted = true;
    }
}
