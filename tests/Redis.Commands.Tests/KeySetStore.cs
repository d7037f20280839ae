using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Redis.Commands.Table;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis;

/// <summary>Stands for the listener and the store: gives a batch only the keys that it asks for, and keeps its changes.</summary>
internal sealed class KeySetStore
{
    public Dictionary<ScriptKey, StoredValue?> Values { get; } = [];

    /// <summary>How often the last batch asked for keys.</summary>
    public int Reads { get; private set; }

    public static ParsedCommand Parse(int database, byte[][] command) =>
        ScriptCall.Is(command) ? new(ScriptCall.Of(command)) : new(CommandTable.Find(command, out _)!, command, database);

    public KeySetBatch Run(ParsedCommand[] commands, CommandContext context)
    {
        KeySetBatch? batch = null;
        for (Reads = 0; ; Reads++)
        {
            Assert.InRange(Reads, 0, 100);
            var given = (batch?.Keys ?? []).ToDictionary(key => key, Values.GetValueOrDefault);
            var bytes = given.Values.SelectMany(value => value?.Bytes ?? []);
            var copy = bytes.ToArray();
            batch = KeySetBatch.Run(given, commands, context, new(Databases: 16, MaxKeys: 100, MaxKeyBytes: 200), batch);
            Assert.True(bytes.SequenceEqual(copy), "The input was written to.");
            foreach (var (key, value) in batch.Changes) Values[key] = value;
            if (!batch.NeedsKeys) return batch;
        }
    }
}
