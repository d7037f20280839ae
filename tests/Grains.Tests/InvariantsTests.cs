using OrleansKv.Primitives;

namespace OrleansKv;

public sealed class InvariantsTests
{
    [Fact]
    public void Tests_run_with_assertions_and_only_a_broken_invariant_is_reported()
    {
        var broken = new List<string>();
        Invariants.Observer = broken.Add;
        try
        {
            Invariants.Assert(true, "This holds.");
            Invariants.Assert(false, "This does not.");
        }
        finally
        {
            Invariants.Observer = null;
        }

        Assert.Equal(["This does not."], broken);
    }
}
