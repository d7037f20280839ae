using System.Diagnostics;

namespace OrleansKv;

/// <summary>A program that a test runs as a process of its own.</summary>
/// <param name="command">The program and its arguments.</param>
internal sealed class ChildProgram(params string[] command)
{
    /// <summary>The working directory, if it is not that of the tests.</summary>
    public string? Directory { get; init; }

    /// <summary>Variables to add to those of the tests. Null removes one.</summary>
    public Dictionary<string, string?> Environment { get; } = [];

    /// <summary>After this time a run is killed and fails its test.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(15);

    /// <summary>Adds variables to <see cref="Environment"/>.</summary>
    public ChildProgram With(IReadOnlyDictionary<string, string> variables)
    {
        foreach (var (name, value) in variables) Environment[name] = value;
        return this;
    }

    /// <summary>Starts it with pipes as its standard streams. The caller reads them and ends the process.</summary>
    /// <param name="pipeError">False if the caller does not read the errors: a full pipe would block the program.</param>
    public Process Start(bool pipeError = true)
    {
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            WorkingDirectory = Directory,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = pipeError,
        };
        foreach (var (name, value) in Environment) start.Environment[name] = value;
        return Process.Start(start)!;
    }

    /// <summary>Runs it to its end.</summary>
    public async Task<(int Code, string Output, string Error)> RunAsync(string input = "")
    {
        using var process = Start();
        var (output, error) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        try
        {
            await Task.WhenAll(WriteAsync(process.StandardInput, input), output, error, process.WaitForExitAsync()).WaitAsync(Timeout);
        }
        catch (TimeoutException exception)
        {
            process.Kill(entireProcessTree: true);
            throw new TimeoutException($"{this} did not end within {Timeout}.", exception);
        }

        return (process.ExitCode, await output, await error);
    }

    /// <summary>Runs it to its end and returns its output. Any exit code but 0 fails the test.</summary>
    public async Task<string> SucceedAsync()
    {
        var (code, output, error) = await RunAsync();
        Assert.True(code == 0, $"{this} ended with {code}:\n{output}{error}");
        return output;
    }

    public override string ToString() => string.Join(' ', command);

    private static async Task WriteAsync(StreamWriter pipe, string text)
    {
        await using (pipe) await pipe.WriteAsync(text);
    }
}
