using OrleansKv.Redis.Import;
using static OrleansKv.Redis.Collections.LargeKeys;
using static OrleansKv.Redis.Import.ImportTarget;

namespace OrleansKv.Redis.Collections;

/// <summary>Large collections on their way from one cluster to another.</summary>
[Collection(RedisCluster.Name)]
public sealed class LargeCopyTests : IAsyncLifetime
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("kv-large-");
    private RedisCluster _source = null!, _target = null!;
    private RespClient _writer = null!, _reader = null!;

    public async Task InitializeAsync()
    {
        (_source, _target) = (await RedisCluster.StartAsync(1), await RedisCluster.StartAsync(1));
        (_writer, _reader) = (await _source.ConnectAsync(), await _target.ConnectAsync());
    }

    public async Task DisposeAsync()
    {
        _writer.Dispose();
        _reader.Dispose();
        await _source.DisposeAsync();
        await _target.DisposeAsync();
        _root.Delete(recursive: true);
    }

    [Fact]
    public async Task A_restore_point_has_all_pages_and_takes_a_key_back_whose_pages_are_gone()
    {
        var points = Path.Combine(_root.FullName, "points");
        await _writer.FillAsync("ZADD", "z", Count / 2);
        await KvAsync(0, $"backup {points} --repository --url {_source.Url}");
        await _writer.FillAsync("ZADD", "z", Count / 2, from: Count / 2);
        await KvAsync(0, $"backup {points} --url {_source.Url}");
        await KvAsync(0, $"restore {points} --url {_target.Url}");
        await _reader.ExpectAsync("ZRANGE", "z");
        Assert.Equal($":{Count}", await _reader.RunAsync("ZINTERCARD 2 z z"));

        await _writer.RunAsync("DEL z");
        await _source.AwaitBytesAsync(0);
        await KvAsync(0, $"restore {points} --bucket redis-0 --replace --yes --url {_source.Url}");
        await _writer.ExpectAsync("ZRANGE", "z");
    }

    [Fact]
    [Trait("Part", "long")]
    public async Task A_copy_shows_only_whole_states_while_its_source_changes_and_can_be_promoted()
    {
        await _writer.FillAsync("RPUSH", "q");
        await KvAsync(0, $"replicate add west --to {_target.Url} --buckets redis-0 --url {_source.Url}");
        await KvAsync(0, $"replicate wait west --url {_source.Url}");
        await _reader.ExpectAsync("LRANGE", "q");
        for (var round = 0; round < 20; round++)
        {
            await _writer.FillAsync("RPUSH", "q", 500, from: Count + (500 * round));
            await _writer.RunAsync("LTRIM q 500 -1");
            Assert.StartsWith("*", await _reader.CallAsync("LRANGE", "q", "0", "-1"), StringComparison.Ordinal);
        }

        await KvAsync(0, $"replicate wait west --url {_source.Url}");
        await KvAsync(0, $"replicate verify west --url {_source.Url}");
        await _target.AwaitBytesAsync(Count * 120);
        await KvAsync(0, $"replicate promote west --url {_target.Url}");
        await _reader.FillAsync("RPUSH", "q", 1, from: Count + 10_000);
        await _reader.ExpectAsync("LRANGE", "q", Count + 1, from: 10_000);
    }

    [Fact]
    public async Task An_RDB_file_with_large_keys_imports_and_a_second_run_changes_nothing()
    {
        using var server = new SourceServer();
        using (var filler = await RespClient.ConnectAsync(server.Port))
            foreach (var command in (string[])["RPUSH", "SADD", "HSET", "ZADD"]) await filler.FillAsync(command, command);
        var file = server.Save();
        await KvAsync(0, $"import {file} --url {_target.Url}");
        await _reader.ExpectAsync("LRANGE", "RPUSH");
        await _reader.ExpectAsync("ZRANGE", "ZADD");
        Assert.Equal($":{Count}; $4 7000", await _reader.RunAsync($"SINTERCARD 1 SADD; HGET HSET {NameOf(7_000)}"));

        await _reader.RunAsync("WATCH RPUSH SADD HSET ZADD");
        await KvAsync(0, $"import {file} --url {_target.Url}");
        Assert.Equal("+OK; *0", await _reader.RunAsync("MULTI; EXEC"));
    }
}
