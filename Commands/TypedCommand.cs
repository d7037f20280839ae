using OrleansKv.Commands.Processes;

namespace OrleansKv.Commands;

/// <summary>How a person calls this program, for the commands that its messages recommend.</summary>
internal static class TypedCommand
{
    /// <summary>Says it to the program, and to the scripts that it starts.</summary>
    public const string Variable = "KV_COMMAND";

    private const string Program = "dotnet OrleansKv.Silo.dll";

    /// <summary>The command: <c>kv</c>, <c>./kv</c> in a checkout, or this program where there is neither.</summary>
    public static string Name => Tool ?? Program;

    /// <summary>The command for changes of the ring, which has another name in this program.</summary>
    public static string Plans => Tool is { } tool ? $"{tool} node" : $"{Program} plan";

    private static string? Tool =>
        Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } name ? name : Programs.IsSelfContained ? "kv" : null;
}
