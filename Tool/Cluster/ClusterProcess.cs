using System.Runtime.InteropServices;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Processes;
using OrleansKv.Node;
using static OrleansKv.Tool.Cluster.ShellFiles;

namespace OrleansKv.Tool.Cluster;

/// <summary>
/// A process that outlives the command that starts it. Its state is in files: NAME.command, NAME.env, NAME.log, NAME.pid, and NAME.exit
/// with its exit code. NAME.down keeps the supervisor from starting it.
/// </summary>
internal sealed record ClusterProcess(string Data, string Name)
{
    public const string FrontDoor = "front-door";
    public const int StopSeconds = 30;
    private const int SigKill = 9, SigTerm = 15, SigCont = 18, SigStop = 19;

    /// <summary>Only a parent learns the exit code, so a shell stays as the parent.</summary>
    private const string Parent =
        """umask 077; exec >>"$0.log" 2>&1 </dev/null; "$@" & echo $! >"$0.pid"; wait $!; echo $? >"$0.exit" """;

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(2) };

    public int Id => int.TryParse(Lines(FileOf("pid")).FirstOrDefault(), out var id) ? id : 0;

    public string? ExitCode => Lines(FileOf("exit")).FirstOrDefault();

    public bool Exists => File.Exists(FileOf("command"));

    public bool IsRunning => Signal(0);

    /// <summary>Looks at the mark twice: a start removes it last, and a stop sets it first.</summary>
    public bool HasEndedByItself => !File.Exists(FileOf("down")) && !IsRunning && !File.Exists(FileOf("down"));

    public string Url => Regex.Match(string.Join('\n', Lines(FileOf("env"))), "(?m)^ASPNETCORE_URLS='(.*)'$").Groups[1].Value;

    public string FileOf(string kind) => Path.Combine(Data, $"{Name}.{kind}");

    public void KeepDown() => OwnFile.Open(FileOf("down"), FileMode.Create, FileShare.ReadWrite).Dispose();

    /// <summary>Sets the program for the next start; null keeps the current one.</summary>
    public void Use(string? program)
    {
        if (program is not null) Write(FileOf("command"), $"dotnet {program}{(Name == FrontDoor ? "" : " serve")}");
    }

    public async Task StartAsync()
    {
        var line = (await File.ReadAllTextAsync(FileOf("command"))).Trim();
        // The program's path may have spaces.
        string[] words = [.. Regex.Matches(line, @"(?<=^dotnet )/.*\.dll|\S+").Select(static word => word.Value)];
        if (words is ["dotnet", var program, .. var arguments]) words = [.. Programs.CommandOf(program), .. arguments];
        var start = InOwnSession(words);
        foreach (var (name, value) in await ReadAsync(Path.Combine(Data, "up.variables"))) start.Environment.TryAdd(name, value);
        foreach (var name in start.Environment.Keys.Where(IsForOthers).ToList()) start.Environment.Remove(name);
        foreach (var (name, value) in await ReadAsync(FileOf("env"))) start.Environment[name] = value;
        await StartAsync(start);
    }

    /// <summary>A start that the signals of the terminal do not reach.</summary>
    public ProcessStartInfo InOwnSession(params IEnumerable<string> command)
    {
        var start = Programs.Piped("setsid", ["bash", "--norc", "-c", Parent, Path.Combine(Data, Name), .. command]);
        start.WorkingDirectory = Data;
        Programs.ShareMachine(start);
        return start;
    }

    public async Task StartAsync(ProcessStartInfo start)
    {
        File.Delete(FileOf("pid"));
        File.Delete(FileOf("exit"));
        using var parent = Process.Start(start)!;
        await Programs.UntilAsync(() => Task.FromResult(Id > 0 || parent.HasExited), StopSeconds);
        if (Id == 0) throw new IOException($"{Name} could not be started; its log is {FileOf("log")}.");
        File.Delete(FileOf("down"));
    }

    /// <summary>Stops it gracefully. Kills it if that takes too long, as it does when it is frozen.</summary>
    public async Task StopAsync(int seconds = StopSeconds)
    {
        if (!await EndAsync(SigTerm, seconds)) await KillAsync();
        File.Delete(FileOf("pid"));
    }

    public Task KillAsync() => EndAsync(SigKill, int.MaxValue);

    public async Task FreezeAsync()
    {
        Signal(SigStop);
        if (await Programs.StandsStillAsync(Id, StopSeconds)) return;
        Thaw();
        throw new CommandException($"{Name} did not stand still within {StopSeconds} s. It goes on.");
    }

    public void Thaw() => Signal(SigCont);

    /// <summary>The body of its readiness check; null without an answer.</summary>
    public async Task<string?> HealthAsync()
    {
        try
        {
            using var answer = await Http.GetAsync($"{Url}/health/ready");
            return await answer.Content.ReadAsStringAsync();
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            return null;
        }
    }

    private async Task<bool> EndAsync(int signal, int seconds)
    {
        if (Exists) KeepDown();
        if (!Signal(signal)) return true;
        return await Programs.UntilAsync(() => Task.FromResult(!IsRunning || IsUnreaped()), seconds);

        // The parent of a foreground supervisor may collect it late. Other zombies may still have threads that hold ports and files.
        bool IsUnreaped() => !Exists && Programs.StateOf(Id) == 'Z';
    }

    /// <summary>Nodes refuse the settings of a front door, and a front door refuses those of nodes.</summary>
    private bool IsForOthers(string variable) =>
        Regex.IsMatch(variable, Name == FrontDoor ? "(?i)^Kv__(?!Api__|Tls__|Failover__|ClusterId$|ServiceId$)" : "(?i)^Kv__Failover__");

    /// <summary>An id below 1 would mean a whole group of processes.</summary>
    private bool Signal(int signal) => Id is > 0 and var id && Kill(id, signal) == 0;

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int Kill(int id, int signal);
}
