namespace OrleansKv.DataTypes;

/// <summary>
/// Merges values of one media type that were written without knowledge of each other, in buckets whose conflict policy is "merge". All
/// nodes must have the same. It must not depend on the order of values, on their grouping, on how often one is merged, nor on anything else
/// but the two values: <see cref="ValueMergeCheck"/> tells whether it does.
/// </summary>
public interface IValueMerge
{
    /// <summary>The media type of the values, such as <c>application/vnd.example.cart+json</c>. Its parameters are not looked at.</summary>
    string MediaType { get; }

    /// <summary>Merges two values. When it throws, both are kept as siblings. Called on several threads.</summary>
    byte[] Merge(ReadOnlyMemory<byte> left, ReadOnlyMemory<byte> right);
}
