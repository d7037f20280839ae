using Npgsql;
using OrleansKv.Storage.Log;

namespace OrleansKv.Storage.Postgres;

/// <summary>A server of their own, which behaves as those of cloud providers do.</summary>
public sealed class HostedServerTests : IAsyncLifetime
{
    private PostgresServer _server = null!;
    private PostgresStores _stores = null!;

    public async Task InitializeAsync()
    {
        _server = await PostgresServer.StartPrivateAsync("fsync = off");
        _stores = new PostgresStores(_server);
    }

    public async Task DisposeAsync()
    {
        await _stores.DisposeAsync();
        await _server.DisposeAsync();
    }

    [PrivateServerFact]
    public async Task A_server_that_hides_its_timeline_holds_a_store_and_its_restart_counts_as_a_promotion()
    {
        await _server.ExecuteAsync("""
            ALTER FUNCTION pg_catalog.pg_current_wal_lsn RENAME TO hidden_lsn;
            CREATE FUNCTION public.pg_current_wal_lsn() RETURNS pg_lsn LANGUAGE plpgsql
              AS $$ BEGIN RAISE 'wal_level must be logical' USING ERRCODE = '55000'; END $$
            """);
        var first = await _stores.OpenAsync();
        await (await first.RangeAsync()).PutAsync(LogStores.Key(1), "value");
        await first.DisposeAsync();
        var second = await _stores.OpenAsync();
        await second.DisposeAsync();
        Assert.Equal((first.Origin, false), (second.Origin, second.MayHaveForgotten));

        await _server.StopAsync();
        await _server.StartAsync();
        var logger = new CollectingLogger();
        var third = await _stores.OpenAsync(logger: logger);
        Assert.Equal("value", await (await third.RangeAsync()).ValueAsync(LogStores.Key(1)));
        Assert.True(third.MayHaveForgotten && third.Origin != first.Origin);
        Assert.Contains("refuses pg_current_wal_lsn()", string.Concat(logger.Messages));
    }

    [PrivateServerFact]
    public async Task The_server_gives_the_writer_up_when_a_reply_stays_unacknowledged()
    {
        await using var source = _stores.Options.CreateWriter();
        await using var connection = await source.OpenConnectionAsync();
        // The setting itself reads as 0 on a Unix socket, so this asks where it comes from.
        await using var command = new NpgsqlCommand("SELECT source FROM pg_settings WHERE name = 'tcp_user_timeout'", connection);
        Assert.Equal("session", await command.ExecuteScalarAsync());
    }
}
