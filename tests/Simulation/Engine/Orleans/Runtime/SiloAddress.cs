using System.Globalization;

namespace Orleans.Runtime;

/// <summary>The address of one life of a silo: its port, and a generation that no other life in the cluster has, and that later ones exceed.</summary>
public sealed class SiloAddress(int port, int generation) : IEquatable<SiloAddress>
{
    /// <summary>Which life this is.</summary>
    public int Generation => generation;

    /// <summary>Reads what <see cref="ToParsableString"/> wrote.</summary>
    public static SiloAddress FromParsableString(string text) => text.Split(':', '@') is [_, var at, var life]
        ? new(int.Parse(at, CultureInfo.InvariantCulture), int.Parse(life, CultureInfo.InvariantCulture))
        : throw new FormatException($"'{text}' is no address of a silo.");

    /// <summary>The address as text.</summary>
    public string ToParsableString() => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{port}@{generation}");

    /// <inheritdoc/>
    public bool Equals(SiloAddress? other) => other?.Generation == generation;

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as SiloAddress);

    /// <summary>The same in every process, as the order of tables depends on it.</summary>
    public override int GetHashCode() => generation;

    /// <inheritdoc/>
    public override string ToString() => ToParsableString();
}
