using OrleansKv.Admission.Memory;

namespace OrleansKv.Coordination;

public sealed class WorkUnderWayTests
{
    private readonly WorkUnderWay _work = new(2, 10);

    [Fact]
    public void As_much_work_as_may_be_begins_and_more_when_some_has_ended()
    {
        Assert.True(_work.TryBegin());
        Assert.False(_work.IsFull);
        Assert.True(_work.TryBegin());
        Assert.True(_work.IsFull);
        Assert.False(_work.TryBegin());
        Assert.Equal(0, _work.Ended);
        _work.End();
        Assert.True(_work.TryBegin());
        Assert.Equal(2, _work.Pieces);
        Assert.Equal(1, _work.Ended);
    }

    [Fact]
    public void As_many_bytes_as_may_be_are_held_and_more_when_some_were_given_back()
    {
        Assert.True(_work.TryHold(6));
        Assert.False(_work.TryHold(5));
        Assert.True(_work.TryHold(4));
        Assert.True(_work.IsFull);
        Assert.True(_work.TryHold(0));
        _work.Release(6);
        Assert.True(_work.TryHold(6));
        Assert.Equal(10, _work.Bytes);
    }

    [Fact]
    public void More_bytes_than_may_be_are_held_when_nothing_else_is()
    {
        Assert.True(_work.TryHold(11));
        Assert.False(_work.TryHold(1));
        _work.Release(11);
        Assert.True(_work.TryHold(1));
        Assert.False(_work.TryHold(11));
    }

    [Fact]
    public async Task Work_counts_until_it_has_ended_well_or_badly()
    {
        var work = new TaskCompletionSource<int>();
        _work.Begin(3);
        _work.EndAfter(work.Task, 3);
        Assert.Equal((1, 3L), (_work.Pieces, _work.Bytes));
        work.SetException(new InvalidOperationException("broken"));
        await Eventually.TrueAsync(() => Task.FromResult((_work.Pieces, _work.Bytes) == (0, 0L)), "there is room again");

        foreach (var ended in new[] { Task.CompletedTask, null })
        {
            _work.Begin(3);
            _work.EndAfter(ended, 3);
            Assert.Equal((0, 0L), (_work.Pieces, _work.Bytes));
        }
    }

    [Fact]
    public void It_is_crowded_above_half_of_either_bound()
    {
        _work.Begin(5);
        Assert.False(_work.IsCrowded);
        _work.Begin(0);
        Assert.True(_work.IsCrowded);
        _work.End();
        _work.End(5);
        _work.Begin(6);
        Assert.True(_work.IsCrowded);
    }
}
