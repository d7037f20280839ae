using System.Diagnostics;
using System.Net;
using System.Text;
using System.Text.Json;

namespace OrleansKv.Cluster.Network;

/// <summary>A node or a front door, with a client on the same machine, which no fault cuts off. Nothing restarts it but the test.</summary>
internal sealed class Server : IOnMachine, IDisposable
{
    // The process group is killed when the input ends, so that not even a frozen server outlives the tests.
    private const string Script = """
        exec >>"$LOG" 2>&1 3<&0
        (read -r _ <&3 || kill -KILL 0) &
        mount --bind hosts /etc/hosts
        DOTNET_gcServer=0 DOTNET_GCgen0size=0x2000000 DOTNET_PROCESSOR_COUNT=1 DOTNET_EnableDiagnostics=0 exec dotnet "$@" \
            --Logging:Console:FormatterName=simple --Logging:Console:FormatterOptions:SingleLine=true \
            '--Logging:Console:FormatterOptions:TimestampFormat=HH:mm:ss.fff '
        """;

    private readonly string _directory;
    private readonly Func<string, string[]> _command;
    private Process? _process;

    /// <param name="command">The program and its arguments, for an address.</param>
    public Server(string name, Machine machine, string directory, Func<string, string[]> command)
    {
        (Name, Machine, _directory, _command) = (name, machine, directory, command);
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = (_, token) => Machine.Namespace.ConnectAsync(IPEndPoint.Parse($"{Machine.Address}:8080"), token),
        };
        Http = new HttpClient(handler) { BaseAddress = new Uri($"http://{name}:8080"), Timeout = TimeSpan.FromSeconds(10) };
        Writer = new Writer(this);
        File.WriteAllText(LogPath, "");
    }

    public string Name { get; }

    public Machine Machine { get; set; }

    public HttpClient Http { get; }

    public Writer Writer { get; }

    /// <summary>Whether the test has started it, and has neither killed nor frozen it.</summary>
    public bool ShouldServe { get; private set; }

    /// <summary>Null unless the process has ended by itself.</summary>
    public int? ExitCode => _process is { HasExited: true } ? _process.ExitCode : null;

    public int ProcessId => _process!.Id;

    public string Store => Path.Combine(_directory, Name);

    private string LogPath => Path.Combine(_directory, $"{Name}.log");

    public string[] ReadLog() => File.ReadAllLines(LogPath);

    public long PeakMebibytes()
    {
        _process!.Refresh();
        return _process.PeakWorkingSet64 >> 20;
    }

    public void Start()
    {
        _process = Shell.Start(
            """cd "$1"; export LOG="$2"; shift 2; exec setsid unshare --mount nsenter "$@" """,
            [_directory, LogPath, $"--net={Machine.Namespace.Path}", "sh", "-ec", Script, "sh", .. _command(Machine.Address)]);
        Writer.CountAfter(Writer.Grace);
        ShouldServe = true;
    }

    public void Kill()
    {
        AssertNotEnded();
        ShouldServe = false;
        Shell.End(_process!);
        _process = null;
    }

    public async Task StopAsync()
    {
        ShouldServe = false;
        Shell.Run($"kill -TERM {_process!.Id}");
        await ProcessCluster.EventuallyAsync($"{Name} has stopped", () => Task.FromResult(_process.HasExited));
        Assert.Equal(0, ExitCode);
        Shell.End(_process);
        _process = null;
    }

    public void Restart()
    {
        Kill();
        Start();
    }

    public void Freeze()
    {
        ShouldServe = false;
        Shell.Run($"kill -STOP {_process!.Id}");
    }

    public void Thaw()
    {
        Shell.Run($"kill -CONT {_process!.Id}");
        ShouldServe = true;
    }

    public void AssertNotEnded() => Assert.True(ExitCode is null, $"{Name} has ended by itself with code {ExitCode}.");

    /// <summary>Writes once, without a context. Returns the error, or null when the write is acknowledged.</summary>
    public async Task<string?> PutAsync(string bucket, string key, string value, string query = "")
    {
        try
        {
            using var answer = await Http.PutAsync($"/v1/buckets/{bucket}/keys/{key}?{query}", new StringContent(value));
            return answer.StatusCode == HttpStatusCode.NoContent ? null : await answer.Content.ReadAsStringAsync();
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            return exception.Message;
        }
    }

    /// <summary>The distinct values of a key, sorted: a write whose first replica falls silent may be stored twice.</summary>
    public async Task<string[]> GetAsync(string bucket, string key, string query = "r=all&sloppy=false")
    {
        using var answer = await Http.GetAsync($"/v1/buckets/{bucket}/keys/{key}?{query}");
        var body = await answer.Content.ReadAsStringAsync();
        if (answer.StatusCode == HttpStatusCode.OK) return [body];
        Assert.True(answer.StatusCode == HttpStatusCode.MultipleChoices, $"{bucket}/{key} at {Name}: {body}");
        var values = JsonElement.Parse(body).GetProperty("siblings").EnumerateArray()
            .Select(static sibling => Encoding.UTF8.GetString(sibling.GetProperty("value").GetBytesFromBase64()));
        return [.. values.Distinct().Order()];
    }

    public void Dispose()
    {
        Http.Dispose();
        if (_process is not null) Shell.End(_process);
    }
}
