using Npgsql;

namespace OrleansKv.Storage.Postgres;

/// <summary>
/// The one row of a store's table <c>meta</c>, and the one of its table <c>opened</c>. That one is not logged: the server empties it when
/// it comes up after a crash, when a standby is promoted, and when a backup of its files is restored. As long as the number
/// of the process that opened the store last is in it, the server has forgotten nothing since.
/// </summary>
/// <param name="Node">The node whose store it is.</param>
/// <param name="Epoch">The last epoch.</param>
/// <param name="Mark">The mark of its counters.</param>
/// <param name="Owner">The number that the process took at random which opened the store last.</param>
/// <param name="WasRelaxed">True when acknowledgements may have come before the disk had the write.</param>
/// <param name="History">The server's history then; see <see cref="ServerState"/>.</param>
internal sealed record StoreMeta(string Node, ulong Epoch, ulong Mark, long Owner, bool WasRelaxed, string History)
{
    private const string Columns = "node, epoch, mark, owner, relaxed, history";

    /// <summary>True when the server has forgotten nothing since the owner opened the store, whatever its settings.</summary>
    internal bool IsServerUnbroken { get; private init; }

    /// <summary>Reads the rows; null when that of <c>meta</c> is not there.</summary>
    internal static async ValueTask<StoreMeta?> ReadAsync(NpgsqlConnection connection, string schema)
    {
        await using var command = new NpgsqlCommand($"SELECT {Columns}, coalesce((SELECT owner FROM {schema}.opened) = owner, false) FROM {schema}.meta", connection);
        await using var reader = await command.ExecuteReaderAsync();
        if (!await reader.ReadAsync()) return null;
        return new StoreMeta(
            reader.GetString(0), (ulong)reader.GetInt64(1), (ulong)reader.GetInt64(2), reader.GetInt64(3), reader.GetBoolean(4), reader.GetString(5))
        {
            IsServerUnbroken = reader.GetBoolean(6),
        };
    }

    /// <summary>Puts the rows in place of those that are there, within the caller's transaction.</summary>
    internal async ValueTask WriteAsync(NpgsqlConnection connection, string schema)
    {
        await connection.ExecuteAsync(WriterSession.ForceSync);
        await connection.ExecuteAsync($"DELETE FROM {schema}.opened");
        await connection.ExecuteAsync($"INSERT INTO {schema}.opened VALUES ($1)", Owner);
        await connection.ExecuteAsync(
            $"""
            INSERT INTO {schema}.meta ({Columns}) VALUES ($1, $2, $3, $4, $5, $6)
            ON CONFLICT (only_row) DO UPDATE SET ({Columns}) = ROW (excluded.node, excluded.epoch, excluded.mark, excluded.owner, excluded.relaxed, excluded.history)
            """,
            Node, (long)Epoch, (long)Mark, Owner, WasRelaxed, History);
    }
}

/// <summary>What a store has to know of the server that it has reached.</summary>
/// <param name="Syncs">False when the server does not force its log to the disk: a crash of its machine may take back what was acknowledged, or damage all of it.</param>
/// <param name="History">
/// Which history of the database this is: the system identifier and the timeline. It changes when a standby is promoted or a
/// backup restored, both of which may have lost what was acknowledged. A server that hides its timeline has a new history at each start.
/// </param>
/// <param name="Process">The number of the server's process that serves the connection. It may be given out again.</param>
/// <param name="ProcessStarted">When that process started.</param>
internal sealed record ServerState(bool Syncs, string History, int Process, DateTime ProcessStarted)
{
    /// <summary>In a history, it stands before the server's start time.</summary>
    private const string StartMark = "started:";

    private const string Query = """
        SELECT current_setting('server_version_num')::int, current_setting('server_encoding'), pg_is_in_recovery(), current_setting('fsync') = 'on',
          (SELECT system_identifier FROM pg_control_system())::text, pid, backend_start,
          extract(epoch FROM pg_postmaster_start_time())::text
        FROM pg_stat_activity WHERE pid = pg_backend_pid()
        """;

    /// <summary>Why a store that knew another history may have lost writes.</summary>
    internal string NewHistoryReason => History.Contains(StartMark, StringComparison.Ordinal)
        ? "the server has restarted, and refuses pg_current_wal_lsn(), which would tell that from a promoted standby or a restored backup"
        : "a standby was promoted or a backup restored";

    /// <exception cref="StoreUnusableException">The server cannot hold a store.</exception>
    internal static async ValueTask<ServerState> ReadAsync(NpgsqlConnection connection)
    {
        var (state, started) = await ReadSettingsAsync(connection);
        return state with { History = $"{state.History}/{await ReadTimelineAsync(connection) ?? $"{StartMark}{started}"}" };
    }

    /// <summary>Null if the server refuses to tell, as Aurora does without logical replication.</summary>
    private static async ValueTask<string?> ReadTimelineAsync(NpgsqlConnection connection)
    {
        try
        {
            await using var command = new NpgsqlCommand("SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)", connection);
            return $"{await command.ExecuteScalarAsync()}";
        }
        catch (PostgresException exception) when (exception.SqlState is PostgresErrorCodes.ObjectNotInPrerequisiteState
            or PostgresErrorCodes.FeatureNotSupported or PostgresErrorCodes.InsufficientPrivilege or PostgresErrorCodes.UndefinedFunction)
        {
            return null;
        }
    }

    private static async ValueTask<(ServerState State, string Started)> ReadSettingsAsync(NpgsqlConnection connection)
    {
        await using var command = new NpgsqlCommand(Query, connection);
        await using var reader = await command.ExecuteReaderAsync();
        await reader.ReadAsync();
        var (version, encoding) = (reader.GetInt32(0), reader.GetString(1));
        if (reader.GetBoolean(2)) throw new EndOfStreamException("The server is a standby, which takes no writes.");
        if (version < 140_000) throw new StoreUnusableException($"The server has version {version / 10_000}; a store needs PostgreSQL 14 or later.");
        if (encoding != "UTF8") throw new StoreUnusableException($"The database has the encoding {encoding}; a store needs one that was created with UTF8.");
        return (new ServerState(reader.GetBoolean(3), reader.GetString(4), reader.GetInt32(5), reader.GetDateTime(6)), reader.GetString(7));
    }
}
