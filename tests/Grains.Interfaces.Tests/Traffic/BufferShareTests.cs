using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Admission.Load;
using OrleansKv.Admission.Memory;

namespace OrleansKv.Traffic;

public sealed class BufferShareTests
{
    private const int Mebibyte = 1 << 20, Limit = 8 * Mebibyte, Most = 100;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly ManualTime _time = new();
    private readonly RecentOverload _overload;
    private readonly BufferShare _share;
    private int _interruptions;

    public BufferShareTests()
    {
        _overload = new(_time, NullLogger<RecentOverload>.Instance);
        _share = new(BufferKind.Upload, Most, Limit, _overload, _time);
    }

    [Fact]
    public void Nobody_is_ended_while_there_is_room_or_for_being_large_and_alone()
    {
        var buffer = Open(10 * Limit);
        _time.Advance(60 * Second);
        Assert.True(buffer.Hold((10 * Limit) + 1, 1));
        buffer.Dispose();

        var idle = OpenMany(8, Mebibyte - 1);
        _time.Advance(60 * Second);
        Open(8);
        Assert.DoesNotContain(idle, static each => each.IsEnded);
        Assert.Null(_overload.Report());
    }

    [Fact]
    public void One_that_trickles_is_ended_before_an_older_one_that_keeps_sending_and_before_small_ones()
    {
        var (small, steady, trickling) = (Open(100), Open(Mebibyte), Open(3 * Mebibyte));
        var largest = Open(6 * Mebibyte);
        _time.Advance(Second);
        trickling.Hold((3 * Mebibyte) + 1, 1);
        steady.Hold(2 * Mebibyte, Mebibyte);

        var newcomer = Open(4 * Mebibyte);

        Assert.Equal([trickling], new[] { small, steady, trickling, largest, newcomer }.Where(static each => each.IsEnded));
        Assert.True(trickling.HasStalled);
        Assert.False(trickling.Hold(1, 1));
        Assert.Equal((1, new OverloadReport(0, 1, 0, 0)), (_interruptions, _overload.Report()));
    }

    [Fact]
    public void A_newcomer_gets_in_even_if_nobody_has_stalled_yet()
    {
        var hanging = OpenMany(30, Mebibyte);
        Assert.InRange(_share.Bytes, Limit, Limit + Mebibyte);
        var honest = Open(0);
        for (var bytes = 65_536; bytes <= 2 * Limit; bytes += 65_536) Assert.True(honest.Hold(bytes, 65_536));
        Assert.Contains(hanging, static each => each is { IsEnded: true, HasStalled: false });
    }

    [Fact]
    public void The_largest_is_ended_when_it_has_stalled()
    {
        var hanging = Open(3 * Limit);
        _time.Advance(_share.ShortLag * 2);
        Assert.False(Open(2 * Limit).IsEnded);
        Assert.True(hanging.IsEnded);
    }

    [Fact]
    public void Too_many_end_the_one_that_has_been_silent_longest()
    {
        var first = Open(0);
        _time.Advance(Second);
        var others = OpenMany(Most, 0);
        Assert.True(first.IsEnded);
        Assert.DoesNotContain(others, static each => each.IsEnded);
        Assert.Equal(Most, _share.Count);
    }

    [Theory]
    [InlineData(60, Mebibyte, 10)]
    [InlineData(60, Mebibyte, 300)]
    [InlineData(5, 3 * Limit, 10)]
    public void Clients_that_all_repeat_at_once_all_finish_within_the_bound(int clients, int size, int stepMilliseconds)
    {
        const int piece = 65_536;
        var left = Enumerable.Range(0, clients).Select(_ => (Buffer: Open(0), Bytes: 0)).ToList();
        // No worse than one after the other, with a lost start each.
        for (var steps = 2 * clients * (size / piece); left.Count > 0; steps--)
        {
            Assert.True(steps > 0, $"{left.Count} have not finished.");
            _time.Advance(TimeSpan.FromMilliseconds(stepMilliseconds));
            for (var i = left.Count - 1; i >= 0; i--)
            {
                var (buffer, bytes) = left[i];
                left[i] = buffer.Hold(bytes + piece, piece) ? (buffer, bytes + piece) : (Open(0), 0);
                Assert.InRange(_share.Bytes, 0, Limit + size);
                if (left[i].Bytes < size) continue;
                buffer.Dispose();
                left.RemoveAt(i);
            }
        }

        Assert.Equal((0, 0), (_share.Bytes, _share.Count));
    }

    [Fact]
    public void One_that_can_be_refused_ends_only_those_that_have_stalled()
    {
        var (reading, late) = (OpenMany(9, Mebibyte), new ClientBuffer(_share, static () => { }));
        Assert.False(late.TryHold(Mebibyte));
        Assert.Null(_overload.Report());
        _time.Advance(Second);
        Assert.True(late.TryHold(Mebibyte));
        Assert.Single(reading, static each => each.IsEnded);
    }

    [Fact]
    public void Overload_is_reported_for_five_minutes()
    {
        _overload.NoteRefusal("bytes");
        _time.Advance(240 * Second);
        _overload.NoteEnded(BufferKind.Download);
        _time.Advance(5 * Second);
        Assert.Equal(new(1, 0, 1, 5), _overload.Report());
        _time.Advance(55 * Second);
        _overload.NoteEnded(BufferKind.Upload);
        Assert.Equal(new(0, 1, 1, 0), _overload.Report());
        _time.Advance(RecentOverload.Window);
        Assert.Null(_overload.Report());
    }

    private ClientBuffer[] OpenMany(int count, long bytes) => [.. Enumerable.Range(0, count).Select(_ => Open(bytes))];

    private ClientBuffer Open(long bytes)
    {
        var buffer = new ClientBuffer(_share, () => _interruptions++);
        buffer.Hold(bytes, bytes);
        return buffer;
    }
}
