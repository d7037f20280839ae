using System.Text;
using OrleansKv.Commands.Data.Screen;

namespace OrleansKv.Silo.Data;

/// <summary>Runs commands as the program does.</summary>
internal static class CommandRun
{
    /// <summary>Runs a command line against a cluster.</summary>
    /// <param name="url">The cluster.</param>
    /// <param name="input">Standard input.</param>
    /// <param name="isTerminal">Whether all of it is on a terminal.</param>
    /// <param name="args">The command line.</param>
    public static async Task<Result> RunAsync(string url, byte[] input, bool isTerminal, params string[] args)
    {
        using var output = new MemoryStream();
        using var error = new StringWriter();
        var console = new DataConsole
        {
            Input = new MemoryStream(input),
            Output = output,
            Error = error,
            IsInputTerminal = isTerminal,
            IsOutputTerminal = isTerminal,
            IsErrorTerminal = isTerminal,
        };
        var code = await KvCommandLine.RunAsync([.. args, "--url", url], TextWriter.Null, error, console);
        return new Result(code, output.ToArray(), error.ToString());
    }

    /// <summary>What a command ended with and wrote.</summary>
    internal sealed record Result(int Code, byte[] Bytes, string Error)
    {
        /// <summary>The output as text.</summary>
        public string Text => Encoding.UTF8.GetString(Bytes);
    }
}
