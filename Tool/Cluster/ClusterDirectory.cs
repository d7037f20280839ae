using OrleansKv.Commands.Processes;
using OrleansKv.Node;
using static OrleansKv.Tool.Cluster.ShellFiles;

namespace OrleansKv.Tool.Cluster;

/// <summary>Options of <c>up</c>. <c>Postgres</c> is a connection string, or empty for seeds. <c>Silo</c> is a program.</summary>
internal sealed record ClusterSettings(
    int Nodes, int Port, int SiloPort, int GatewayPort, string Postgres, string Fsync, string Silo, int RedisPort = 0);

/// <summary>
/// The configuration of a cluster. up.options and up.variables keep the options and variables of <c>up</c>. nodes.list has a line for each
/// node: its name, its place in the rows of ports, and the settings with which it was added.
/// </summary>
internal sealed class ClusterDirectory(string data)
{
    private static readonly string[] Logging =
    [
        "Logging__LogLevel__Default=Warning", "Logging__Console__FormatterName=simple",
        "Logging__Console__FormatterOptions__TimestampFormat=HH:mm:ss.fff ",
    ];

    /// <summary>The names of this process's <c>Kv__</c> variables.</summary>
    public static IEnumerable<string> Variables =>
        Environment.GetEnvironmentVariables().Keys.Cast<string>().Where(static name => Regex.IsMatch(name, @"(?i)^Kv__[a-z0-9_]*\z"));

    /// <summary>Sorted by name, with node-2 before node-10.</summary>
    public List<ClusterProcess> Processes =>
    [
        .. Directory.GetFiles(data, "*.command").Select(file => this[Path.GetFileNameWithoutExtension(file)])
            .OrderBy(static process => Regex.Replace(process.Name, "[0-9]+", static number => number.Value.PadLeft(64, '0'))),
    ];

    public List<(string Name, int Place, string[] Settings)> Nodes
    {
        get => [.. Lines($"{data}/nodes.list").Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(static words => words.Length > 1).Select(static words => (words[0], int.Parse(words[1]), words[2..]))];
        set => Write(
            $"{data}/nodes.list", value.Select(static node => $"{node.Name} {node.Place} {string.Join(' ', node.Settings)}".TrimEnd()));
    }

    /// <summary>How many nodes a cluster from before 0.3.0 began with. It left only the nodes' settings.</summary>
    public int? EarlierNodes => Nodes.Count > 0 ? null : Directory.GetFiles(data, "node-*.env").SelectMany(Lines)
        .FirstOrDefault(static line => line.StartsWith("Kv__Members=", StringComparison.Ordinal))?.Split(',').Length;

    public ClusterProcess this[string name] => new(data, name);

    /// <summary>Null before the first successful start, and for a directory that has only <see cref="EarlierNodes"/>.</summary>
    public async Task<ClusterSettings?> LoadAsync() => await ReadAsync($"{data}/up.options") is { Count: > 0 } kept
        ? new(int.Parse(kept["nodes"]), int.Parse(kept["port"]), int.Parse(kept["silo_port"]), int.Parse(kept["gateway_port"]),
            kept["postgres"], kept["fsync"], kept["KV_SILO"], int.Parse(kept.GetValueOrDefault("redis_port", "0")))
        : null;

    public void Save(ClusterSettings settings) => Write(
        $"{data}/up.options", $"nodes={settings.Nodes}", $"port={settings.Port}", $"silo_port={settings.SiloPort}",
        $"gateway_port={settings.GatewayPort}", $"postgres={Quote(settings.Postgres)}", $"fsync={Quote(settings.Fsync)}",
        $"KV_SILO={Quote(settings.Silo)}", $"redis_port={settings.RedisPort}");

    /// <summary>Configures all processes anew. Keeps the variables for those that start later, from another shell.</summary>
    public void WriteAll(ClusterSettings settings, string frontDoor)
    {
        Write(
            $"{data}/up.variables",
            Variables.Select(static name => $"[ -v {name} ] || {name}={Quote(Environment.GetEnvironmentVariable(name)!)}"));
        foreach (var (name, place, more) in Nodes) WriteNode(settings, name, place, more);
        WriteProcess(ClusterProcess.FrontDoor, frontDoor, settings.Port, []);
        WriteClustering(settings);
    }

    public void WriteNode(ClusterSettings settings, string name, int place, string[] more) =>
        WriteProcess(name, settings.Silo, settings.Port + place,
        [
            $"Kv__Members={string.Join(',', Enumerable.Range(1, settings.Nodes).Select(static i => $"node-{i}"))}",
            $"Kv__Node__Name={name}",
            $"Kv__Node__SiloPort={settings.SiloPort + place - 1}", $"Kv__Node__GatewayPort={settings.GatewayPort + place - 1}",
            $"Kv__Store__Directory={data}/{name}", $"Kv__Store__Fsync={settings.Fsync}", "Logging__LogLevel__OrleansKv=Information",
            "Kv__Api__Meters__0=OrleansKv", "Kv__Api__Meters__1=System.Runtime", "Kv__Api__Meters__2=Microsoft.Orleans",
            // Each node counts on its share of the cores: threads that get in each other's way cost a sixth of the throughput.
            $"DOTNET_PROCESSOR_COUNT={(Environment.ProcessorCount + settings.Nodes - 1) / settings.Nodes}", .. more,
            .. settings.RedisPort > 0 ? new[] { $"Kv__Redis__Port={settings.RedisPort + place - 1}" } : [],
        ]);

    /// <summary>Tells all processes how to find the others at their next start. Every node is a seed, as any may be removed.</summary>
    public void WriteClustering(ClusterSettings settings)
    {
        const string Section = "Kv__Clustering__";
        string[] lines = settings.Postgres != ""
            ? [$"{Section}Kind='AdoNet'", $"{Section}ConnectionString={Quote(settings.Postgres)}"]
            : [$"{Section}Seeds='{string.Join(',', Nodes.Select(node => $"127.0.0.1:{settings.SiloPort + node.Place - 1}"))}'"];
        foreach (var file in Directory.GetFiles(data, "*.env"))
            Write(file, Lines(file).Where(static line => !line.StartsWith(Section, StringComparison.Ordinal)).Concat(lines));
    }

    /// <summary>Stops a node for good. Its data stays, and so does NAME.down, which the supervisor may still look for.</summary>
    public async Task ForgetAsync(ClusterProcess node, ClusterSettings settings)
    {
        await node.StopAsync();
        foreach (var kind in new[] { "command", "env", "exit" }) File.Delete(node.FileOf(kind));
        Nodes = Nodes.FindAll(each => each.Name != node.Name);
        WriteClustering(settings);
    }

    private void WriteProcess(string name, string program, int port, string[] settings)
    {
        // The supervisor must not start it too.
        this[name].KeepDown();
        Write(this[name].FileOf("env"), settings.Concat(Logging).Append($"ASPNETCORE_URLS=http://127.0.0.1:{port}").Select(Assignment));
        this[name].Use(program);
    }
}

/// <summary>The files of a cluster's directory. Settings are bash assignments, which release 0.3.0 reads and writes too.</summary>
internal static class ShellFiles
{
    /// <summary>The lines of a file; none if it is missing. Another command may delete it at any time.</summary>
    public static string[] Lines(string path)
    {
        try
        {
            return File.ReadAllLines(path);
        }
        catch (FileNotFoundException)
        {
            return [];
        }
    }

    public static string Tail(string path, int lines) => File.Exists(path) ? string.Join('\n', File.ReadLines(path).TakeLast(lines)) : "";

    /// <summary>Replaces a file atomically, as the supervisor may be reading it. Only its owner can read it: it may hold secrets.</summary>
    public static void Write(string path, params IEnumerable<string> lines)
    {
        File.Delete($"{path}.new");
        using (var file = new StreamWriter(OwnFile.Open($"{path}.new", FileMode.CreateNew)))
            foreach (var line in lines) file.WriteLine(line);
        File.Move($"{path}.new", path, overwrite: true);
    }

    public static string Quote(string text) => text == "" ? "\"\"" : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    /// <summary>Quotes the value of NAME=VALUE.</summary>
    public static string Assignment(string setting) => setting.Split('=', 2) is [var name, var value] ? $"{name}={Quote(value)}" : "";

    /// <summary>The variables that a file sets. Bash reads it, because releases before 0.3.0 used all its forms of quoting.</summary>
    public static async Task<Dictionary<string, string>> ReadAsync(string path)
    {
        if (!File.Exists(path)) return [];
        // With the option -a, bash would also export its own defaults, such as a PATH that may lack dotnet.
        var start = Programs.Piped("bash", "--norc", "-c", """set -a; . "$0" 2>/dev/null && env -0 -u PWD -u SHLVL -u _""", path);
        start.Environment.Clear();
        var (code, said) = await Programs.RunAsync(start);
        if (code != 0) throw new IOException($"bash cannot read {path}. {said}");
        return said.Split('\0')[..^1].Select(static each => each.Split('=', 2))
            .ToDictionary(static pair => pair[0], static pair => pair[1]);
    }
}
