using System.Collections.Immutable;
using System.Text;
using OrleansKv.Admission.Queue;
using OrleansKv.Coordination;
using OrleansKv.Redis.Listener.Server;

namespace OrleansKv.Redis.Listener.Keyspace;

/// <summary>SCAN, KEYS, DBSIZE, RANDOMKEY, FLUSHDB and FLUSHALL. The caller has checked the rights.</summary>
internal sealed class KeyspaceCommands(Databases databases, IGrainFactory grains, ICommandRunner commands, RedisOptions options)
{
    private const int MaxKeysBytes = 64 << 20;
    private const int KeyOverhead = 32;
    private const int TypesAtOnce = 64;
    private const long MatchStepsPerPage = 200_000_000;

    /// <summary>RANDOMKEY picks among so many neighbors. The first key after a random position would favor those behind gaps.</summary>
    private const int SampleSize = 32;

    private IKeyspaceGrain Keyspace => field ??= grains.GetGrain<IKeyspaceGrain>(0);

    /// <summary>Each page is charged to the ticket, and the next one waits for admission again.</summary>
    public async Task<Reply> RunAsync(CommandSpec spec, byte[][] command, int database, Ticket? ticket, CancellationToken cancellationToken)
    {
        try
        {
            if (spec.Name is "flushdb" or "flushall") CheckFlush(command);
            var bucket = databases.BucketOf(database);
            return await (spec.Name switch
            {
                "scan" => ScanAsync(bucket, ScanArguments.Of(command), ticket, cancellationToken),
                "keys" => KeysAsync(bucket, command[1], ticket, cancellationToken),
                "dbsize" => SizeAsync(database, ticket, cancellationToken),
                "randomkey" => PickAsync(bucket, cancellationToken),
                "flushdb" => FlushAsync([bucket], cancellationToken),
                "flushall" => FlushAsync(Checked(await Keyspace.FindWritableAsync(databases.Buckets)).Names, cancellationToken),
                _ => throw new ArgumentException($"'{spec.Name}' is not a command on a database.", nameof(spec)),
            });
        }
        catch (CommandException exception)
        {
            return exception.Reply;
        }
    }

    /// <summary>Counts the keys of the wanted databases that exist.</summary>
    /// <exception cref="CommandException">Too few replicas answered.</exception>
    public async Task<KeyCount[]> CountAllAsync(Func<int, bool> isWanted)
    {
        var counts = new List<KeyCount>();
        foreach (var bucket in Checked(await Keyspace.FindAsync([.. databases.Buckets.Where((_, database) => isWanted(database))])).Names)
            counts.Add(await CountAsync(databases.Buckets.IndexOf(bucket), null, CancellationToken.None));
        return [.. counts];
    }

    private static void CheckFlush(byte[][] command)
    {
        if (command.Length > 2 || (command is [_, var mode] && Operands.OneOf(mode, "SYNC", "ASYNC") is null)) throw Operands.SyntaxError();
    }

    private static KeyspaceStep Checked(KeyspaceStep step) => step.Error is { } error ? throw Failure(error) : step;

    private static CommandException Failure(RequestError error) => new(StoreErrors.TextOf(error.NotDone()));

    private static List<byte[]> Matching(IEnumerable<string> names, byte[]? pattern)
    {
        var (keys, steps) = (names.Select(KeyNames.ToBytes).OfType<byte[]>().ToList(), MatchStepsPerPage);
        if (pattern is not (null or [(byte)'*'])) keys.RemoveAll(key => !Glob.Matches(pattern, key, ref steps));
        return steps >= 0 ? keys : throw new CommandException("ERR The pattern takes too long to match. Use a simpler one.");
    }

    private static ValueTask EndPageAsync(Ticket? ticket, int rows, long next, CancellationToken cancellationToken)
    {
        ticket?.Charge(rows: rows);
        return next != 0 && ticket is not null ? ticket.AgainAsync(cancellationToken) : default;
    }

    private static Reply ArrayOf(List<byte[]> keys) => Reply.Array(keys.Select(static key => Reply.Bulk(key)));

    private async Task<Reply> ScanAsync(string bucket, ScanArguments scan, Ticket? ticket, CancellationToken cancellationToken)
    {
        var page = Checked(await Keyspace.ScanAsync(bucket, scan.Cursor, scan.Count));
        var keys = Matching(page.Names, scan.Pattern);
        ticket?.Charge(keys: scan.Type is null ? 0 : keys.Count, rows: page.Names.Length);
        if (scan.Type is { } type) keys = await OfTypeAsync(bucket, keys, type, cancellationToken);
        return Reply.Array(Reply.Bulk(Operands.Digits(page.Next)), ArrayOf(keys));
    }

    private async Task<List<byte[]>> OfTypeAsync(string bucket, List<byte[]> keys, byte[] type, CancellationToken cancellationToken)
    {
        byte[] name = [.. "TYPE"u8], wanted = [(byte)'+', .. Operands.CString(type), .. "\r\n"u8];
        var found = new List<byte[]>();
        foreach (var some in keys.Chunk(TypesAtOnce))
        {
            var reads = some.Select(
                key => commands.RunAsync((bucket, KeyNames.ToKey(key)), CommandBatch.Of([[name, key]]), cancellationToken).AsTask());
            foreach (var (key, result) in some.Zip(await Task.WhenAll(reads)))
            {
                if (result.Error is { } error) throw Failure(error);
                if (Ascii.EqualsIgnoreCase(result.Replies.Items[0], wanted)) found.Add(key);
            }
        }
        return found;
    }

    private async Task<Reply> KeysAsync(string bucket, byte[] pattern, Ticket? ticket, CancellationToken cancellationToken)
    {
        var (keys, bytes, cursor, most) = (new List<byte[]>(), 0L, 0L, Math.Min(MaxKeysBytes, options.MaxOutputBytes));
        do
        {
            cancellationToken.ThrowIfCancellationRequested();
            (_, var names, cursor, _, _) = Checked(await Keyspace.ScanAsync(bucket, cursor, ScanArguments.MaxCount));
            foreach (var key in Matching(names, pattern))
            {
                if ((bytes += key.Length + KeyOverhead) > most) return Reply.Error($"ERR The keys take more than {most} bytes. Use SCAN.");
                keys.Add(key);
            }

            await EndPageAsync(ticket, names.Length, cursor, cancellationToken);
        }
        while (cursor != 0);
        return ArrayOf(keys);
    }

    private async Task<Reply> SizeAsync(int database, Ticket? ticket, CancellationToken cancellationToken) =>
        Reply.Integer((await CountAsync(database, ticket, cancellationToken)).Keys);

    private async Task<KeyCount> CountAsync(int database, Ticket? ticket, CancellationToken cancellationToken)
    {
        var (keys, expiring, cursor) = (0L, 0L, 0L);
        do
        {
            cancellationToken.ThrowIfCancellationRequested();
            var step = Checked(await Keyspace.CountAsync(databases.BucketOf(database), cursor));
            (keys, expiring, cursor) = (keys + step.Count, expiring + step.Expiring, step.Next);
            await EndPageAsync(ticket, (int)step.Count, cursor, cancellationToken);
        }
        while (cursor != 0);
        return new(database, keys, expiring);
    }

    private async Task<Reply> PickAsync(string bucket, CancellationToken cancellationToken)
    {
        var (sample, cursor) = (new HashSet<string>(StringComparer.Ordinal), (long?)null);
        // From a random position to the end, and then from the start.
        for (var ends = 0; ends < 2 && sample.Count < SampleSize; ends += cursor == 0 ? 1 : 0)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var page = Checked(await Keyspace.ScanAsync(bucket, cursor, SampleSize));
            sample.UnionWith(page.Names);
            cursor = page.Next;
        }
        var keys = Matching(sample, pattern: null);
        return keys.Count == 0 ? Reply.Null : Reply.Bulk(keys[Random.Shared.Next(keys.Count)]);
    }

    /// <summary>ASYNC waits too: the keys must be gone before the reply, and compaction frees their space later anyway.</summary>
    private async Task<Reply> FlushAsync(ImmutableArray<string> buckets, CancellationToken cancellationToken)
    {
        var hasBegun = false;
        foreach (var bucket in buckets)
        {
            var cursor = 0L;
            do
            {
                cancellationToken.ThrowIfCancellationRequested();
                (var error, _, cursor, var count, _) = await Keyspace.DeleteAsync(bucket, cursor);
                hasBegun |= count > 0;
                if (error is null) continue;
                return hasBegun ? Reply.Error(StoreErrors.Unknown($"Some keys may be left. {error.Detail}")) : StoreErrors.ReplyOf(error);
            }
            while (cursor != 0);
        }
        return Reply.Ok;
    }
}
