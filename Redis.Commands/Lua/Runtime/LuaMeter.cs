using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua.Runtime;

/// <summary>The bounds of one run. They do not depend on the speed or the load of the machine.</summary>
/// <param name="Steps">The work, in steps of about one instruction.</param>
/// <param name="MemoryBytes">What the script may hold at once. A byte of a string takes two.</param>
internal sealed record LuaLimits(long Steps, long MemoryBytes)
{
    public static LuaLimits Default { get; } = new(50_000_000, 64 << 20);

    public LuaMemoryPool Pool { get; init; } = LuaMemoryPool.OfProcess;
}

/// <summary>Bounds the memory of the scripts that run at the same time.</summary>
internal sealed class LuaMemoryPool(long bytes)
{
    private long _taken;

    public static LuaMemoryPool OfProcess { get; } = new(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4);

    /// <summary>Gives memory back if the change is negative.</summary>
    public void Take(long change)
    {
        if (change == 0 || Interlocked.Add(ref _taken, change) <= bytes || change < 0) return;
        Interlocked.Add(ref _taken, -change);
        throw new LuaLimitException("the scripts on this node use too much memory together");
    }
}

/// <summary>
/// Counts the work and the memory of a run. Allocations add up until they pass a threshold. Then the meter counts what the script can
/// still reach, as a garbage collector would. So garbage costs only steps.
/// </summary>
internal sealed class LuaMeter(LuaLimits limits, Action<MemoryCount> addRoots)
{
    public const int BytesInStep = 32;

    // A script that stays below this needs nothing from the pool, so other scripts cannot make it fail.
    private const long OwnBytes = 4 << 20;
    private const long StepsBetweenChecks = 100_000;

    private long _steps, _nextCheck;
    private long _threshold = Math.Min(OwnBytes, limits.MemoryBytes);
    private long? _fromPool;
    private int _objects, _counts;

    public long StepsUsed => Math.Min(_steps, limits.Steps);

    public CancellationToken Cancellation { get; set; }

    /// <summary>The last count, and what was allocated since.</summary>
    public long Bytes { get; private set; }

    /// <summary>What the native functions in progress have allocated. A count cannot see their variables, so it all counts.</summary>
    public (long Bytes, bool IsGrowing) Held { get; set; } = (0, true);

    public void BeginRun() => (_fromPool, Held) = (0, default);

    public void EndRun()
    {
        limits.Pool.Take(-_fromPool ?? 0);
        _fromPool = null;
    }

    public void Spend(long steps)
    {
        if ((_steps += steps) > _nextCheck) Check();
    }

    /// <summary>Call it before the allocation, unless that is small.</summary>
    public void Allocate(long bytes)
    {
        if (Bytes + bytes > _threshold) Count(bytes);
        Bytes += bytes;
        if (Held.IsGrowing) Held = (Held.Bytes + bytes, true);
        Spend(3 + bytes / BytesInStep);
    }

    public T Add<T>(T created, long moreBytes = 0) where T : LuaObject
    {
        Allocate(LuaObject.Bytes + moreBytes);
        created.Id = ++_objects;
        return created;
    }

    public void Count(long wanted = 0)
    {
        var count = new MemoryCount(this, ++_counts);
        addRoots(count);
        Bytes = count.Finish() + Held.Bytes;
        var needed = Bytes + wanted;
        if (needed > limits.MemoryBytes) throw new LuaLimitException($"the script exceeded its memory limit of {limits.MemoryBytes} bytes");

        // The slack keeps a script that is near its limit from counting all the time.
        _threshold = Math.Min(Math.Max(2 * needed, OwnBytes), Math.Max(limits.MemoryBytes, needed + needed / 8));
        if (_fromPool is not { } taken) return;
        var share = Math.Max(_threshold - OwnBytes, 0);
        limits.Pool.Take(share - taken);
        _fromPool = share;
    }

    private void Check()
    {
        if (_steps > limits.Steps) throw new LuaLimitException($"the script exceeded its work limit of {limits.Steps} steps");
        Cancellation.ThrowIfCancellationRequested();
        _nextCheck = Math.Min(_steps + StepsBetweenChecks, limits.Steps);
    }
}
