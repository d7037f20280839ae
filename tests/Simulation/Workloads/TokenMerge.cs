using System.Text;

namespace OrleansKv.Simulation.Workloads;

/// <summary>A merge as an application may give it to its nodes: the tokens of both values, each once.</summary>
internal sealed class TokenMerge : IValueMerge
{
    public const string Type = "application/x-tokens";

    public string MediaType => Type;

    public byte[] Merge(ReadOnlyMemory<byte> left, ReadOnlyMemory<byte> right) =>
        Encoding.UTF8.GetBytes(string.Join(' ', TokensOf(left).Union(TokensOf(right)).Order(StringComparer.Ordinal)));

    private static string[] TokensOf(ReadOnlyMemory<byte> value) =>
        Encoding.UTF8.GetString(value.Span).Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
