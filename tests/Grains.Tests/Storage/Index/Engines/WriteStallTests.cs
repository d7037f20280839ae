using OrleansKv.Storage.Index.Engines;

namespace OrleansKv.Storage.Index;

public sealed class WriteStallTests
{
    [Fact]
    public void Errors_from_before_a_stall_do_not_mean_a_full_disk_and_a_new_one_does()
    {
        var stall = new WriteStall();
        for (var i = 0; i < 3 * WriteStall.LongAttempts; i++) Assert.False(stall.MeansFullDisk(backgroundErrors: 5));
        Assert.True(stall.MeansFullDisk(backgroundErrors: 6));
    }
}
