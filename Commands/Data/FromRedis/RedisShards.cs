namespace OrleansKv.Commands.Data.FromRedis;

/// <summary>Tells whether the servers of an import have all keys. It connects to no node that the user did not name.</summary>
internal sealed class RedisShards
{
    private readonly Dictionary<string, string> _addressOfPrimary = [];
    private readonly HashSet<string> _named = [];
    private string? _doubt;

    /// <summary>Why keys may be missing; null if each shard was named, and no replica has lost its primary.</summary>
    public string? Problem
    {
        get
        {
            var missing = _addressOfPrimary.Where(shard => !_named.Contains(shard.Key)).Select(static shard => shard.Value).ToList();
            return missing.Count == 0 ? _doubt
                : $"This is only a part of a Redis Cluster. Add its other shards to the command: {string.Join(' ', missing.Order())}";
        }
    }

    public void Note(RedisConnection server, RedisUrl url)
    {
        // No ACL can forbid HELLO.
        var mode = server.Call("HELLO", "2").FieldOf("mode")?.Text;
        if (mode == "sentinel") throw new CommandException("This is a Sentinel, which has no keys. Name the primary that it watches.");
        // Such a replica refuses SYNC, but a scan reads what it has, which is nothing after a restart.
        if (server.Call("INFO", "replication").Text.Contains("master_link_status:down", StringComparison.Ordinal))
            _doubt = $"{url} is a replica without a link to its primary, so keys may be missing or old. Import from the primary.";
        if (mode != "cluster" && !server.Call("INFO", "cluster").Text.Contains("cluster_enabled:1", StringComparison.Ordinal)) return;
        var isListed = false;
        foreach (var line in server.Call("CLUSTER", "NODES").Text.Split('\n', StringSplitOptions.TrimEntries))
        {
            if (line.Split(' ') is not [var id, var address, var flags, var primary, _, _, _, _, .. var slots]) continue;
            if (slots.Length > 0) _addressOfPrimary[id] = $"redis{(url.IsTls ? "s" : "")}://{address.Split('@')[0]}";
            if (slots.Any(static slot => slot.StartsWith('[')))
                _doubt = "The Redis Cluster is moving slots, so keys may be missing. Import again when that has ended.";
            if (!flags.Split(',').Contains("myself")) continue;
            _named.Add(primary == "-" ? id : primary);
            isListed = true;
        }

        if (!isListed) _doubt = $"{url} is one node of a Redis Cluster, and refuses CLUSTER NODES. Other shards may be missing.";
    }
}
