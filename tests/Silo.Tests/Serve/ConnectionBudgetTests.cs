using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Client.Api.Hosting.Connections;

namespace OrleansKv.Silo.Serve;

/// <summary>With a limit of 1,000, of which 200 are the reserve and the process needs 700, there is room for 100 connections.</summary>
public sealed class ConnectionBudgetTests
{
    private readonly ManualTime _time = new();
    private readonly List<Connection> _open = [];
    private readonly ConnectionBudget _budget;
    private readonly ConnectionBudget.Port _http, _redis, _silo;
    private int _files = 700;

    public ConnectionBudgetTests()
    {
        _budget = new(static () => 1_000, _ => _files + _open.Count, _time);
        (_http, _redis, _silo) = (Open(PortKind.Http), Open(PortKind.Sessions), Open(PortKind.Peers));

        ConnectionBudget.Port Open(PortKind kind) => _budget.Open(kind, NullLogger.Instance);
    }

    [Fact]
    public void Clients_are_refused_at_the_reserve_and_admitted_when_others_have_left()
    {
        var first = Connect(_redis, 101);
        Assert.Equal(first[..100], _open);
        foreach (var connection in first[..30]) connection.Abort();
        Assert.Equal(30, Connect(_redis, 31).Count(_open.Contains));
    }

    [Fact]
    public void Idle_HTTP_connections_make_room_but_neither_the_oldest_nor_the_newest()
    {
        var all = Connect(_http, 900);
        Assert.Equal([.. all[..35], .. all[^65..]], _open);
    }

    [Fact]
    public void The_oldest_connections_that_never_spoke_make_room()
    {
        var (old, silent, late) = (Connect(_http, 20), Connect(_silo, 900, speaks: false), Connect(_http, 20));
        Assert.Equal([.. old, .. silent[^60..], .. late], _open);
    }

    [Fact]
    public void A_full_port_leaves_room_for_all_peers_and_for_a_few_clients_of_another()
    {
        var (redis, http, peers) = (Connect(_redis, 900), Connect(_http, 17), Connect(_silo, 40));
        Assert.Equal([.. redis[..44], .. http[..16], .. peers], _open);
    }

    [Fact]
    public void Even_the_port_for_peers_leaves_handles_for_the_store()
    {
        Connect(_silo, 900);
        Assert.Equal(250, _open.Count);
    }

    [Theory]
    [InlineData(50, 80)]
    [InlineData(60, 70)]
    public void A_growing_store_takes_handles_back_from_clients(int more, int left)
    {
        var (clients, peers) = (Connect(_http, 80), Connect(_silo, 20));
        _files += more;
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal([.. clients[..left], .. peers], _open);
    }

    private Connection[] Connect(ConnectionBudget.Port port, int count, bool speaks = true) => [.. Enumerable.Range(0, count).Select(_ =>
    {
        var pipe = new Pipe();
        var connection = new Connection(_open) { Transport = new DuplexPipe(pipe.Reader, pipe.Writer) };
        connection.Features.Set<IConnectionLifetimeNotificationFeature>(connection);
        _open.Add(connection);
        if (!_budget.TryAdmit(port, connection)) connection.Abort();
        else if (speaks) ConnectionBudget.MarkUsed(connection);
        return connection;
    })];

    private sealed class Connection(List<Connection> open) : DefaultConnectionContext, IConnectionLifetimeNotificationFeature
    {
        private readonly CancellationTokenSource _closed = new();

        public override CancellationToken ConnectionClosed => _closed.Token;

        public CancellationToken ConnectionClosedRequested { get; set; }

        public void RequestClose() => Abort();

        public override void Abort(ConnectionAbortedException abortReason)
        {
            open.Remove(this);
            _closed.Cancel();
        }
    }
}
