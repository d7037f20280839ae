using OrleansKv.Redis.Commands.Table;
using OrleansKv.Redis.Commands.Text;

namespace OrleansKv.Redis.Commands.Values;

/// <summary>Copies of the keys that some commands or one script use. The caller takes their changes, or drops them.</summary>
/// <param name="read">Called once for each key. It throws to refuse the key.</param>
/// <param name="databases">How many there are.</param>
/// <param name="budget">Shared by all keys.</param>
internal sealed class WorkingKeys(Func<ScriptKey, StoredValue?> read, int databases, Budget budget)
{
    private readonly OrderedDictionary<ScriptKey, WorkingKey> _keys = [];

    public int Databases => databases;

    public Budget Budget => budget;

    public int Count => _keys.Count;

    public IEnumerable<ScriptKey> Names => _keys.Keys;

    /// <summary>The key that was refused last.</summary>
    public ScriptKey? Wanted { get; private set; }

    public long ChangedBytes => _keys.Values.Sum(static key => key.IsChanged ? key.HeldBytes : 0);

    public IEnumerable<(ScriptKey Key, StoredValue? Value)> Changes =>
        _keys.Where(static pair => pair.Value.IsChanged).Select(static pair => (pair.Key, pair.Value.ToValue()));

    /// <summary>Runs a command wholly or not at all.</summary>
    public byte[] Run(CommandSpec row, byte[][] command, int database, CommandContext context)
    {
        WorkingKey? first = null;
        try
        {
            // Also those that the command will not reach, so that one run finds them all.
            foreach (var name in row.KeysOf(command, database, databases))
            {
                var key = Open(name, context);
                first ??= key;
            }
        }
        catch (CommandException refused)
        {
            return refused.Reply.Encode(context.IsResp3);
        }
        return first!.Run(row.Run!, command);
    }

    public WorkingKey Open(ScriptKey name, CommandContext context)
    {
        if (!_keys.TryGetValue(name, out var key))
        {
            Wanted = name;
            _keys[name] = key = new(read(name), context) { Budget = budget, Owner = this, Database = name.Database };
            Wanted = null;
        }
        key.Context = context;
        return key;
    }
}
