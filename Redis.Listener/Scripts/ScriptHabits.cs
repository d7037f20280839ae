using OrleansKv.Redis.Listener.Keyspace;
using OrleansKv.Redis.Listener.Pipelines;

namespace OrleansKv.Redis.Listener.Scripts;

/// <summary>The most that a script has used lately.</summary>
internal enum ScriptHabit { Unknown, OneKey, DeclaredKeys, UndeclaredKeys }

/// <summary>
/// Remembers which keys scripts use, by a hash of their text. That picks a script's way to the store and its place in a pipeline. It is
/// atomic whatever this says. Safe on any thread.
/// </summary>
internal sealed class ScriptHabits(NodeLimits limits)
{
    private const int MaxScripts = 16_384;

    /// <summary>A habit drops by one after so many runs in a row that used less.</summary>
    private const int RunsToDecay = 1_000;

    private readonly Dictionary<int, (ScriptHabit Habit, int LesserRuns)> _habits = [];

    public ScriptHabit Of(ScriptCall call)
    {
        var hash = HashOf(call);
        lock (_habits) return _habits.GetValueOrDefault(hash).Habit;
    }

    public void Note(ScriptCall call, ScriptKey[] used) => Note(
        call, used.Except(KeysOf(call)).Any() ? ScriptHabit.UndeclaredKeys
        : Array.Exists(used, key => key != call.Key) ? ScriptHabit.DeclaredKeys : ScriptHabit.OneKey);

    public void Note(ScriptCall call, ScriptHabit habit)
    {
        var hash = HashOf(call);
        lock (_habits)
        {
            if (!_habits.TryGetValue(hash, out var known) && _habits.Count == MaxScripts) _habits.Clear();
            _habits[hash] = habit >= known.Habit ? (habit, 0) : ++known.LesserRuns < RunsToDecay ? known : (known.Habit - 1, 0);
        }
    }

    /// <summary>The key that it uses first, and the declared ones that it could use. Some callers pass other data in KEYS.</summary>
    public ScriptKey[] KeysOf(ScriptCall call)
    {
        var first = call.Key!.Value;
        if (call.KeyCount <= 1 || call.Rights[call.Database] == 0) return [first];
        var names = call.Arguments.Take(call.KeyCount).Where(name => KeyNames.Fits(name, limits.MaxKeyBytes));
        return [.. names.Select(name => new ScriptKey(call.Database, name)).Prepend(first).Distinct().Take(KeyBatch.MaxKeys)];
    }

    private static int HashOf(ScriptCall call)
    {
        var hash = default(HashCode);
        hash.AddBytes(call.Source);
        return hash.ToHashCode();
    }
}
