using System.Diagnostics;
using System.Globalization;

namespace OrleansKv.Kubernetes.StandIn;

/// <summary>A program that is killed when it is disposed, or when this process ends in any way.</summary>
internal sealed class Supervised : IDisposable
{
    // The shell stays until its input ends, so that a signal for a program that has just ended meets no closed pipe.
    private const string Script = """
        exec 3<&0 4>&1 >>"$1" 2>&1
        shift
        "$@" 3<&- 4>&- &
        program=$!
        trap '' INT TERM
        { while read -r signal; do kill -s "$signal" "$program"; done; kill -s KILL "$program"; } <&3 &
        set +e
        wait "$program"
        code=$?
        kill -s KILL "$!" 2>/dev/null
        echo "$code" >&4
        while read -r _; do :; done
        """;

    private readonly Process _shell;

    public Supervised(string log, params string[] command)
    {
        _shell = Shell.Start(Script, [log, .. command]);
        Exit = ReadCodeAsync(_shell.StandardOutput);
    }

    public Task<int> Exit { get; }

    public void Terminate() => _shell.StandardInput.WriteLine("TERM");

    public void Kill() => _shell.StandardInput.WriteLine("KILL");

    public void Dispose() => Shell.End(_shell);

    private static async Task<int> ReadCodeAsync(StreamReader output) =>
        int.Parse(await output.ReadLineAsync() ?? throw new IOException("A program's shell has died."), CultureInfo.InvariantCulture);
}
