using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Admission.Load;

namespace OrleansKv.Client.Api.Objects;

/// <summary>What a server other than Kestrel may let through: a body that is not as long as it was declared.</summary>
public sealed class BodyReaderTests
{
    private readonly BodyReader _reader = new(
        new(new(), new(TimeProvider.System, NullLogger<RecentOverload>.Instance), TimeProvider.System),
        new(0, 0, TimeProvider.System));

    private ValueTask<byte[]> ReadAsync(byte[] body, long? declared, int max)
    {
        var context = new DefaultHttpContext();
        context.Request.Body = new MemoryStream(body);
        context.Request.ContentLength = declared;
        return _reader.ReadAsync(context, "body", max);
    }

    [Theory]
    [InlineData(5, 5L)]
    [InlineData(5, null)]
    [InlineData(0, null)]
    [InlineData(0, 0L)]
    [InlineData(20_000, 20_000L)]
    [InlineData(20_000, null)]
    [InlineData(300_001, null)]
    public async Task A_body_of_the_largest_size_is_read_whole(int size, long? declared)
    {
        var body = new byte[size];
        new Random(4).NextBytes(body);
        Assert.Equal(body, await ReadAsync(body, declared, size));
    }

    [Theory]
    [InlineData(6, 6L)]
    [InlineData(6, null)]
    public async Task A_longer_body_is_too_large(int size, long? declared) =>
        Assert.Equal(413, (await Assert.ThrowsAsync<BadInputException>(() => ReadAsync(new byte[size], declared, 5).AsTask())).Kind.Status);

    [Theory]
    [InlineData(4, 5L)]
    [InlineData(0, 5L)]
    [InlineData(6, 5L)]
    public async Task A_body_that_is_not_as_long_as_declared_is_malformed(int size, long declared) =>
        Assert.Equal(400, (await Assert.ThrowsAsync<BadHttpRequestException>(async () => await ReadAsync(new byte[size], declared, 10))).StatusCode);

    [Fact]
    public async Task No_memory_is_taken_for_bytes_that_are_only_declared()
    {
        var pipe = new Pipe();
        var context = new DefaultHttpContext();
        context.Request.Body = pipe.Reader.AsStream();
        context.Request.ContentLength = 50_000_000;
        await pipe.Writer.WriteAsync(new byte[100]);
        var before = GC.GetAllocatedBytesForCurrentThread();
        var read = _reader.ReadAsync(context, "body", 50_000_000);
        Assert.False(read.IsCompleted);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1_000_000);
        await pipe.Writer.CompleteAsync();
        await Assert.ThrowsAsync<BadHttpRequestException>(async () => await read);
    }
}
