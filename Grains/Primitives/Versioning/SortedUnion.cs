using System.Runtime.InteropServices;

namespace OrleansKv.Primitives.Versioning;

/// <summary>Joins sorted lists, such as the vectors of contexts and the parts of cells.</summary>
internal static class SortedUnion
{
    /// <summary>The items of two lists in their order; of two that stand at the same place, what they come to together.</summary>
    public static ImmutableArray<T> Of<T>(ImmutableArray<T> left, ImmutableArray<T> right, Comparison<T> order, Func<T, T, T> join)
    {
        if (left.IsEmpty || left == right) return right;
        if (right.IsEmpty) return left;
        var union = new T[left.Length + right.Length];
        int count = 0, l = 0, r = 0;
        while (l < left.Length || r < right.Length)
        {
            var compared = l == left.Length ? 1 : r == right.Length ? -1 : order(left[l], right[r]);
            union[count++] = compared < 0 ? left[l++] : compared > 0 ? right[r++] : join(left[l++], right[r++]);
        }

        Array.Resize(ref union, count);
        return ImmutableCollectionsMarshal.AsImmutableArray(union);
    }
}
