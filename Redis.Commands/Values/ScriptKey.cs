namespace OrleansKv.Redis.Commands.Values;

/// <summary>A key as scripts and commands name it.</summary>
internal readonly record struct ScriptKey(int Database, byte[] Name)
{
    public bool Equals(ScriptKey other) => Database == other.Database && Name.AsSpan().SequenceEqual(other.Name);

    public override int GetHashCode() => Database ^ BytesComparer.Instance.GetHashCode(Name);
}

/// <summary>HashCode has a random seed, so clients cannot choose colliding names.</summary>
internal sealed class BytesComparer : IEqualityComparer<ReadOnlyMemory<byte>>
{
    public static readonly BytesComparer Instance = new();

    public bool Equals(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) => x.Span.SequenceEqual(y.Span);

    public int GetHashCode(ReadOnlyMemory<byte> bytes)
    {
        var hash = new HashCode();
        hash.AddBytes(bytes.Span);
        return hash.ToHashCode();
    }
}
