using System.Text.RegularExpressions;
using Npgsql;

namespace OrleansKv.Storage.Postgres;

/// <summary>Settings of a store in PostgreSQL.</summary>
public sealed partial record PostgresStoreOptions : NodeStoreOptions
{
    /// <summary>The Npgsql connection string, a secret. A pooler in between must use session mode. Required.</summary>
    public required string ConnectionString { get; init; }

    /// <summary>
    /// The prefix of each node's schema. Clusters that share a database need different ones. It must not begin with a digit or <c>pg_</c>.
    /// 1 to 20 of <c>a-z 0-9 _</c>; default <c>kv_</c>.
    /// </summary>
    public string SchemaPrefix { get; init; } = "kv_";

    /// <summary>Connections that read, beside the one that writes. 1 to 1,000; default 8.</summary>
    public int PoolSize { get; init; } = 8;

    /// <summary>Time to get a connection, also from the pool, in whole seconds. 1 s to 5 min; default 5 s.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a statement may take, waiting for locks included. 100 ms to 10 min; default 10 s.</summary>
    public TimeSpan CommandTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long transient failures are retried. The last attempt may add both timeouts. 0 to 10 min; default 10 s.</summary>
    public TimeSpan RetryTime { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Whether writes wait for the server's disk and its synchronous standbys. If false, a server crash can lose acknowledged writes, and
    /// each lost connection begins a new epoch. Default true.
    /// </summary>
    public bool SynchronousCommit { get; init; } = true;

    /// <inheritdoc/>
    public override void Validate()
    {
        base.Validate();
        _ = Parse();
        if (!PrefixForm().IsMatch(SchemaPrefix) || SchemaPrefix.StartsWith("pg_", StringComparison.Ordinal))
            throw new ArgumentException($"{nameof(SchemaPrefix)} must have 1 to 20 of a-z, 0-9 and _, and not begin with a digit or pg_.", nameof(SchemaPrefix));
        OptionRange.Check(PoolSize, 1, 1000);
        OptionRange.Check(ConnectTimeout, TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(5));
        OptionRange.Check(CommandTimeout, TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(10));
        OptionRange.Check(RetryTime, TimeSpan.Zero, TimeSpan.FromMinutes(10));
    }

    /// <summary>The settings without the connection string.</summary>
    public override string ToString() =>
        $"{nameof(PostgresStoreOptions)} {{ {nameof(SchemaPrefix)} = {SchemaPrefix}, {nameof(PoolSize)} = {PoolSize}, {nameof(SynchronousCommit)} = {SynchronousCommit} }}";

    /// <summary>The connection that writes: one of its own, as it holds the lock.</summary>
    internal NpgsqlDataSource CreateWriter() =>
        // A node whose machine is gone lets go of the lock within about half a minute. Keep-alives find an idle connection dead, and
        // the user timeout one with a reply that was never acknowledged.
        Create("writes", isPooled: false, $"""
            SET statement_timeout = {StatementTimeout}; SET synchronous_commit = {(SynchronousCommit ? "on" : "off")};
            SET idle_session_timeout = 0; SET tcp_keepalives_idle = 15; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 3;
            SET tcp_user_timeout = 30000
            """);

    /// <summary>The connections that read.</summary>
    internal NpgsqlDataSource CreateReaders() => Create("reads", isPooled: true, $"SET statement_timeout = {StatementTimeout}");

    /// <summary>The server gives up first: then it is certain that nothing was done.</summary>
    private long StatementTimeout => (long)CommandTimeout.TotalMilliseconds;

    /// <summary>Settings of the session are made by a statement, as poolers refuse them in the connection's start.</summary>
    private NpgsqlDataSource Create(string purpose, bool isPooled, string begin)
    {
        var settings = Parse();
        // Of several hosts, Npgsql would take the first that answers, and a standby has stale data. For one host it refuses this setting.
        if (settings.Host!.Contains(',')) settings.TargetSessionAttributes = "read-write";
        else settings.Remove("Target Session Attributes");
        // Npgsql refuses to look for idle connections less often than they may live.
        settings.ConnectionIdleLifetime = Math.Max(settings.ConnectionIdleLifetime, settings.ConnectionPruningInterval);
        settings.Pooling = isPooled;
        if (isPooled)
        {
            settings.MinPoolSize = 0;
            settings.MaxPoolSize = PoolSize;
            settings.NoResetOnClose = true;
        }

        settings.ApplicationName = string.IsNullOrEmpty(settings.ApplicationName) ? $"orleanskv {purpose}" : $"{settings.ApplicationName} {purpose}";
        settings.Timeout = (int)Math.Ceiling(ConnectTimeout.TotalSeconds);
        settings.CommandTimeout = (int)Math.Ceiling(CommandTimeout.TotalSeconds) + 2;
        settings.CancellationTimeout = -1;
        settings.MaxAutoPrepare = 16;
        settings.AutoPrepareMinUsages = 2;
        settings.Enlist = false;
        settings.Multiplexing = false;
        settings.PersistSecurityInfo = false;
        settings.IncludeErrorDetail = false;
        settings.IncludeFailedBatchedCommand = false;
        settings.LogParameters = false;
        // Npgsql would try that encryption first, with a library that small images lack.
        if (!settings.ShouldSerialize("GSS Encryption Mode")) settings.GssEncryptionMode = GssEncryptionMode.Disable;
        var builder = new NpgsqlDataSourceBuilder(settings.ConnectionString);
        builder.UsePhysicalConnectionInitializer(
            connection =>
            {
                using var command = new NpgsqlCommand(begin, connection);
                command.ExecuteNonQuery();
            },
            connection => connection.ExecuteAsync(begin).AsTask());
        return builder.Build();
    }

    /// <summary>Without the parser's own words, which repeat what it was given.</summary>
    private NpgsqlConnectionStringBuilder Parse()
    {
        try
        {
            var settings = new NpgsqlConnectionStringBuilder(ConnectionString);
            if (!string.IsNullOrEmpty(settings.Host)) return settings;
        }
        catch (Exception exception) when (exception is ArgumentException or FormatException or InvalidCastException or OverflowException)
        {
            // Said below.
        }

        throw new ArgumentException($"{nameof(ConnectionString)} cannot be read; it has the form Host=...;Username=...;Password=...;Database=...", nameof(ConnectionString));
    }

    [GeneratedRegex("^[a-z_][a-z0-9_]{0,19}\\z")]
    private static partial Regex PrefixForm();
}
