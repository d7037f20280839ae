using OrleansKv.Admission.Memory;

namespace OrleansKv.Configuration;

public sealed class ProcessMemoryTests
{
    [Fact]
    public void A_limit_is_a_64th_of_the_memory_of_this_process_and_never_more_than_its_most()
    {
        Assert.Equal(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 64, ProcessMemory.Limit(long.MaxValue));
        Assert.Equal(4_096, ProcessMemory.Limit(4_096));
    }
}
