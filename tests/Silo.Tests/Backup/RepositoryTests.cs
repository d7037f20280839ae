using System.Text.RegularExpressions;
using OrleansKv.Commands.Backup;
using OrleansKv.Commands.Backup.Repositories;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Silo.Linearizable;
using OrleansKv.Silo.Up;
using OrleansKv.Storage.Postgres;
using static OrleansKv.Silo.Backup.RestoreCluster;

namespace OrleansKv.Silo.Backup;

/// <summary><c>kv backup --repository</c>, and <c>kv restore --at</c>.</summary>
[Trait("Part", "long")]
public sealed partial class RepositoryTests(RestoreCluster cluster) : IClassFixture<RestoreCluster>
{
    private readonly string _path = cluster.NewPath();

    private UpApplication Up => cluster.Up;

    [Fact]
    public async Task Each_point_restores_the_writes_deletes_and_expiries_of_its_time_in_every_kind_of_bucket()
    {
        foreach (var kind in Kinds.Keys) await cluster.FillAsync($"all-{kind}", kind, "same", "changed", "deleted");
        var first = await AddAsync("a full backup");
        var before = await ReadAllAsync(Up);
        foreach (var kind in Kinds.Keys)
        {
            await cluster.WriteAsync($"all-{kind}", kind, "changed", 2);
            await cluster.WriteAsync($"all-{kind}", kind, "new", 3);
            await Up.SucceedAsync($"DELETE all-{kind}/keys/deleted");
        }

        await Up.SucceedAsync("PUT all-linearizable/keys/same?ttl=1s", "1");
        await Eventually.TrueAsync(async () => await ReadAsync(Up, "all-linearizable", "same") is ["404"], "the value has expired");
        var second = await AddAsync("an increment");
        var after = await ReadAllAsync(Up);
        await AddAsync("an increment with 0 records");

        Assert.NotEqual(before, after);
        Assert.Equal(before, await RestoredAsync($"--at {first}", ReadAllAsync, "Point 1 of " + first));
        Assert.Equal(after, await RestoredAsync($"--at {second}", ReadAllAsync, "Point 2 of " + second));
        Assert.Contains("has no point up to 2020-01-0", await KvAsync(Up, $"restore {_path} --at 2020-01-02T00:00", 1));

        static async Task<string[]> ReadAllAsync(UpApplication up) =>
        [
            .. (await Task.WhenAll(Kinds.Keys.Select(kind => ReadAsync(up, $"all-{kind}", "same", "changed", "deleted", "new"))))
                .SelectMany(static each => each),
        ];
    }

    [Fact]
    public async Task Drops_deleted_prefixes_new_buckets_and_properties_are_in_an_increment_and_survive_pruning()
    {
        foreach (var kind in (string[])["lww", "linearizable"])
        {
            await cluster.FillAsync($"dropped-{kind}", kind, "k");
            await cluster.FillAsync($"cut-{kind}", kind, "a1", "b1");
        }

        await AddAsync("a full backup");
        foreach (var kind in (string[])["lww", "linearizable"])
        {
            await KvAsync(Up, $"drop dropped-{kind} --yes");
            await KvAsync(Up, $"delete-prefix cut-{kind} a --yes");
            await cluster.WriteAsync($"cut-{kind}", kind, "a2", 2);
        }

        await cluster.FillAsync("later", "counter", "k");
        await KvAsync(Up, "bucket cut-lww ttl=7h");
        await AddAsync("an increment");
        await AddAsync("an increment");
        var expected = await ReadAllAsync(Up);
        Assert.Equal(["404", "404", "404", "1", "2", "404", "1", "2"], expected[..8]);
        Assert.Equal(expected, await RestoredAsync("", ReadAllAsync, "Point 3 of"));

        Assert.Contains("Removed 0 points", await OfflineAsync("--prune 1h"));
        Assert.Contains("Removed 1 points", await OfflineAsync("--prune 1ms"));
        Assert.Equal(4, Directory.GetFiles(_path).Length);
        await AddAsync("an increment");
        Assert.Matches(@"\n +2 .* full .*\n +3 .* changes .*\n +4 .* changes ", await OfflineAsync("--list"));
        Assert.EndsWith("ok", (await OfflineAsync("--verify")).TrimEnd());
        Assert.Equal(expected, await RestoredAsync("", ReadAllAsync, "Point 4 of"));

        static async Task<string[]> ReadAllAsync(UpApplication up) =>
        [
            .. await ReadAsync(up, "dropped-lww", "k"), .. await ReadAsync(up, "dropped-linearizable", "k"),
            .. await ReadAsync(up, "cut-lww", "a1", "b1", "a2"), .. await ReadAsync(up, "cut-linearizable", "a1", "b1", "a2"),
            .. await ReadAsync(up, "later", "k"), (await up.SucceedAsync("GET cut-lww")).Json["ttl"]!.ToString(),
        ];
    }

    [Fact]
    public async Task A_missing_or_damaged_file_never_passes_and_the_next_backup_does_not_build_on_it()
    {
        await cluster.FillAsync("files", "linearizable", "k");
        for (var point = 1; point <= 3; point++) await AddAsync(point == 1 ? "a full backup" : "an increment");
        var files = Directory.GetFiles(_path).Order(StringComparer.Ordinal).ToList();
        Assert.Equal(6, files.Count);
        foreach (var file in files)
        {
            var bytes = await File.ReadAllBytesAsync(file);
            File.Delete(file);
            Assert.Contains(Path.GetFileName(file), await OfflineAsync("--verify", 1));
            await File.WriteAllBytesAsync(file, [.. bytes[..^20], (byte)~bytes[^20], .. bytes[^19..]]);
            Assert.Contains("DAMAGED", await OfflineAsync("--verify", 1));
            await File.WriteAllBytesAsync(file, bytes);
        }

        await OfflineAsync("--verify");
        Assert.Contains("Name the directory", await KvAsync(Up, $"restore {files[2]}", 1));
        File.Delete(files[5]);
        await AddAsync("an increment");
        await OfflineAsync("--verify");

        files[2..4].ForEach(File.Delete);
        Assert.Contains("The point before", await OfflineAsync("--verify", 1));
        Assert.Contains("BROKEN", await OfflineAsync("--list", 1));
        Assert.Contains("Point 4 cannot be read", await KvAsync(Up, $"restore {_path}", 1));
        Assert.Contains("cannot be read", await OfflineAsync("--prune 1ms", 1));
        Assert.Contains("Taking a full backup. The point before", await KvAsync(Up, $"backup {_path}"));
    }

    [Fact]
    public async Task A_whole_missing_point_is_noticed_and_pruning_leaves_the_files_of_a_running_restore()
    {
        await cluster.FillAsync("holes", "lww", "k");
        var (first, second) = (await AddAsync("a full backup"), await AddAsync("an increment"));
        await KvAsync(Up, $"backup {_path} --full");
        await AddAsync("an increment");
        Array.ForEach(Directory.GetFiles(_path, "00000002-*"), File.Delete);

        Assert.Contains("between 1 and 3 are missing", await OfflineAsync("--verify", 1));
        Assert.Contains($"use --at {first}", await KvAsync(Up, $"restore {_path} --at {second} --bucket holes", 1));
        foreach (var at in (string[])[$" --at {first}", ""]) await KvAsync(Up, $"restore {_path}{at} --bucket holes");

        await using (var progress = new RestoreProgress(TextWriter.Null, isTerminal: false, TimeProvider.System))
        await using (var restoring = new RepositorySource(new(_path), PointTime.Parse(first, null, default), new(), new()))
        {
            await restoring.OpenAsync(progress, default);
            Assert.Contains("A restore may be reading", await OfflineAsync("--prune 1ms", 1));
            Assert.Equal(6, Directory.GetFiles(_path, "0*").Length);
        }

        await OfflineAsync("--prune 1ms");
        await OfflineAsync("--verify");
    }

    [Fact]
    public async Task Increments_go_on_through_restarts_and_a_lost_history_brings_a_full_backup_that_says_so()
    {
        using var data = new DataDirectory();
        var settings = new UpSettings(3, 0, data.Settings)
        {
            Configure = static options => options with
            {
                Ring = options.Ring with { KeyRanges = 16 },
                Changes = options.Changes with { MaxBackupBytes = 4_096 },
            },
        };
        await using (var up = await UpApplication.StartAsync(settings, default))
        {
            await up.SucceedAsync("PUT b", HttpCalls.Linearizable);
            await AddAsync("a full backup", up);
            await up.Cluster.KillAsync("node-3");
            await Eventually.TrueAsync(async () => (await up.SendAsync("PUT b/keys/first", "1")).Status == 204, "a write passes");
            await AddAsync("an increment with 1 records", up);
            await up.SucceedAsync("PUT b/keys/second", "2");
        }

        await using var again = await UpApplication.StartAsync(settings, default);
        await AddAsync("an increment", again);
        Assert.Equal(["1", "2"], await RestoredAsync("", static up => ReadAsync(up, "b", "first", "second"), "Point 3 of"));
        Assert.Contains("Use a new directory", await KvAsync(Up, $"backup {_path}", 1));

        // The nodes trim twice a second, so an increment may still be in time.
        await Eventually.TrueAsync(
            async () =>
            {
                await Task.WhenAll(Enumerable.Range(0, 100).Select(i => again.SucceedAsync($"PUT b/keys/{new string('k', 500)}{i}", "3")));
                return (await KvAsync(again, $"backup {_path}")).Contains("Taking a full backup. The cluster no longer has the history");
            },
            "the history is trimmed");
        await OfflineAsync("--verify");
    }

    [Fact]
    public async Task Backups_through_a_pipe_and_points_under_transfers_have_the_exact_sum()
    {
        const int Accounts = 20, Rounds = 3;
        await Up.SucceedAsync("PUT bank", HttpCalls.Linearizable);
        using var stop = new CancellationTokenSource();
        var transfers = Task.WhenAll(Enumerable.Range(0, 8).Select(seed => Task.Run(async () =>
        {
            for (var random = new Random(seed); !stop.IsCancellationRequested;)
            {
                var from = random.Next(Accounts);
                var operations = new[] { (from, -7), ((from + random.Next(1, Accounts)) % Accounts, 7) }
                    .Select(static each => $$"""{"op":"increment","bucket":"bank","key":"{{each.Item1}}","by":{{each.Item2}}}""");
                await Up.SucceedAsync("POST ../transactions", $$"""{"operations":[{{string.Join(',', operations)}}]}""");
            }
        })));
        var sources = new List<string>();
        for (var round = 0; round < Rounds; round++)
        {
            sources.Add(await cluster.BackUpAsync());
            sources.Add($"{_path} --at {await AddAsync(round == 0 ? "a full backup" : "an increment")}");
        }

        await stop.CancelAsync();
        await transfers;
        var states = new HashSet<string>();
        foreach (var (i, source) in sources.Index())
        {
            var pipe = i == 0 ? new Pipe(await File.ReadAllBytesAsync(source)) : null;
            await KvAsync(Up, $"restore {(pipe is null ? source : "-")} --bucket bank --as bank-{i}", input: pipe);
            var balances = await ReadAsync(Up, $"bank-{i}", Enumerable.Range(0, Accounts).Select(static account => $"{account}"));
            Assert.Equal(
                0, balances.Sum(static text => text is "404" ? 0 : long.Parse(text, System.Globalization.CultureInfo.InvariantCulture)));
            states.Add(string.Join(' ', balances));
        }

        Assert.True(states.Count > Rounds, "The transfers stood still.");
    }

    [Fact]
    public async Task Changed_values_that_fill_several_pages_of_a_range_are_all_in_an_increment()
    {
        using var data = new DataDirectory();
        await using var up = await UpApplication.StartAsync(new UpSettings(1, 0, data.Settings).WithKeyRanges(8), default);
        await up.SucceedAsync("PUT large", HttpCalls.Linearizable);
        await AddAsync("a full backup", up);
        var keys = Enumerable.Range(0, 40).Select(static i => $"k{i}").ToList();
        foreach (var key in keys) await up.SucceedAsync($"PUT large/keys/{key}", key.PadRight(900_000));

        await AddAsync("an increment with 40 records", up);
        await KvAsync(up, $"restore {_path} --bucket large --as copy");
        Assert.Equal(keys, (await ReadAsync(up, "copy", keys)).Select(static value => value.TrimEnd()));
    }

    [Theory]
    [InlineData("--stream")]
    [InlineData("--repository")]
    public async Task A_limit_on_the_size_of_files_is_an_error_and_leaves_no_file(string how)
    {
        Directory.CreateDirectory(_path);
        string[] backup = ["dotnet", typeof(KvCommandLine).Assembly.Location, "backup", $"{_path}/target", how, "--url", Up.Url];
        var limited = new ChildProgram(["sh", "-c", "ulimit -f 0 && exec \"$@\"", "sh", .. backup]);
        // Otherwise .NET maps its code through a file, and cannot start under so low a limit.
        limited.Environment["DOTNET_EnableWriteXorExecute"] = "0";

        var (code, _, error) = await limited.RunAsync();
        Assert.Equal(1, code);
        Assert.Contains("larger than the file system or 'ulimit -f' allows", error);
        Assert.Empty(Directory.GetFiles(_path, "*", SearchOption.AllDirectories));
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task Points_of_Postgres_stores_restore_by_their_time_also_with_a_node_down()
    {
        var server = new PostgresServer();
        await server.InitializeAsync();
        try
        {
            var store = new StoreSettings(StoreKind.Postgres) { ConnectionString = server.ConnectionString };
            await using var up = await StartAsync(new UpSettings(3, 0, store));
            await up.SucceedAsync("PUT rows", Kinds["linearizable"]);
            foreach (var key in (string[])["changed", "deleted"]) await up.SucceedAsync($"PUT rows/keys/{key}", "1");
            var first = await AddAsync("a full backup", up);
            await up.SucceedAsync("PUT rows/keys/changed", "2");
            await up.SucceedAsync("DELETE rows/keys/deleted");
            await up.Cluster.KillAsync("node-2");
            var second = await AddAsync("an increment with 2 records", up);

            await KvAsync(up, $"restore {_path} --at {second} --bucket rows --as copy");
            Assert.Equal(["2", "404"], await ReadAsync(up, "copy", "changed", "deleted"));
            await KvAsync(up, $"restore {_path} --at {first} --bucket rows --replace --yes");
            Assert.Equal(["1", "1"], await ReadAsync(up, "rows", "changed", "deleted"));
        }
        finally
        {
            await server.DisposeAsync();
        }
    }

    [Theory]
    [InlineData("--every 10s", "--every needs --follow")]
    [InlineData("--follow --every 999ms", "must be 1s to 7d")]
    [InlineData("--follow --every 169h", "must be 1s to 7d")]
    [InlineData("--prune 14", "--prune must be")]
    [InlineData("--list --follow", "takes no other option")]
    [InlineData("--verify --prune 1d", "takes no other option")]
    [InlineData("--repository --stream", "A repository is a directory")]
    public async Task Options_that_do_not_fit_are_refused_and_make_no_directory(string options, string reason)
    {
        Assert.Contains(reason, await OfflineAsync(options, 2));
        Assert.False(Directory.Exists(_path));
    }

    [Fact]
    public async Task A_directory_without_points_is_no_repository_and_a_file_has_no_times()
    {
        foreach (var options in (string[])["--list", "--prune 1d"]) Assert.Contains("is not a repository", await OfflineAsync(options, 1));
        Assert.Contains("--at needs", await KvAsync(Up, $"restore {await cluster.BackUpAsync()} --at 14:05", 2));
    }

    [GeneratedRegex(@"Point \d+ of (\S+):")]
    private static partial Regex Added();

    /// <summary>Adds a point, and returns its time.</summary>
    private async Task<string> AddAsync(string expected, UpApplication? of = null)
    {
        var said = await KvAsync(of ?? Up, $"backup {_path} --repository");
        Assert.Contains(expected, said);
        return Added().Match(said).Groups[1].Value;
    }

    private async Task<string> OfflineAsync(string options, int code = 0)
    {
        var said = new StringWriter();
        var console = new DataConsole { Input = Stream.Null, Output = Stream.Null, Error = said };
        Assert.True(
            code == await KvCommandLine.RunAsync(["backup", _path, .. options.Split(' ')], said, said, console), $"{options}: {said}");
        return said.ToString();
    }

    /// <summary>Restores into a new cluster, and reads that.</summary>
    private async Task<string[]> RestoredAsync(string options, Func<UpApplication, Task<string[]>> read, string named)
    {
        using var data = new DataDirectory();
        await using var target = await StartAsync(new UpSettings(3, 0, data.Settings));
        Assert.Contains(named, await KvAsync(target, $"restore {_path} {options}".TrimEnd()));
        return await read(target);
    }

    private sealed class Pipe(byte[] bytes) : MemoryStream(bytes)
    {
        public override bool CanSeek => false;
    }
}
