using OrleansKv.Storage.Log;

namespace OrleansKv.Storage.Index;

public sealed class IndexMemoryTests
{
    [Fact]
    public void The_index_may_have_4_MiB_to_a_quarter_of_the_memory()
    {
        var quarter = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 64 * 16;
        long[] sizes = [(4 << 20) - 1, 4 << 20, quarter, quarter + 1];

        var failures = sizes.Select(static bytes => Record.Exception(new LogStoreOptions { IndexMemoryBytes = bytes }.Validate));

        Assert.Equal([true, false, false, true], failures.Select(static failure => failure is ArgumentOutOfRangeException).ToArray());
    }
}
