using System.Globalization;

namespace OrleansKv.Benchmarks;

/// <summary>The targets of benchmarks.</summary>
internal static class Target
{
    /// <summary>Prints whether a figure meets its target, and returns true if it does.</summary>
    public static bool Judge(string what, double measured, double target, bool isLeast)
    {
        var isMet = isLeast ? measured >= target : measured <= target;
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{(isMet ? "met" : "MISSED")}: {what}: {measured:0.000}; {(isLeast ? "at least" : "at most")} {target:0.0#} is the target"));
        return isMet;
    }
}
