using OrleansKv.Storage.Log;

namespace OrleansKv.Storage;

public sealed class CommitOrderTests
{
    [Fact]
    public void A_write_that_comes_while_a_batch_is_being_completed_completes_after_it()
    {
        // Each batch runs at once, as on a thread that is free while that of the batch before stands still.
        var commits = new GroupCommit<Write>(static work => work(), static _ => default, new LogStoreOptions());
        var ended = new List<string>();
        var second = new Write(() => ended.Add("second"));
        var first = new Write(() =>
        {
            _ = commits.AppendAsync(second).AsTask();
            ended.Add("first");
        });
        _ = commits.AppendAsync(first).AsTask();
        Assert.Equal(["first", "second"], ended);
    }

    /// <summary>Its buffer is given back right before it completes.</summary>
    private sealed class Write(Action onEnd) : QueuedWrite
    {
        public override int Length => 1;

        public override void ReturnBuffer() => onEnd();
    }
}
