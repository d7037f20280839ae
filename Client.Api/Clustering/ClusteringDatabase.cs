using System.Text.RegularExpressions;
using Npgsql;

namespace OrleansKv.Client.Api.Clustering;

/// <summary>The PostgreSQL database in which Orleans keeps which silos there are. Orleans uses it by itself: here its schema is made.</summary>
internal sealed class ClusteringDatabase : IAsyncDisposable
{
    /// <summary>The most connections that Orleans opens to the database in one process.</summary>
    internal const int PoolSize = 5;

    private const int TimeoutSeconds = 3;
    private const int IdleSeconds = 30;
    private const string IdleTime = "Connection Idle Lifetime";
    private const string GssMode = "GSS Encryption Mode";

    private readonly NpgsqlDataSource _source;
    private readonly string _forOrleans;

    /// <param name="connectionString">How to reach it, in Npgsql's form.</param>
    public ClusteringDatabase(string connectionString)
    {
        _forOrleans = ForOrleans(connectionString);
        // A pool of its own: a look must not wait for Orleans' connections.
        var settings = new NpgsqlConnectionStringBuilder(_forOrleans)
        {
            Timeout = TimeoutSeconds,
            CommandTimeout = TimeoutSeconds,
            MinPoolSize = 0,
            MaxPoolSize = 1,
            ApplicationName = "orleanskv clustering check",
        };
        var hosts = settings.Host?.Contains(':') == true ? settings.Host : $"{settings.Host}:{settings.Port}";
        Place = $"{hosts}, database {settings.Database}";
        _source = NpgsqlDataSource.Create(settings);
    }

    /// <summary>Where it is, for people, without secrets.</summary>
    public string Place { get; }

    /// <summary>
    /// The connection string that Orleans is given: with a pool of <see cref="PoolSize"/> connections unless it names another size. A server has 100 for all by default, and so does a pool of Npgsql's for
    /// one process.
    /// </summary>
    public static string ForOrleans(string connectionString)
    {
        var settings = new NpgsqlConnectionStringBuilder(connectionString);
        if (!settings.ShouldSerialize("Maximum Pool Size")) settings.MaxPoolSize = Math.Max(PoolSize, settings.MinPoolSize);
        settings.ApplicationName ??= "orleanskv";
        // Those of a start are not needed for long.
        if (!settings.ShouldSerialize(IdleTime))
            settings.ConnectionIdleLifetime = Math.Max(IdleSeconds, settings.ConnectionPruningInterval);
        // Of several hosts, Npgsql would take the first that answers, also a standby. For one host it refuses this setting.
        if (settings.Host?.Contains(',') == true) settings.TargetSessionAttributes ??= "read-write";
        else settings.Remove("Target Session Attributes");
        // Npgsql would try that encryption first, with a library that small images lack. Who wants it says so in the connection string.
        if (!settings.ShouldSerialize(GssMode)) settings.GssEncryptionMode = GssEncryptionMode.Disable;
        return settings.ConnectionString;
    }

    /// <summary>Refuses what is no connection string. The value is in no message: it has a password.</summary>
    /// <exception cref="ArgumentException">It is missing, or not in Npgsql's form; the message names the setting.</exception>
    public static void CheckConnectionString(string? connection, string setting)
    {
        if (string.IsNullOrWhiteSpace(connection)) throw new ArgumentException($"{setting} must be set: how to reach the database, such as Host=...;Username=...;Password=...;Database=....");
        try
        {
            _ = new NpgsqlConnectionStringBuilder(connection);
        }
        catch (Exception exception) when (exception is ArgumentException or FormatException or OverflowException)
        {
            throw new ArgumentException($"{setting} is not in Npgsql's form: Host=...;Username=...;Password=...;Database=....");
        }
    }

    /// <summary>The same for the clustering database. It also refuses settings that contradict each other.</summary>
    /// <exception cref="ArgumentException">It cannot be used; the message names the setting.</exception>
    public static void CheckForOrleans(string? connection)
    {
        const string Setting = "Kv:Clustering:ConnectionString";
        CheckConnectionString(connection, Setting);
        try
        {
            NpgsqlDataSource.Create(ForOrleans(connection!)).Dispose();
        }
        catch (Exception exception) when (exception is ArgumentException or NotSupportedException or FormatException or OverflowException)
        {
            throw new ArgumentException($"{Setting} cannot be used: {exception.Message}", exception);
        }
    }

    /// <summary>Returns when the database answers and takes writes.</summary>
    /// <exception cref="NpgsqlException">It does not, or refuses.</exception>
    public async Task PingAsync(CancellationToken cancellationToken)
    {
        await using var command = _source.CreateCommand("SELECT current_setting('transaction_read_only')");
        if (await command.ExecuteScalarAsync(cancellationToken) is not "on") return;
        // The host's name may lead to the primary by the next look. Open connections, also those of Orleans, would stay with this server.
        _source.Clear();
        await using var ofOrleans = new NpgsqlConnection(_forOrleans);
        NpgsqlConnection.ClearPool(ofOrleans);
        throw new ReadOnlyDatabaseException();
    }

    /// <summary>Makes what is missing of Orleans' schema, all of it or nothing. What is there stays as it is.</summary>
    /// <exception cref="NpgsqlException">The database does not answer, or refuses.</exception>
    public async Task MakeAsync(IReadOnlyList<SchemaPart> parts, CancellationToken cancellationToken)
    {
        await using var connection = await _source.OpenConnectionAsync(cancellationToken);
        await using var transaction = await connection.BeginTransactionAsync(cancellationToken);
        foreach (var part in parts)
        {
            await using var command = new NpgsqlCommand(part.Sql, connection, transaction);
            await command.ExecuteNonQueryAsync(cancellationToken);
        }

        await transaction.CommitAsync(cancellationToken);
    }

    /// <summary>What is missing of Orleans' schema, and which queries are there with a text that is not known.</summary>
    /// <exception cref="NpgsqlException">The database does not answer, or refuses.</exception>
    public async Task<SchemaReport> CheckAsync(IReadOnlyList<SchemaPart> parts, CancellationToken cancellationToken)
    {
        var columns = (await ReadAsync("SELECT table_name, column_name FROM information_schema.columns WHERE table_schema = ANY (current_schemas(false))", cancellationToken)).ToLookup(static row => row.Item1, static row => row.Item2);
        var functions = (await ReadAsync("SELECT proname::text, '' FROM pg_proc JOIN pg_namespace n ON n.oid = pronamespace WHERE n.nspname = ANY (current_schemas(false))", cancellationToken)).Select(static row => row.Item1).ToHashSet(StringComparer.Ordinal);
        var queries = columns.Contains("orleansquery")
            ? (await ReadAsync("SELECT querykey, querytext FROM orleansquery", cancellationToken)).ToDictionary(static row => row.Item1, static row => row.Item2, StringComparer.Ordinal)
            : [];
        return new SchemaReport(
            [.. parts.SelectMany(part => Missing(part, columns, functions, queries))],
            [.. parts.SelectMany(part => part.Queries.Keys.Where(key => queries.TryGetValue(key, out var text) && !part.Knows(key, text)))]);
    }

    public ValueTask DisposeAsync() => _source.DisposeAsync();

    private static IEnumerable<string> Missing(SchemaPart part, ILookup<string, string> columns, HashSet<string> functions, Dictionary<string, string> queries)
    {
        foreach (var (table, expected) in part.Tables)
        {
            if (!columns.Contains(table)) yield return $"The table {table} is missing ({part.Name}).";
            else if (expected.Except(columns[table], StringComparer.Ordinal).ToArray() is { Length: > 0 } missing) yield return $"The table {table} has no column {string.Join(", ", missing)} ({part.Name}).";
        }

        // Only the queries of Orleans' own scripts call functions.
        foreach (var function in part.Functions.Except(functions).Where(function => queries.Values.Any(query => Calls(query, function))))
            yield return $"The function {function} is missing ({part.Name}).";
        foreach (var key in part.Queries.Keys.Where(key => !queries.ContainsKey(key))) yield return $"The query {key} is missing in the table orleansquery ({part.Name}).";
    }

    private static bool Calls(string query, string function) => Regex.IsMatch(query, $@"\b{function}\b", RegexOptions.IgnoreCase);

    private async Task<List<(string, string)>> ReadAsync(string query, CancellationToken cancellationToken)
    {
        var rows = new List<(string, string)>();
        await using var command = _source.CreateCommand(query);
        await using var reader = await command.ExecuteReaderAsync(cancellationToken);
        while (await reader.ReadAsync(cancellationToken)) rows.Add((reader.GetString(0), reader.GetString(1)));
        return rows;
    }
}

/// <summary>The clustering database answers, but takes no writes.</summary>
internal sealed class ReadOnlyDatabaseException() : NpgsqlException("it is read-only, as a standby is. Name the primary, or promote it")
{
    /// <summary>A failover ends it.</summary>
    public override bool IsTransient => true;
}
