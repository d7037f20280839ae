using OrleansKv.Commands.Data.FromRedis;
using static OrleansKv.Redis.Import.ImportTarget;

namespace OrleansKv.Redis.Import;

/// <summary>Imports from running servers.</summary>
public sealed partial class RedisImportTests
{
    [Theory]
    [InlineData("--repl-diskless-sync yes", "+sync +replconf", false)]
    [InlineData("--repl-diskless-sync no", "+@all", false)]
    [InlineData("--rename-command SYNC hidden", "+@all", true)]
    [InlineData("", "+@all -@dangerous", true)]
    public async Task A_server_imports_equal_with_or_without_SYNC(string settings, string rights, bool isScanned)
    {
        using var source = new SourceServer(settings);
        source.Fill().Run($"DEBUG POPULATE 300; ACL SETUSER alice on >s3/c@ret ~* {rights}");
        var said = await target.ImportEqualAsync(source, $"redis://alice:s3%2Fc@ret@127.0.0.1:{source.Port}");
        Assert.Equal(isScanned, said.Contains("no snapshot"));
        Assert.DoesNotMatch("alice|s3", said);
    }

    [Fact]
    public async Task A_server_that_withholds_keys_fails_the_import_and_no_credential_is_printed()
    {
        using var source = new SourceServer();
        source.Run("MSET a 1 b 2; ACL SETUSER alice on >secret ~a +@read; ACL SETUSER bob on >secret ~* +scan; CONFIG SET requirepass x");
        (string Url, int Code, string Said)[] cases =
        [
            ("redis://HOST", 1, "needs a password"), ("redis://alice:secret2@HOST", 1, "WRONGPASS"),
            ("redis://alice:secret@HOST", 1, "which databases"), ("redis://alice:secret@HOST/0", 1, "key \"b\": the server refused"),
            ("redis://bob:secret@HOST/0", 1, "refused DUMP"), ("redis:/alice:secret@HOST", 2, "A URL must"),
            ("alice:secret@HOST", 2, "A URL must"), ("redis://HOST?password=secret", 2, "A URL must"),
            ("redis://alice:secret@HOST --redis-ca ca.crt", 2, "with TLS"),
        ];
        foreach (var (url, code, expected) in cases)
        {
            var said = await target.ImportAsync(code, url.Replace("HOST", $"127.0.0.1:{source.Port}"));
            Assert.Contains(expected, said);
            Assert.DoesNotMatch("alice|bob|secret", said);
        }
    }

    [Theory]
    [InlineData("redis://h", null, "redis://h:6379  ")]
    [InlineData("valkeys://pw@[::1]:65535/3", null, "rediss://[::1]:65535/3  pw")]
    [InlineData("redis://u@h/", "pw", "redis://h:6379 u pw")]
    [InlineData("redis://:a/b#c?:%25@h", "other", "redis://h:6379  a/b#c?:%")]
    public void A_URL_is_read_as_people_write_it(string text, string? password, string expected)
    {
        var url = RedisUrl.Parse(text, password);
        Assert.Equal(expected, $"{url} {url.User} {url.Password}");
        Assert.Equal("User *** has no right", (url with { User = "u" }).Redact("User u has no right"));
    }

    [Theory]
    [InlineData("")]
    [InlineData(" --scan")]
    public async Task A_URL_picks_a_database_and_databases_never_share_a_bucket(string flag)
    {
        using var source = new SourceServer();
        source.Run("SET a 0; SELECT 15; SET b 15");
        Assert.Contains("there are several", await target.ImportAsync(1, $"{source.Url} --bucket db0{flag}"));
        Assert.Contains("db0 to db19", await target.ImportAsync(1, $"{source.Url}/0 --bucket other{flag}"));
        Assert.Contains("no database 16", await target.ImportAsync(1, $"{source.Url}/16{flag}"));
        await target.ImportAsync(0, $"{source.Url}/15{flag}");
        Assert.Equal(":0; +OK; *1 $1 b", await target.RunAsync("DBSIZE; SELECT 15; KEYS *"));
        await target.ImportAsync(0, $"{source.Url}/15 --bucket db0{flag}");
        Assert.Equal("*1 $1 b", await target.RunAsync("KEYS *"));
    }

    [Fact]
    public async Task A_scan_names_search_indexes_and_says_if_it_may_not_see_functions()
    {
        // ROLE stands in for the search module's command: it also takes no argument, and answers an array.
        using var source = new SourceServer("--rename-command ROLE FT._LIST");
        source.Run("SET a 1; ACL SETUSER alice on >secret ~* +@read");
        Assert.Contains("search index 'master' is left out", await target.ImportAsync(1, $"{source.Url} --scan"));
        Assert.Contains("FUNCTION LIST", await target.ImportAsync(0, $"redis://alice:secret@127.0.0.1:{source.Port}/0 --scan"));
    }

    [Fact]
    public async Task A_replica_without_a_link_to_its_primary_fails_the_import()
    {
        using SourceServer primary = new(), replica = new();
        primary.Run("MSET a new b new; CONFIG SET requirepass x");
        replica.Run($"SET a old; REPLICAOF 127.0.0.1 {primary.Port}");
        Assert.Contains("without a link to its primary", await target.ImportAsync(1, replica.Url));
        Assert.Equal("*2 $3 old $-1", await target.RunAsync("MGET a b"));
    }

    [Fact]
    public async Task A_server_with_TLS_must_be_trusted()
    {
        using var source = new SourceServer();
        var (port, folder) = (TestPorts.Free(), $"{source.Folder}/certs");
        await KvAsync(0, $"certs {folder} --nodes a");
        var (authority, certificate, key) = ($"{folder}/ca.crt", $"{folder}/a/tls.crt", $"{folder}/a/tls.key");
        source.Run($"SET a 1; CONFIG SET tls-ca-cert-file {authority} tls-cert-file {certificate} tls-key-file {key} tls-port {port}");
        var from = $"rediss://127.0.0.1:{port} --redis-cert {certificate} --redis-key {key}";
        Assert.Contains("certificate is invalid", await target.ImportAsync(1, from));
        Assert.Contains("use rediss://", await target.ImportAsync(1, $"redis://127.0.0.1:{port}"));
        Assert.DoesNotContain("no snapshot", await target.ImportEqualAsync(source, $"{from} --redis-ca {authority}"));
        await target.ImportEqualAsync(source, $"{from} --redis-ca {authority} --scan");
    }

    [Fact]
    public async Task A_Redis_Cluster_is_whole_only_with_each_of_its_shards()
    {
        const string settings = "--cluster-enabled yes --cluster-node-timeout 300000 --cluster-port";
        var bus = TestPorts.Free(2);
        using SourceServer first = new($"{settings} {bus}"), second = new($"{settings} {bus + 1}");
        second.Run("CLUSTER ADDSLOTSRANGE 8192 16383");
        first.Run($"CLUSTER ADDSLOTSRANGE 0 8191; CLUSTER MEET 127.0.0.1 {second.Port} {bus + 1}");
        await Eventually.TrueAsync(
            () => Task.FromResult(!first.Client.Call("SET", "b", "1").IsError && !second.Client.Call("SET", "a", "2").IsError), "it is up");
        Assert.Contains($"other shards to the command: {second.Url}", await target.ImportAsync(1, first.Url));
        await target.ImportAsync(0, $"{first.Url} {second.Url} --scan");
        Assert.Equal("*2 $1 2 $1 1", await target.RunAsync("MGET a b"));
        Assert.Contains("refuses CLUSTER NODES", await target.ImportAsync(1, first.Run("ACL SETUSER default -cluster -info").Url));
    }
}
