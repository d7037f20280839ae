using System.Data;
using Npgsql;
using NpgsqlTypes;
using OrleansKv.Storage.Log;

namespace OrleansKv.Storage.Postgres;

/// <summary>
/// The connection that holds a store's lock and does all its writes. The server lets go of the lock when it has ended the
/// session, and with it whatever the session was doing: who has the lock finds nothing undecided, and nobody without it writes.
/// </summary>
internal sealed class WriterSession(NpgsqlConnection connection, string schema, ServerState server) : IAsyncDisposable
{
    /// <summary>Makes one transaction wait for the disk. A stricter setting stays.</summary>
    internal const string ForceSync =
        "SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') = 'off'";

    private readonly string _quoted = SchemaName.Quote(schema);

    /// <summary>What the server said of itself when the session began.</summary>
    internal ServerState Server => server;

    /// <summary>True when nothing can be done over the connection any more.</summary>
    internal bool IsBroken => (Connection.FullState & ConnectionState.Open) == 0;

    /// <summary>The connection, for what is done once.</summary>
    internal NpgsqlConnection Connection => connection;

    private string TablesQuery => field ??=
        $"SELECT concat_ws('/', tableoid, xmin, '{_quoted}.records'::regclass::oid) FROM {_quoted}.format";

    /// <summary>Connects, without the lock.</summary>
    /// <exception cref="StoreUnusableException">The server cannot hold a store.</exception>
    internal static async ValueTask<WriterSession> ConnectAsync(NpgsqlDataSource source, string schema)
    {
        var connection = await source.OpenConnectionAsync();
        try
        {
            return new WriterSession(connection, schema, await ServerState.ReadAsync(connection));
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    /// <summary>Takes the lock, waiting for it as long as a statement may take; false when another process has it.</summary>
    /// <param name="predecessor">
    /// The server of a session of this store whose connection is lost, which it may not have noticed: that session is ended. Everybody may
    /// end those of the same user.
    /// </param>
    internal async ValueTask<bool> TryLockAsync(ServerState? predecessor)
    {
        if (predecessor is not null)
        {
            await Connection.ExecuteAsync(
                "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid = $1 AND backend_start = $2",
                predecessor.Process, predecessor.ProcessStarted);
        }

        try
        {
            await Connection.ExecuteAsync("SELECT pg_advisory_lock($1)", SchemaName.LockOf(schema));
            return true;
        }
        catch (PostgresException exception) when (exception.SqlState is PostgresErrorCodes.QueryCanceled or PostgresErrorCodes.LockNotAvailable)
        {
            return false;
        }
    }

    /// <summary>Writes in one round trip and one transaction what the store has to say and the last write of each key.</summary>
    /// <exception cref="StoreFailedException">The tables are not those that the store has opened.</exception>
    internal async ValueTask WriteAsync(PendingControl? pending, IReadOnlyList<PendingWrite> writes, string tables)
    {
        await using var batch = new NpgsqlBatch(Connection);
        if (pending is not null)
        {
            batch.BatchCommands.Add(new($"UPDATE {_quoted}.meta SET epoch = $1, mark = $2")
            {
                Parameters = { new() { Value = (long)pending.Actor.Epoch }, new() { Value = (long)pending.Mark } },
            });
        }

        var last = writes.Where(static write => write.Set is not null).Reverse().DistinctBy(static write => (write.Range, write.Key)).ToList();
        var removed = last.FindAll(static write => write.Set!.IsNothing);
        if (removed.Count > 0)
        {
            batch.BatchCommands.Add(OfKeys(removed, $"""
                DELETE FROM {_quoted}.records r USING unnest($1, $2, $3) AS gone (range, bucket, key)
                WHERE r.range = gone.range AND r.bucket = gone.bucket AND r.key = gone.key
                """));
        }

        var stored = last.FindAll(static write => !write.Set!.IsNothing);
        if (stored.Count > 0)
        {
            var command = OfKeys(stored, $"""
                INSERT INTO {_quoted}.records (range, bucket, key, record, checksum) SELECT * FROM unnest($1, $2, $3, $4, $5)
                ON CONFLICT (range, bucket, key) DO UPDATE SET record = excluded.record, checksum = excluded.checksum
                """);
            command.Parameters.Add(Array(NpgsqlDbType.Bytea, stored.ConvertAll(static write => write.Record)));
            command.Parameters.Add(Array(NpgsqlDbType.Integer, stored.ConvertAll(static write => write.Checksum)));
            batch.BatchCommands.Add(command);
        }

        if (last.Exists(static write => SyncedWrites.Include(write.Key, write.Set!))) batch.BatchCommands.Add(new(ForceSync));
        if (batch.BatchCommands.Count == 0) return;
        // The lock and the session outlive a dump that is loaded over the schema.
        var check = new NpgsqlBatchCommand($"SELECT 1 WHERE ({TablesQuery}) = $1") { Parameters = { new() { Value = tables } } };
        batch.BatchCommands.Add(check);
        // Several statements without a transaction around them are one, as they go out with one Sync message.
        await batch.ExecuteNonQueryAsync();
        if (check.Rows == 0) throw new StoreFailedException($"The tables in the schema {_quoted} were emptied or replaced.");
    }

    /// <summary>A text that changes when a table is replaced or the schema is loaded again, and not with a vacuum or a failover.</summary>
    internal async ValueTask<string> ReadTablesAsync()
    {
        await using var command = new NpgsqlCommand(TablesQuery, Connection);
        return $"{await command.ExecuteScalarAsync()}";
    }

    /// <summary>A restored dump has new tables or new rows. A promoted standby and a point-in-time recovery have a new history.</summary>
    internal async ValueTask<string> ReadOriginAsync()
    {
        await using var command = new NpgsqlCommand(
            $"SELECT concat_ws('/', d.oid, f.tableoid, f.xmin) FROM {_quoted}.format f, pg_database d WHERE d.datname = current_database()",
            Connection);
        return $"{server.History}/{await command.ExecuteScalarAsync()}";
    }

    /// <summary>Whether the store has a promise. It looks into each key range, which the primary key makes cheap.</summary>
    internal async ValueTask<bool> HasVotesAsync()
    {
        await using var command = new NpgsqlCommand(
            $"""
            SELECT EXISTS (
              SELECT FROM generate_series(0, (SELECT max(range) FROM {_quoted}.records WHERE range < 65536)) AS r,
                LATERAL (SELECT FROM {_quoted}.records WHERE range = r AND bucket >= '$paxos:' AND bucket < '$paxos;' LIMIT 1) AS vote)
            """,
            Connection);
        return await command.ExecuteScalarAsync() is true;
    }

    public ValueTask DisposeAsync() => Connection.DisposeAsync();

    private static NpgsqlBatchCommand OfKeys(List<PendingWrite> writes, string sql) => new(sql)
    {
        Parameters =
        {
            Array(NpgsqlDbType.Integer, writes.ConvertAll(static write => write.Range)),
            Array(NpgsqlDbType.Text, writes.ConvertAll(static write => write.Key.Bucket)),
            Array(NpgsqlDbType.Bytea, writes.ConvertAll(static write => write.KeyBytes)),
        },
    };

    private static NpgsqlParameter Array(NpgsqlDbType element, object values) => new() { NpgsqlDbType = NpgsqlDbType.Array | element, Value = values };
}
