using System.Buffers.Binary;
using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Table;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.Commands.Scripts;

/// <summary>How much a run may use. A script that needs more has changed nothing, and starts again with the next effort.</summary>
internal enum ScriptEffort
{
    /// <summary>On the caller's thread.</summary>
    Small,
    Medium,

    /// <summary>Up to the configured limits.</summary>
    Large,
}

/// <summary>What the store refuses at present.</summary>
internal enum ScriptBan { None, Growth, Writes }

/// <summary>
/// An EVAL with all that its run depends on. It travels to the proposer as a command whose name no table has, so no client can send one.
/// </summary>
/// <param name="Source">The script's text.</param>
/// <param name="KeyCount">How many of the arguments are KEYS.</param>
/// <param name="Arguments">KEYS, and then ARGV.</param>
/// <param name="Rights">The <see cref="CommandNeeds"/> that the caller is granted, for each database.</param>
internal sealed record ScriptCall(byte[] Source, int KeyCount, byte[][] Arguments, byte[] Rights)
{
    private static readonly byte[] Name = [0];

    /// <summary>The numbers in the command's first argument. New ones go at the end.</summary>
    private enum Field { KeyCount, Database, KeyDatabase, IsReadOnly, IsInTransaction, Effort, Ban, Steps, MemoryBytes, Seed, FirstTime }

    /// <summary>The one that the caller has selected.</summary>
    public int Database { get; init; }

    /// <summary>The key that it may use at a proposer. A <see cref="KeySetBatch"/> needs none.</summary>
    public ScriptKey? Key { get; init; }

    public bool IsReadOnly { get; init; }

    public bool IsInTransaction { get; init; }

    public ScriptEffort Effort { get; init; }

    public ScriptBan Ban { get; init; }

    /// <summary>The error of a banned command.</summary>
    public byte[] BanReason { get; init; } = [];

    public LuaLimits Limits { get; init; } = LuaLimits.Default;

    /// <summary>For math.random, which may choose the key.</summary>
    public long Seed { get; init; }

    /// <summary>What TIME said in the run that found the key, in Unix microseconds; 0 if it was not asked.</summary>
    public long FirstTime { get; init; }

    public LuaLimits LimitsOfEffort => Effort switch
    {
        ScriptEffort.Small => new(Math.Min(Limits.Steps, 100_000), Math.Min(Limits.MemoryBytes, 2 << 20)),
        ScriptEffort.Medium => new(Math.Min(Limits.Steps, 3_000_000), Math.Min(Limits.MemoryBytes, 16 << 20)),
        _ => Limits,
    };

    /// <summary>What the batch's earlier scripts leave. At a large effort, one endless loop leaves the others their steps.</summary>
    public LuaLimits LimitsAfter(long steps)
    {
        var limits = LimitsOfEffort;
        var shared = Effort == ScriptEffort.Large ? 2 * limits.Steps : limits.Steps;
        return limits with { Steps = Math.Clamp(shared - steps, 0, limits.Steps) };
    }

    public static bool Is(byte[][] command) => command is [[0], ..];

    public static ScriptEffort EffortOf(byte[][] command) => (ScriptEffort)Read(command, Field.Effort);

    public static CommandEffect EffectOf(byte[][] command)
    {
        var ban = (ScriptBan)Read(command, Field.Ban);
        var mayWrite = Read(command, Field.IsReadOnly) == 0 && ban != ScriptBan.Writes
            && Array.Exists(command[3], static rights => ((CommandNeeds)rights & (CommandNeeds.Write | CommandNeeds.Delete)) != 0);
        return !mayWrite ? CommandEffect.Reads : ban == ScriptBan.None ? CommandEffect.Grows : CommandEffect.Writes;
    }

    public static ScriptCall Of(byte[][] command) => new(command[2], (int)Read(command, Field.KeyCount), command[6..], command[3])
    {
        Database = (int)Read(command, Field.Database),
        Key = Read(command, Field.KeyDatabase) is >= 0 and var database ? new((int)database, command[4]) : null,
        IsReadOnly = Read(command, Field.IsReadOnly) != 0,
        IsInTransaction = Read(command, Field.IsInTransaction) != 0,
        Effort = EffortOf(command),
        Ban = (ScriptBan)Read(command, Field.Ban),
        BanReason = command[5],
        Limits = new(Read(command, Field.Steps), Read(command, Field.MemoryBytes)),
        Seed = Read(command, Field.Seed),
        FirstTime = Read(command, Field.FirstTime),
    };

    public byte[][] ToCommand()
    {
        var (database, key) = Key ?? new(-1, []);
        ReadOnlySpan<long> fields =
        [
            KeyCount, Database, database, IsReadOnly ? 1 : 0, IsInTransaction ? 1 : 0, (long)Effort, (long)Ban, Limits.Steps,
            Limits.MemoryBytes, Seed, FirstTime,
        ];
        var numbers = new byte[fields.Length * sizeof(long)];
        for (var i = 0; i < fields.Length; i++) BinaryPrimitives.WriteInt64LittleEndian(numbers.AsSpan(i * sizeof(long)), fields[i]);
        return [Name, numbers, Source, Rights, key, BanReason, .. Arguments];
    }

    private static long Read(byte[][] command, Field field) =>
        BinaryPrimitives.ReadInt64LittleEndian(command[1].AsSpan((int)field * sizeof(long)));
}
