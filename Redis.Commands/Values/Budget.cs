using OrleansKv.Redis.Commands.Text;

namespace OrleansKv.Redis.Commands.Values;

/// <summary>
/// Bounds the work and the replies of a batch, which holds up the other keys of its vnode. Work is counted in steps of about one
/// comparison, because a clock would make results differ from run to run.
/// </summary>
/// <param name="valueBytes">The largest size that the value may have. The budget grows with it, so that all of it can be read.</param>
internal sealed class Budget(long valueBytes)
{
    /// <summary>The steps for copying an element, or making a reply of it.</summary>
    public const int Element = 16;

    /// <summary>The steps for an element that is sorted.</summary>
    public const int SortedElement = 64;

    public const int BytesInStep = 32;
    public const int ReplyBytes = 64 << 20;

    /// <summary>What a batch may read of the pages of large collections, and the largest collection that it may build at once.</summary>
    public const int PageBytes = 128 << 20;

    // Each command may use this much, whatever the ones before it used. So cheap commands still run after a costly one.
    private const int OwnSteps = 1024;
    private const int OwnReplyBytes = 256;

    private long _replyBytes = Math.Max(ReplyBytes, valueBytes + OwnReplyBytes);
    private long _pageBytes = PageBytes;

    public long Steps { get; private set; } = 128 * Math.Max(valueBytes, 1 << 20);

    /// <summary>Whether it has refused something.</summary>
    public bool IsExceeded { get; private set; }

    /// <summary>For a command of a script, which has limits of its own.</summary>
    public void Restrict(long steps, long replyBytes) => (Steps, _replyBytes) = (Math.Max(steps, OwnSteps), replyBytes);

    public void BeginCommand() => (Steps, _replyBytes) = (Math.Max(Steps, OwnSteps), Math.Max(_replyBytes, OwnReplyBytes));

    public void Spend(long steps)
    {
        if (steps > Steps) throw Exceeded("ERR too much work on one key at once; send fewer or smaller commands together");
        Steps -= steps;
    }

    /// <summary>Call it before making a reply that may repeat elements, which takes memory that the value's size does not bound.</summary>
    public void SpendOnRepeats(long elements)
    {
        var most = Math.Max(valueBytes, 1 << 20);
        if (elements > most) throw Exceeded($"ERR value is out of range, a reply may have {most} elements");
        Spend(elements * Element);
    }

    public void CheckPages(long bytes)
    {
        if (bytes > _pageBytes) throw Exceeded("ERR too much work on large collections at once, which may read 128 MiB; ask for less");
    }

    public void SpendOnPages(long bytes)
    {
        CheckPages(bytes);
        _pageBytes -= bytes;
    }

    public void SpendOnReply(long bytes)
    {
        if (bytes > _replyBytes) throw Exceeded("ERR the replies for one key would exceed 64 MiB; ask for less at once");
        _replyBytes -= bytes;
    }

    private CommandException Exceeded(string error)
    {
        IsExceeded = true;
        return new(error);
    }
}
