namespace OrleansKv.Storage.Log;

public sealed class RecordBuffersTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(4_096)]
    [InlineData(4_097)]
    [InlineData(1 << 20)]
    public void A_buffer_is_long_enough_and_is_not_given_out_twice(int length)
    {
        RecordBuffers.Return(RecordBuffers.Rent(length));
        var (first, second) = (RecordBuffers.Rent(length), RecordBuffers.Rent(length));
        Assert.NotSame(first, second);
        Assert.All([first, second], buffer => Assert.True(buffer.Length >= length));
        RecordBuffers.Return(first);
        RecordBuffers.Return(second);
    }
}
