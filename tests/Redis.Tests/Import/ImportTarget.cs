using System.Text.RegularExpressions;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Redis.Differential;
using OrleansKv.Silo;

namespace OrleansKv.Redis.Import;

/// <summary>A node to import into. None of its limits is the default, so an import has to ask for them.</summary>
public sealed class ImportTarget : IAsyncLifetime
{
    public const int MaxValueBytes = 300_000;

    public RedisCluster Cluster { get; private set; } = null!;

    public static string[] UnfitIn(string said) => [.. Regex.Matches(said, ", key \"(.*)\"…?: ").Select(m => m.Groups[1].Value).Order()];

    /// <summary>Runs a command, checks its exit code, and returns what it said.</summary>
    public static async Task<string> KvAsync(int exitCode, string line, Stream? input = null)
    {
        using var said = new StringWriter();
        var console = new DataConsole { Input = input ?? Stream.Null, Output = Stream.Null, Error = said };
        var code = await Task.Run(() => KvCommandLine.RunAsync(line.Split(' '), said, said, console));
        Assert.True(code == exitCode, $"It ended with {code}: {said}");
        return $"{said}";
    }

    public Task<string> ImportAsync(int exitCode, string arguments, Stream? input = null) =>
        KvAsync(exitCode, $"import {arguments} --url {Cluster.Url}", input);

    public async Task<string> RunAsync(string commands)
    {
        using var client = await Cluster.ConnectAsync();
        return await client.RunAsync(commands);
    }

    public async Task FlushAsync() => Assert.Equal("+OK", await RunAsync("FLUSHALL"));

    public async Task InitializeAsync() => Cluster = await RedisCluster.StartAsync(1, static up => up with
    {
        Redis = new() { BucketPrefix = "db", Databases = 20 },
        Configure = static node => node with
        {
            Ring = node.Ring with { KeyRanges = 16 },
            Coordination = node.Coordination with { MaxValueBytes = MaxValueBytes, RequestTimeout = TimeSpan.FromSeconds(25) },
        },
    });

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    /// <summary>Imports into empty databases, and compares all keys through both Redis ports.</summary>
    internal async Task<string> ImportEqualAsync(SourceServer source, string arguments, Stream? input = null, string[]? unfit = null)
    {
        await FlushAsync();
        unfit ??= source.Unfit;
        var said = await ImportAsync(unfit.Length == 0 ? 0 : 1, arguments, input);
        Assert.True(unfit.SequenceEqual(UnfitIn(said)), said);
        using var ours = new Pipeline(Cluster.PortOf(0));
        foreach (var database in new[] { "15", "0" })
        {
            var names = NamesOf(source.Client, database).Except(unfit).ToList();
            Assert.Equal(names, NamesOf(ours, database));
            foreach (var name in names)
            {
                Assert.Equal(ValueOf(source.Client, name), ValueOf(ours, name));
                if (source.Client.Call("PEXPIRETIME", name) is { IsError: false } exact)
                    Assert.Equal(exact.Text, ours.Call("PEXPIRETIME", name).Text);
                else Assert.InRange(long.Parse(source.Client.Call("TTL", name).Text) - long.Parse(ours.Call("TTL", name).Text), -30, 30);
            }
        }

        return said;
    }

    private static IEnumerable<string> NamesOf(Pipeline server, string database) =>
        server.Send([["SELECT", database], ["KEYS", "*"]])[1].Items.Select(static name => name.Text).Order(StringComparer.Ordinal);

    private static string[] ValueOf(Pipeline server, string name)
    {
        var type = server.Call("TYPE", name).Text;
        var items = type switch
        {
            "list" => Texts("LRANGE", name, "0", "-1"),
            "set" => Texts("SMEMBERS", name).Order(StringComparer.Ordinal),
            "hash" => Texts("HGETALL", name).Chunk(2).Select(static pair => $"{pair[0]}={pair[1]}").Order(StringComparer.Ordinal),
            // Releases print the same number with different digits.
            "zset" => Texts("ZRANGE", name, "0", "-1", "WITHSCORES").Chunk(2)
                .Select(static pair => $"{pair[0]}={double.Parse(pair[1].Replace("inf", "Infinity")):R}"),
            _ => Texts("GET", name),
        };
        return [name, type, .. items];

        IEnumerable<string> Texts(params string[] command) => server.Call(command).Leaves.Select(static leaf => leaf.Text);
    }
}
