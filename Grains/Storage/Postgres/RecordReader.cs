using System.Text;
using Npgsql;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Log;

namespace OrleansKv.Storage.Postgres;

/// <summary>
/// Reads records over a pool of connections. With each answer it tells which process opened the store last, and null when the server has forgotten
/// something since.
/// </summary>
internal sealed class RecordReader(NpgsqlDataSource source, string schema, Action<long?> seesOwner)
{
    private readonly string _schema = SchemaName.Quote(schema);
    private readonly string _query = $"""
        SELECT o.owner, r.record, r.checksum FROM (SELECT (SELECT owner FROM {SchemaName.Quote(schema)}.opened) AS owner) o
        LEFT JOIN {SchemaName.Quote(schema)}.records r ON r.range = $1 AND r.bucket = $2 AND r.key = $3
        """;

    /// <summary>What is stored of a key, and how many bytes that has; null for nothing.</summary>
    /// <exception cref="RecordDamagedException">It does not match its checksum.</exception>
    internal async ValueTask<(VersionSet? Set, int Bytes)> ReadAsync(int range, ObjectKey key, byte[] keyBytes)
    {
        await using var command = source.CreateCommand(_query);
        command.Parameters.Add(new NpgsqlParameter<int> { TypedValue = range });
        command.Parameters.Add(new NpgsqlParameter<string> { TypedValue = key.Bucket });
        command.Parameters.Add(new NpgsqlParameter<byte[]> { TypedValue = keyBytes });
        await using var reader = await command.ExecuteReaderAsync();
        await reader.ReadAsync();
        seesOwner(reader.IsDBNull(0) ? null : reader.GetInt64(0));
        if (reader.IsDBNull(1)) return default;
        var record = reader.GetFieldValue<byte[]>(1);
        var set = Open(range, key, keyBytes, record, reader.GetInt32(2));
        return (set ?? throw new RecordDamagedException(PostgresRangeStore.Damaged), record.Length);
    }

    /// <summary>Reads keys with one query. Null stands for a missing or damaged record.</summary>
    internal async ValueTask<VersionSet?[]> ReadManyAsync(int range, List<ObjectKey> keys)
    {
        var (sets, names) = (new VersionSet?[keys.Count], keys.Select(static key => Encoding.UTF8.GetBytes(key.Key)).ToArray());
        // The LIMIT keeps the planner from scanning the whole range for each page.
        await using var command = source.CreateCommand($"""
            SELECT (SELECT owner FROM {_schema}.opened), k.place, r.record, r.checksum
            FROM unnest($2, $3) WITH ORDINALITY k(bucket, key, place),
            LATERAL (SELECT record, checksum FROM {_schema}.records WHERE range = $1 AND bucket = k.bucket AND key = k.key LIMIT 1) r
            """);
        command.Parameters.Add(new NpgsqlParameter<int> { TypedValue = range });
        command.Parameters.Add(new NpgsqlParameter<string[]> { TypedValue = [.. keys.Select(static key => key.Bucket)] });
        command.Parameters.Add(new NpgsqlParameter<byte[][]> { TypedValue = names });
        await using var reader = await command.ExecuteReaderAsync();
        while (await reader.ReadAsync())
        {
            seesOwner(reader.IsDBNull(0) ? null : reader.GetInt64(0));
            var i = (int)reader.GetInt64(1) - 1;
            sets[i] = Open(range, keys[i], names[i], reader.GetFieldValue<byte[]>(2), reader.GetInt32(3));
        }

        return sets;
    }

    /// <summary>A page of a range's keys, with the damaged ones apart, and the row after which the next page begins.</summary>
    internal async ValueTask<(List<PlacedKey> Keys, List<ObjectKey> Damaged, RowName? Next)> ListAsync(int range, RowName? after)
    {
        await using var command = source.CreateCommand($"""
            SELECT bucket, key, record, checksum FROM {_schema}.records
            WHERE range = $1 AND (bucket, key) {(after is null ? ">=" : ">")} ($2, $3) ORDER BY bucket, key LIMIT {ListedRange.KeysPerPage}
            """);
        command.Parameters.Add(new NpgsqlParameter<int> { TypedValue = range });
        command.Parameters.Add(new NpgsqlParameter<string> { TypedValue = after?.Bucket ?? "" });
        command.Parameters.Add(new NpgsqlParameter<byte[]> { TypedValue = after?.Key ?? [] });
        var (keys, damaged, rows, next) = (new List<PlacedKey>(), new List<ObjectKey>(), 0, default(RowName));
        await using (var reader = await command.ExecuteReaderAsync())
        {
            while (await reader.ReadAsync())
            {
                var keyBytes = reader.GetFieldValue<byte[]>(1);
                var key = new ObjectKey(reader.GetString(0), Encoding.UTF8.GetString(keyBytes));
                if (Open(range, key, keyBytes, reader.GetFieldValue<byte[]>(2), reader.GetInt32(3)) is { } set)
                    keys.Add(ListedIndex.EntryOf(range, key, set));
                else
                    damaged.Add(key);
                if (++rows == ListedRange.KeysPerPage) next = new RowName(key.Bucket, keyBytes);
            }
        }

        // Asked last: an owner that has been in between would have shown itself in no row of an empty range.
        await using var owner = source.CreateCommand($"SELECT owner FROM {_schema}.opened");
        seesOwner(await owner.ExecuteScalarAsync() as long?);
        return (keys, damaged, next);
    }

    internal async ValueTask<IReadOnlyList<int>> ListRangesAsync()
    {
        // One probe of the primary key for each range. DISTINCT would read all rows.
        await using var command = source.CreateCommand($"""
            WITH RECURSIVE found(n) AS (
                SELECT min(range) FROM {_schema}.records
                UNION ALL SELECT (SELECT min(range) FROM {_schema}.records WHERE range > n) FROM found WHERE n IS NOT NULL)
            SELECT ARRAY(SELECT n FROM found WHERE n IS NOT NULL)
            """);
        return (int[])(await command.ExecuteScalarAsync())!;
    }

    private static VersionSet? Open(int range, ObjectKey key, byte[] keyBytes, byte[] record, int checksum) =>
        RecordKey.ChecksumOf(range, key, keyBytes, record) == checksum && VersionSetCodec.TryRead(record, out var set) ? set : null;

    internal sealed record RowName(string Bucket, byte[] Key);
}
