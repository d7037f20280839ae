namespace OrleansKv.Benchmarks.Peers;

/// <summary>A kind of work that <c>bench against</c> gives to each side, as scripts for <c>wrk</c>.</summary>
/// <param name="Name">On the command line and in the tables. Its bucket has this name too.</param>
/// <param name="Bucket">The bucket's properties, as JSON members.</param>
/// <param name="Operation">What each request does.</param>
internal sealed record AgainstRow(string Name, string Bucket, Operation Operation)
{
    public static readonly AgainstRow[] All =
    [
        new("insert", PeerRow.Siblings, Operation.Put) { HasNewKeys = true },
        new("overwrite", PeerRow.Lww, Operation.Put),
        new("create", PeerRow.Siblings, Operation.Create) { HasNewKeys = true },
        new("read", PeerRow.Siblings, Operation.Read),
        new("one-caller", PeerRow.Lww, Operation.Put) { Connections = 1 },
        new("copy", PeerRow.Siblings, Operation.Put) { IsOptional = true, HasNewKeys = true, CostsCopy = true },
        new("write-linearizable", PeerRow.Linearizable, Operation.Put) { IsOptional = true },
        new("read-linearizable", PeerRow.Linearizable, Operation.Read) { IsOptional = true },
        new("bulk", PeerRow.Siblings, Operation.Put) { IsOptional = true, HasNewKeys = true, Connections = 6, KeysAtOnce = 100 },
        new("transaction", PeerRow.Linearizable, Operation.IncrementAccounts) { IsOptional = true },
        new("redis-set", PeerRow.Linearizable, Operation.Put) { IsOptional = true, SpeaksResp = true },
        new("redis-get", PeerRow.Linearizable, Operation.Read) { IsOptional = true, SpeaksResp = true },
        new("redis-mget", PeerRow.Linearizable, Operation.ReadMany) { IsOptional = true, SpeaksResp = true },
    ];

    private static readonly string Base64Value = Convert.ToBase64String(Workload.Value);

    public int Connections { get; init; } = PeerRow.Many;

    public int KeysAtOnce { get; init; } = 1;

    public bool HasNewKeys { get; init; }

    /// <summary>Each node gets only the keys of which it is the first home replica, as from a client that knows the ring.</summary>
    public bool GoesToFirstReplica { get; init; }

    /// <summary>One node takes all requests. The processor time is that of the next node, which only stores copies.</summary>
    public bool CostsCopy { get; init; }

    /// <summary>The load generator of <c>bench peers</c> sends it to the Redis ports. These rows share one bucket.</summary>
    public bool SpeaksResp { get; init; }

    /// <summary>It runs only on request, and an earlier commit may lack its feature.</summary>
    public bool IsOptional { get; init; }

    public string Path => $"/v1/buckets/{Name}/keys";

    /// <summary>Reads or overwrites the key "0".</summary>
    public string EtcdScript => Operation == Operation.Read
        ? """wrk.method, wrk.path, wrk.body = "POST", "/v3/kv/range", '{"key":"MA=="}'"""
        : $$"""wrk.method, wrk.path, wrk.body = "POST", "/v3/kv/put", '{"key":"MA==","value":"{{Base64Value}}"}'""";

    /// <summary>Runs with different numbers have different new keys.</summary>
    /// <remarks><paramref name="keys"/>: those to choose from, unless the row has new ones.</remarks>
    public string Script(int run, int[] keys)
    {
        if (KeysAtOnce > 1) return BulkScript(run);
        if (Operation == Operation.IncrementAccounts) return TransactionScript(run);
        var condition = Operation == Operation.Create ? @"If-None-Match: *\r\n" : "";
        var (method, rest) = Operation == Operation.Read ? ("GET", @"\r\n")
            : ("PUT", $@"Content-Type: text/plain\r\nContent-Length: {Workload.ValueBytes}\r\n\r\n{new string('v', Workload.ValueBytes)}");
        var key = HasNewKeys ? $"'{run}-' .. n" : $"keys[math.random({keys.Length})]";
        return $"""
            math.randomseed({run})
            local n, keys = 0, {$"{{{string.Join(',', keys)}}}"}
            request = function()
              n = n + 1
              return "{method} {Path}/" .. {key} .. " HTTP/1.1\r\nHost: localhost\r\n{condition}{rest}"
            end
            """;
    }

    /// <summary>Three runs in a row load the three nodes together. Each has its own accounts, so transactions seldom conflict.</summary>
    private string TransactionScript(int run) => $$"""
        local n, headers = 0, {["Content-Type"] = "application/json"}
        local function increment(by)
          n = (n + 1) % {{Workload.Keys}}
          return '{"op":"increment","bucket":"{{Name}}","key":"{{run % 3}}-' .. n .. '","by":' .. by .. '}'
        end
        request = function()
          return wrk.format("POST", "/v1/transactions", headers, '{"operations":[' .. increment(-1) .. ',' .. increment(1) .. ']}')
        end
        """;

    /// <summary>The answer is 200 even if some puts failed, so the script counts their statuses.</summary>
    private string BulkScript(int run) => $$"""
        local n, headers = 0, {["Content-Type"] = "application/json", Prefer = "return=minimal"}
        request = function()
          local puts = {}
          for i = 1, {{KeysAtOnce}} do
            n = n + 1
            puts[i] = '{"key":"{{run}}-' .. n .. '","value":"{{Base64Value}}"}'
          end
          return wrk.format("POST", "{{Path}}", headers, '{"puts":[' .. table.concat(puts, ",") .. ']}')
        end
        response = function(_, _, body)
          if select(2, body:gsub('"status":20', '')) == {{KeysAtOnce}} then return end
          io.stderr:write("a put of a bulk write failed: ", body)
          os.exit(1)
        end
        """;
}
