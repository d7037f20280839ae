using Npgsql;
using OrleansKv.Client;
using OrleansKv.Client.Api.Clustering;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Storage.Postgres;

namespace OrleansKv.Silo.Security;

/// <summary>Connections to a PostgreSQL server with TLS, as the connection string asks for them.</summary>
public sealed class PostgresTlsTests : IAsyncLifetime
{
    private const string OwnSessions = "FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE application_name LIKE 'orleanskv%'";

    private readonly TestCertificates _certificates = new();
    private readonly int _port = TestPorts.Free();
    private PostgresServer _server = null!;

    /// <summary>With a check of the server, and a certificate for it.</summary>
    private string Secured =>
        $"Host=localhost;Port={_port};Username=kv;Database=postgres;SSL Mode=VerifyFull;Root Certificate={_certificates.Authority};"
        + $"SSL Certificate={_certificates.Of("node-1", "tls.crt")};SSL Key={_certificates.Of("node-1", "tls.key")}";

    public async Task InitializeAsync()
    {
        _certificates.Run("--nodes", "database");
        // Its key must belong to the server's user, who must reach it.
        if (Environment.UserName == "root")
        {
            foreach (var command in new[] { $"chmod 711 {_certificates.PathOf("")}",
                $"chown -R postgres {_certificates.PathOf("database")}" })
            {
                await new ChildProgram("sh", "-c", command).SucceedAsync();
            }
        }

        _server = await PostgresServer.StartPrivateAsync(
            "fsync = off", "listen_addresses = '127.0.0.1'", $"port = {_port}", "ssl = on",
                $"ssl_cert_file = '{_certificates.Of("database", "tls.crt")}'",
            $"ssl_key_file = '{_certificates.Of("database", "tls.key")}'", $"ssl_ca_file = '{_certificates.Of("database", "ca.crt")}'");
    }

    public async Task DisposeAsync()
    {
        await _server.DisposeAsync();
        _certificates.Dispose();
    }

    [Fact]
    public async Task A_store_and_the_look_at_the_clustering_database_use_all_settings_of_the_connection_string()
    {
        await using (
            var up = await UpApplication.StartAsync(
            new UpSettings(1, 0, new StoreSettings(StoreKind.Postgres) { ConnectionString = Secured }), CancellationToken.None))
        await using (var database = new ClusteringDatabase(Secured))
        {
            await database.PingAsync(CancellationToken.None);
            await using var client = new KvClient(new KvClientOptions { Endpoints = [new Uri(up.Url)] });
            await client.PutAsync("b", "k", "v"u8.ToArray());
            Assert.True(await _server.QueryAsync<long>($"SELECT count(*) {OwnSessions}") >= 2);
            Assert.Equal(
                0, await _server.QueryAsync<long>(
                $"SELECT count(*) {OwnSessions} AND (NOT ssl OR client_dn IS DISTINCT FROM '/CN=node-1')"));
        }

        await using var orleans = NpgsqlDataSource.Create(ClusteringDatabase.ForOrleans(Secured));
        await using var command = orleans.CreateCommand("SELECT client_dn FROM pg_stat_ssl WHERE pid = pg_backend_pid()");
        Assert.Equal("/CN=node-1", await command.ExecuteScalarAsync());
    }

    [Fact]
    public async Task A_server_of_another_authority_is_refused()
    {
        using var others = new TestCertificates();
        await using var database =
            new ClusteringDatabase(Secured.Replace(_certificates.Authority, others.Authority, StringComparison.Ordinal));
        await Assert.ThrowsAsync<NpgsqlException>(() => database.PingAsync(CancellationToken.None));
    }
}
