using System.Data;
using System.Security.Cryptography;
using System.Text;
using Npgsql;

namespace OrleansKv.Storage.Postgres;

/// <summary>Makes a store's schema, within the caller's transaction and under the store's lock.</summary>
internal static class SchemaFormat
{
    /// <summary>A schema begins in the oldest format, and follows its catalog's feature level. The tables are the same.</summary>
    internal const int Oldest = 1, Current = 3;

    /// <summary>Makes the schema if it is not there. This is the place to bring earlier formats up to date, once there are any.</summary>
    /// <exception cref="StoreUnusableException">It is of a later format, or something else is in it.</exception>
    internal static async ValueTask EnsureAsync(NpgsqlConnection connection, string schema)
    {
        var quoted = SchemaName.Quote(schema);
        var format = await FormatOfAsync(connection, schema, quoted);
        if (format > Current)
        {
            throw new StoreUnusableException(
                $"The schema {quoted} has format {format}; this program knows formats up to {Current}. Run the program that wrote it, or a later one.");
        }

        if (format == 0) await connection.ExecuteAsync(TablesOf(quoted));
    }

    /// <summary>An UPDATE would change the row's xmin, and the store would take itself for a copy. A new column does not.</summary>
    /// <returns>The format that the schema has now.</returns>
    internal static async ValueTask<int> RaiseAsync(NpgsqlDataSource source, string schema, int format)
    {
        var quoted = SchemaName.Quote(schema);
        await using var connection = await source.OpenConnectionAsync();
        await using var transaction = await connection.BeginTransactionAsync(IsolationLevel.ReadCommitted);
        // Otherwise a concurrent raise to a lower format could come last.
        await connection.ExecuteAsync($"LOCK TABLE {quoted}.format");
        var present = await FormatOfAsync(connection, schema, quoted);
        if (present >= format) return present;
        await connection.ExecuteAsync($"ALTER TABLE {quoted}.format DROP version, ADD version integer NOT NULL DEFAULT {format}");
        await transaction.CommitAsync();
        return format;
    }

    private static async ValueTask<int> FormatOfAsync(NpgsqlConnection connection, string schema, string quoted)
    {
        await using var tables = new NpgsqlCommand(
            "SELECT ARRAY(SELECT c.relname::text FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = $1)",
            connection)
        { Parameters = { new() { Value = schema } } };
        var names = (string[])(await tables.ExecuteScalarAsync())!;
        if (names.Length == 0) return 0;
        if (!names.Contains("format"))
            throw new StoreUnusableException($"The schema {quoted} holds something that is not a store. Choose another schema prefix, or empty the schema.");
        await using var format = new NpgsqlCommand($"SELECT version FROM {quoted}.format", connection);
        return await format.ExecuteScalarAsync() is int version
            ? version
            : throw new StoreUnusableException($"The schema {quoted} does not say which format it has. Restore it from a backup, or drop it: the node then fills it from the others.");
    }

    private static string TablesOf(string quoted) =>
        $"""
        CREATE SCHEMA IF NOT EXISTS {quoted};
        CREATE TABLE {quoted}.format (version integer NOT NULL);
        CREATE UNIQUE INDEX ON {quoted}.format ((true));
        INSERT INTO {quoted}.format VALUES ({Oldest});
        CREATE TABLE {quoted}.meta (
          only_row boolean PRIMARY KEY DEFAULT true CHECK (only_row), node text NOT NULL, epoch bigint NOT NULL, mark bigint NOT NULL,
          owner bigint NOT NULL, relaxed boolean NOT NULL, history text NOT NULL);
        CREATE UNLOGGED TABLE {quoted}.opened (owner bigint NOT NULL);
        CREATE UNIQUE INDEX ON {quoted}.opened ((true));
        CREATE TABLE {quoted}.records (
          range integer NOT NULL, bucket text COLLATE "C" NOT NULL, key bytea NOT NULL, record bytea NOT NULL, checksum integer NOT NULL,
          PRIMARY KEY (range, bucket, key)) WITH (fillfactor = 90);
        ALTER TABLE {quoted}.records ALTER COLUMN record SET STORAGE EXTERNAL;
        """;

    /// <summary>Runs a statement, or several without parameters.</summary>
    internal static async ValueTask ExecuteAsync(this NpgsqlConnection connection, string sql, params object[] parameters)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        foreach (var value in parameters) command.Parameters.Add(new NpgsqlParameter { Value = value });
        await command.ExecuteNonQueryAsync();
    }
}

/// <summary>
/// The name of a node's schema: the prefix and the node's name, where that has only letters, digits, <c>_ . -</c> of ASCII and
/// fits. Else as much of it as fits, with <c>_</c> for other characters, then <c>~</c> and 128 bits of its SHA-256, so that two nodes never share one.
/// </summary>
internal static class SchemaName
{
    /// <summary>PostgreSQL cuts longer names off, without an error.</summary>
    internal const int MaxBytes = 63;
    private const int DigestCharacters = 32;

    internal static string Of(string prefix, string node)
    {
        if (node.All(IsPlain) && prefix.Length + node.Length <= MaxBytes) return prefix + node;
        var digest = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(node)).AsSpan(0, DigestCharacters / 2));
        var shown = string.Concat(node.Select(c => IsPlain(c) ? c : '_').Take(MaxBytes - prefix.Length - DigestCharacters - 1));
        return $"{prefix}{shown}~{digest}";
    }

    /// <summary>As an identifier of SQL.</summary>
    internal static string Quote(string schema) => '"' + schema.Replace("\"", "\"\"") + '"';

    /// <summary>The number of the advisory lock that stands for the schema.</summary>
    internal static long LockOf(string schema) => BitConverter.ToInt64(SHA256.HashData(Encoding.UTF8.GetBytes("OrleansKv store " + schema)));

    private static bool IsPlain(char c) => char.IsAsciiLetterOrDigit(c) || c is '_' or '.' or '-';
}
