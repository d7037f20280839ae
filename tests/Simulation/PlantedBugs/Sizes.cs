namespace OrleansKv.Simulation;

/// <summary>Some constants of the product are too large for a run to reach. Mutations.txt has them read from here.</summary>
internal static class Sizes
{
    /// <summary>Whether the world on this thread has the product's own sizes.</summary>
    [field: ThreadStatic]
    public static bool AreShipped { get; set; }

    public static int Of(int shipped, int small) => AreShipped ? shipped : small;
}
