using System.Runtime.InteropServices;
using System.Text.Encodings.Web;
using Microsoft.Win32.SafeHandles;
using Spectre.Console;

namespace OrleansKv.Commands.Data.Screen;

/// <summary>What a data command reads from and writes to: bytes as they are, and text for people.</summary>
internal sealed class DataConsole
{
    private const int PlainWidth = 80;

    /// <summary>Quotation marks and letters of all languages stay readable.</summary>
    public static readonly JsonWriterOptions JsonOptions = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Standard input.</summary>
    public Stream Input
    {
        get => field ??= Console.OpenStandardInput();
        init;
    }

    /// <summary>Standard output.</summary>
    public Stream Output
    {
        get => field ??= OpenOutput();
        init;
    }

    /// <summary>Where errors, hints and progress go.</summary>
    public required TextWriter Error { get; init; }

    /// <summary>Whether somebody types the input.</summary>
    public bool IsInputTerminal { get; init; }

    /// <summary>Whether the output is a terminal, which text of users must not steer.</summary>
    public bool IsOutputTerminal { get; init; }

    /// <summary>Whether errors, hints and progress are on a terminal.</summary>
    public bool IsErrorTerminal { get; init; }

    /// <summary>Whether the output is a pipe whose reader has gone. For commands that may have nothing to write for long.</summary>
    public bool IsOutputClosed
    {
        get
        {
            if (OperatingSystem.IsWindows() || Output is not FileStream pipe) return false;
            // A pollfd that asks for no events is told only of errors and hang-ups.
            return Poll([(int)pipe.SafeFileHandle.DangerousGetHandle(), 0], 1, 0) > 0;
        }
    }

    /// <summary>
    /// The process's own. Its streams are opened by the first command that uses them: programs that others start may have none.
    /// </summary>
    public static DataConsole OfProcess() => new()
    {
        Error = Console.Error,
        IsInputTerminal = !Console.IsInputRedirected,
        IsOutputTerminal = !Console.IsOutputRedirected,
        IsErrorTerminal = !Console.IsErrorRedirected,
    };

    /// <summary>
    /// The console's own stream says nothing when whoever reads it has gone away, as head does: an export would go on for minutes. That of
    /// a file is used all the same, because it writes behind what other programs have written there.
    /// </summary>
    private static Stream OpenOutput()
    {
        if (OperatingSystem.IsWindows() || !Console.IsOutputRedirected) return Console.OpenStandardOutput();
        var pipe = new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0);
        return pipe.CanSeek ? Console.OpenStandardOutput() : pipe;
    }

    /// <summary>Writes text for people or programs to the output.</summary>
    public async Task WriteLineAsync(string text, CancellationToken cancellationToken) =>
        await Output.WriteAsync(Encoding.UTF8.GetBytes(text + '\n'), cancellationToken);

    /// <summary>Writes a JSON document in a line.</summary>
    public Task WriteJsonAsync(Action<Utf8JsonWriter> write, CancellationToken cancellationToken) =>
        WriteJsonAsync(Encoding.UTF8.GetString(JsonOf(write)), cancellationToken);

    public Task WriteJsonAsync(string json, CancellationToken cancellationToken) =>
        WriteLineAsync(IsOutputTerminal ? TerminalText.Json(json) : json, cancellationToken);

    /// <summary>A JSON document in UTF-8.</summary>
    public static byte[] JsonOf(Action<Utf8JsonWriter> write)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes, JsonOptions)) write(json);
        return bytes.WrittenSpan.ToArray();
    }

    /// <summary>Says something that is no result.</summary>
    public async Task SayAsync(string text) => await Error.WriteLineAsync(TerminalText.Lines(text));

    /// <summary>Writes tables and the like as a result.</summary>
    public async Task ShowAsync(Action<IAnsiConsole> show, CancellationToken cancellationToken)
    {
        await Output.WriteAsync(Encoding.UTF8.GetBytes(Draw(show, IsOutputTerminal)), cancellationToken);
    }

    /// <summary>The same beside the result.</summary>
    public async Task ShowAsideAsync(Action<IAnsiConsole> show) => await Error.WriteAsync(Draw(show, IsErrorTerminal));

    /// <summary>A table without lines, whose cells are text and no markup.</summary>
    public static Table TableOf(params ReadOnlySpan<string> columns)
    {
        var table = new Table().Border(TableBorder.None);
        foreach (var column in columns)
            table.AddColumn(new TableColumn(new Text(column, new Style(decoration: Decoration.Bold))).PadRight(2));
        return table;
    }

    /// <summary>Tables fill their last column with spaces, which would wrap or be copied.</summary>
    private static string Draw(Action<IAnsiConsole> show, bool isTerminal)
    {
        using var text = new StringWriter { NewLine = "\n" };
        show(ConsoleOn(text, isTerminal));
        return string.Join('\n', text.ToString().Split('\n').Select(static line => line.TrimEnd(' ')));
    }

    [DllImport("libc", EntryPoint = "poll")]
    private static extern int Poll(int[] descriptors, nuint count, int timeout);

    private static IAnsiConsole ConsoleOn(TextWriter writer, bool isTerminal)
    {
        var console = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Ansi = isTerminal ? AnsiSupport.Detect : AnsiSupport.No,
            ColorSystem = isTerminal && Environment.GetEnvironmentVariable("NO_COLOR") is null or "" ? ColorSystemSupport.Detect
                : ColorSystemSupport.NoColors,
            Interactive = InteractionSupport.No,
            Out = new AnsiConsoleOutput(writer),
        });
        console.Profile.Width = isTerminal && Console.WindowWidth > 0 ? Console.WindowWidth : PlainWidth;
        return console;
    }
}
