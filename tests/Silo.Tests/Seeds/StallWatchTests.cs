using System.IO.Pipelines;
using OrleansKv.Node.Seeds;

namespace OrleansKv.Silo.Seeds;

public sealed class StallWatchTests : IDuplexPipe
{
    private readonly Pipe _incoming = new();
    private readonly StallWatch _watch;

    public StallWatchTests() => _watch = new StallWatch(this);

    public PipeReader Input => _incoming.Reader;

    public PipeWriter Output { get; } = new Pipe().Writer;

    [Fact]
    public async Task A_connection_that_is_idle_after_a_response_stays_open()
    {
        await ReceiveAsync();
        await _watch.Output.WriteAsync(new byte[1]);
        Assert.False(StallsWithin(100));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_request_on_an_idle_connection_must_be_answered_in_time(bool isAnswered)
    {
        Assert.False(StallsWithin(100));
        await _watch.Output.WriteAsync(new byte[1]);
        Assert.False(StallsWithin(StallWatch.AnswerTicks));
        if (isAnswered) await ReceiveAsync();
        Assert.Equal(!isAnswered, StallsWithin(1));
    }

    [Fact]
    public void A_send_that_blocks_is_a_stall()
    {
        Assert.False(_watch.Output.WriteAsync(new byte[1 << 20]).IsCompleted);
        Assert.False(StallsWithin(StallWatch.QuietTicks + StallWatch.AnswerTicks));
        Assert.True(StallsWithin(1));
    }

    private bool StallsWithin(int ticks) => Enumerable.Range(0, ticks).Any(_ => _watch.Tick());

    private async Task ReceiveAsync()
    {
        await _incoming.Writer.WriteAsync(new byte[1]);
        _watch.Input.AdvanceTo((await _watch.Input.ReadAsync()).Buffer.End);
    }
}
