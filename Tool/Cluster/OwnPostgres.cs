using System.Security.Cryptography;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Processes;
using OrleansKv.Storage.Files;
using static OrleansKv.Tool.Cluster.ShellFiles;

namespace OrleansKv.Tool.Cluster;

/// <summary>A PostgreSQL server in a cluster's directory. It listens on loopback, with a random password.</summary>
internal sealed class OwnPostgres(string data)
{
    private static readonly string[] Versioned = ["/usr/lib/postgresql", "/usr/local/lib/postgresql"];
    private readonly string _home = Path.Combine(data, "postgres");

    public bool Exists => Directory.Exists($"{_home}/data");

    private static string Bin =>
        Versioned.Where(Directory.Exists).SelectMany(static root => Directory.GetDirectories(root).Order())
            .Concat(["/usr/local/pgsql", "/usr/local", "/usr"]).Select(static root => $"{root}/bin")
            .FirstOrDefault(static bin => File.Exists($"{bin}/initdb")) ?? throw new CommandException("PostgreSQL is not installed.");

    /// <summary>Installs, creates and starts it as far as needed. Returns the connection string.</summary>
    public async Task<string> PrepareAsync(int? port)
    {
        using var install = Process.Start("bash", [Path.Combine(AppContext.BaseDirectory, "infra", "postgres", "install.sh")]);
        await install.WaitForExitAsync();
        if (install.ExitCode != 0) throw new CommandException("PostgreSQL is not installed.");
        var password = $"{_home}/password";
        if (!File.Exists($"{_home}/data/PG_VERSION"))
        {
            DurableFiles.CreateDirectory(_home, isPrivate: true);
            LetPass(new(data));
            // By default, the directory lies in that of `kv up`.
            if (Directory.GetParent(data) is { } parent && File.Exists($"{parent.FullName}/nodes.json")) LetPass(parent);
            Write(password, RandomNumberGenerator.GetHexString(32, lowercase: true));
            if (Environment.IsPrivilegedProcess) await Programs.RunAsync(Programs.Piped("chown", "-R", "postgres", _home));
            if ((await RunAsync("test", "-r", password)).Code != 0)
                throw new CommandException($"the user postgres cannot reach {_home}: name another directory with --data.");
            var (code, said) = await RunAsync(
                $"{Bin}/initdb", "-D", $"{_home}/data", "-U", "kv", "-E", "UTF8", "-A", "scram-sha-256", "--pwfile", password);
            Write($"{data}/initdb.log", said);
            if (code != 0) throw new CommandException($"initdb failed: see {data}/initdb.log.");
        }
        Write($"{_home}/port", $"{port ??= 54329}");
        if (!await ControlAsync("status")) await StartAsync();
        return $"Host=127.0.0.1;Port={port};Username=kv;Password={File.ReadAllText(password).Trim()};Database=postgres";
    }

    public async Task StartAsync()
    {
        var options = $"-p {File.ReadAllText($"{_home}/port").Trim()} -h 127.0.0.1 -k {Quote(_home)}";
        if (!await ControlAsync("-t", "30", "-l", $"{_home}/log", "-o", options, "start"))
            throw new CommandException($"PostgreSQL could not be started.\n{Tail($"{_home}/log", 5)}");
    }

    public Task StopAsync(string mode = "fast") =>
        File.Exists($"{_home}/data/postmaster.pid") ? ControlAsync("-m", mode, "stop") : Task.CompletedTask;

    /// <summary>Lets the user postgres pass through a directory of root, if that opens nothing in it to other users.</summary>
    private static void LetPass(DirectoryInfo directory)
    {
        if (!Environment.IsPrivilegedProcess || OperatingSystem.IsWindows()) return;
        if (directory.EnumerateFileSystemInfos().All(static each => !each.UnixFileMode.HasFlag(UnixFileMode.OtherRead)))
            directory.UnixFileMode |= UnixFileMode.OtherExecute;
    }

    private async Task<bool> ControlAsync(params string[] words) =>
        (await RunAsync([$"{Bin}/pg_ctl", "-D", $"{_home}/data", "-w", .. words])).Code == 0;

    /// <summary>PostgreSQL refuses to run as root, so root runs it as the user of Debian's package.</summary>
    private static Task<(int Code, string Said)> RunAsync(params string[] words) => Programs.RunAsync(Environment.IsPrivilegedProcess
        ? Programs.Piped("su", "-s", "/bin/bash", "postgres", "-c", string.Join(' ', words.Select(Quote)))
        : Programs.Piped(words[0], words[1..]));
}
