using System.Text;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Up;
using OrleansKv.Silo.Linearizable;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Backup;

/// <summary>Three nodes, and the steps that tests of <c>kv restore</c> share.</summary>
public sealed class RestoreCluster : IAsyncLifetime
{
    internal static readonly Dictionary<string, string> Kinds = new()
    {
        ["siblings"] = """{"ttl":"9h"}""",
        ["lww"] = """{"conflict":"lww"}""",
        ["single"] = """{"n":1,"conflict":"lww"}""",
        ["strong"] = """{"consistency":"strong","conflict":"lww"}""",
        ["linearizable"] = """{"consistency":"linearizable","ttl":"9h"}""",
        ["counter"] = """{"conflict":"merge","type":"counter"}""",
        ["set"] = """{"conflict":"merge","type":"set"}""",
        ["map"] = """{"conflict":"merge","type":"map"}""",
    };

    private readonly DataDirectory _data = new(), _files = new();

    internal UpApplication Up { get; private set; } = null!;

    internal string Data => _data.Info.FullName;

    public async Task InitializeAsync() => Up = await StartAsync(new UpSettings(3, 0, _data.Settings));

    public async Task DisposeAsync()
    {
        await Up.DisposeAsync();
        _data.Dispose();
        _files.Dispose();
    }

    internal static Task<UpApplication> StartAsync(UpSettings settings) => UpApplication.StartAsync(settings.WithKeyRanges(16), default);

    /// <summary>Runs a command, checks its exit code, and returns all that it wrote. With <c>typed</c>, it runs at a terminal.</summary>
    internal static async Task<string> KvAsync(
        UpApplication up, string line, int code = 0, Stream? input = null, string? typed = null, StringWriter? said = null)
    {
        said ??= new StringWriter();
        var (writer, output) = (TextWriter.Synchronized(said), new MemoryStream());
        var console = new DataConsole
        {
            Input = input ?? new MemoryStream(Encoding.UTF8.GetBytes(typed ?? "")),
            Output = output,
            Error = writer,
            IsInputTerminal = typed is not null,
            IsErrorTerminal = typed is not null,
        };
        string[] key = up is { Key: not null, KeyFile: { } file } ? ["--key-file", file] : [];
        var actual = await KvCommandLine.RunAsync([.. line.Split(' '), "--url", up.Url, .. key], writer, writer, console);
        Assert.True(actual == code, $"'{line}' ended with {actual}: {said}");
        return Encoding.UTF8.GetString(output.ToArray()) + said;
    }

    /// <summary>The values of keys, or the status where there is no single one.</summary>
    internal static Task<string[]> ReadAsync(UpApplication up, string bucket, params IEnumerable<string> keys) => Task.WhenAll(keys.Select(
        async key => await up.SendAsync($"GET {bucket}/keys/{key}") is var got && got.Status == 200 ? got.Body : $"{got.Status}"));

    internal string NewPath() => Path.Combine(_files.Info.FullName, Path.GetRandomFileName());

    internal async Task<string> BackUpAsync(string how = "--stream", UpApplication? of = null)
    {
        var path = NewPath();
        await KvAsync(of ?? Up, $"backup {path} {how}");
        return path;
    }

    internal async Task FillAsync(string bucket, string kind, params IEnumerable<string> keys)
    {
        await Up.SucceedAsync($"PUT {bucket}", Kinds[kind]);
        foreach (var key in keys) await WriteAsync(bucket, kind, key, 1);
    }

    /// <summary>Replaces or changes a value.</summary>
    internal async Task WriteAsync(string bucket, string kind, string key, int number)
    {
        var path = $"{bucket}/keys/{key}";
        string[] context = kind == "siblings" && (await Up.SendAsync($"GET {path}")).Headers.TryGetValues("X-Kv-Context", out var seen)
            ? [$"X-Kv-Context: {seen.Single()}"]
            : [];
        await (kind switch
        {
            "counter" => Up.SucceedAsync($"POST {path}", $$"""{"increment":{{number}} }"""),
            "set" => Up.SucceedAsync($"POST {path}", $$"""{"add":["{{number}}"]}"""),
            "map" => Up.SucceedAsync($"POST {path}", $$"""{"update":{"n":{"increment":{{number}} },"r":{"assign":{{number}} } } }"""),
            _ => Up.SucceedAsync($"PUT {path}", $"{number}", context),
        });
    }
}
