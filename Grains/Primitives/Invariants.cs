using System.Runtime.CompilerServices;

namespace OrleansKv.Primitives;

/// <summary>
/// Assertions of the invariants with which the protocols' files begin. Tests and the simulator switch them on in their runtime
/// configuration, so they run the same binaries as users do. Where they are off, the JIT compiler removes them.
/// </summary>
internal static class Invariants
{
    public static readonly bool AreOn = AppContext.TryGetSwitch("OrleansKv.AssertInvariants", out var isOn) && isOn;

    /// <summary>Is told of this thread's violations, in place of ending the process. The simulator runs each world on one thread.</summary>
    [field: ThreadStatic]
    public static Action<string>? Observer { get; set; }

    /// <summary>Put a condition that costs more than a comparison behind <see cref="AreOn"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Assert(bool holds, string invariant)
    {
        if (AreOn && !holds) Fail(invariant);
    }

    /// <summary>An exception would not do: callers would count it as one more failed replica, and the request could still succeed.</summary>
    private static void Fail(string invariant)
    {
        if (Observer is { } observer) observer(invariant);
        else Environment.FailFast($"An invariant does not hold: {invariant}");
    }
}
