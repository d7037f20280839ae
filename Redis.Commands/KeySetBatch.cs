using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.Commands;

internal readonly record struct KeySetLimits(int Databases, int MaxKeys, int MaxKeyBytes);

/// <summary>
/// The pure function from the values of several keys and commands to the next values and the replies. Scripts and SORT compute keys. A run
/// guesses that a key is missing if it lacks its value, and goes on. So it finds many keys at once, and at least the first is right.
/// </summary>
internal sealed record KeySetBatch
{
    private static readonly StoredValue One = new([(byte)'1'], null, null);

    /// <summary>One for each command. Null if the run needs keys or effort, or is too large.</summary>
    public byte[][]? Replies { get; private init; }

    /// <summary>The first of the replies that tells of a limit, or of a stopped script. The changes lack that command.</summary>
    public byte[]? LimitError { get; private init; }

    /// <summary>The keys whose watchers must fail. A null value deletes.</summary>
    public IReadOnlyList<(ScriptKey Key, StoredValue? Value)> Changes { get; private init; } = [];

    /// <summary>The three arguments of each PUBLISH.</summary>
    public IReadOnlyList<byte[]> Messages { get; private init; } = [];

    /// <summary>The keys that the run used. If it needs keys, these are all to give to the next run.</summary>
    public IReadOnlyList<ScriptKey> Keys { get; private init; } = [];

    public bool NeedsKeys { get; private init; }

    /// <summary>For each script of a run with replies, the keys that it used.</summary>
    public IReadOnlyList<ScriptKey[]> KeysOfScripts { get; private init; } = [];

    /// <summary>It was given up, because its changed values took too much memory.</summary>
    public bool IsTooLarge { get; private init; }

    public bool NeedsEffort => Replies is null && !NeedsKeys && !IsTooLarge;

    private bool HasFailedOnGuess { get; init; }

    private int Seed { get; init; }

    private long FirstTime { get; init; }

    /// <summary>Stands for an earlier run, so that all that follow it draw the same random numbers.</summary>
    public static KeySetBatch WithSeed(int seed) => new() { Seed = seed };

    /// <summary>
    /// A null value is a missing key. Any other is alive, whatever this node's clock says: its proposer has decided that. Chance and time
    /// may choose keys, so a run repeats those of the earlier one.
    /// </summary>
    public static KeySetBatch Run(
        IReadOnlyDictionary<ScriptKey, StoredValue?> values, IReadOnlyList<ParsedCommand> commands, CommandContext context,
        KeySetLimits limits, KeySetBatch? earlier = null)
    {
        var seed = earlier?.Seed ?? context.Random.Next();
        var batch = RunGuessing(null);
        // The present time comes first, so that scripts on the same keys see it rise. The earlier one also lies within the client's call.
        if (batch.NeedsKeys && earlier is { FirstTime: not 0 and var time })
        {
            context = context with { Clock = () => time };
            batch = RunGuessing(null);
        }

        // A script that adds up counters fails on each missing one, and would take a run for each.
        if (batch.HasFailedOnGuess && values.Count > 0 && RunGuessing(One) is var other && other.Keys.Count > batch.Keys.Count)
            batch = other;
        return batch with { Seed = seed };

        KeySetBatch RunGuessing(StoredValue? guess) =>
            new Attempt(values, guess, context with { Random = new(seed) }, limits).Run(commands);
    }

    private sealed class Attempt(
        IReadOnlyDictionary<ScriptKey, StoredValue?> values, StoredValue? guess, CommandContext context, KeySetLimits limits)
    {
        /// <summary>Adding up the changed values walks all keys.</summary>
        private const int CommandsBetweenChecks = 16;

        /// <summary>The budget grows with a large collection up to this size. The work holds up only its own keys.</summary>
        private const int WorkedBytes = 8 << 20;

        private readonly List<ScriptKey[]> _keysOfScripts = [];
        private readonly OrderedDictionary<ScriptKey, (StoredValue? Value, bool IsChanged)> _used = [];
        private readonly List<byte[]> _messages = [];
        private WorkingKeys? _open;
        private byte[]? _limitError;
        private bool _hasGuessed, _hasFailedOnGuess;
        private long _steps, _firstTime;

        public KeySetBatch Run(IReadOnlyList<ParsedCommand> commands)
        {
            var largest = values.Values.Max(static value => value is { IsPaged: true } ? Math.Min(value.Size, WorkedBytes) : value?.Size);
            var budget = new Budget(Math.Max(context.MaxValueBytes, largest ?? 0));
            var replies = new byte[commands.Count][];
            for (var i = 0; i < replies.Length; i++)
            {
                var script = commands[i].Script;
                if (script is null) replies[i] = RunCommand(commands[i], budget);
                else if (RunScript(script, budget) is { } reply) replies[i] = reply;
                else if (!_hasGuessed) return new() { Keys = [.. _used.Keys], FirstTime = _firstTime };
                if (!(script is not null || (i + 1) % CommandsBetweenChecks == 0) || !HoldsTooMuch()) continue;
                if (_hasGuessed) break;
                return new() { IsTooLarge = true };
            }

            if (_hasGuessed)
            {
                // A script may fail at each wrong guess. Only a run without values leaves KEYS out: its script may use just one of them.
                var keys = values.Count == 0 ? _used.Keys : _used.Keys.Union(commands.SelectMany(DeclaredKeys)).Take(limits.MaxKeys);
                return new() { Keys = [.. keys], FirstTime = _firstTime, NeedsKeys = true, HasFailedOnGuess = _hasFailedOnGuess };
            }

            Keep(_open);
            return new()
            {
                Replies = replies,
                LimitError = _limitError,
                Changes = [.. _used.Where(static pair => pair.Value.IsChanged).Select(static pair => (pair.Key, pair.Value.Value))],
                Messages = _messages,
                KeysOfScripts = _keysOfScripts,
                Keys = [.. _used.Keys],
                FirstTime = _firstTime,
            };
        }

        private bool HoldsTooMuch() =>
            (_open?.ChangedBytes ?? 0) + _used.Values.Sum(static used => used.IsChanged ? used.Value?.Bytes.LongLength : 0)
            > Math.Max(context.MayPage ? 2L * Budget.PageBytes : Budget.ReplyBytes, 4L * context.MaxValueBytes);

        private IEnumerable<ScriptKey> DeclaredKeys(ParsedCommand each) =>
            each.Script is { } call && call.Rights[call.Database] != 0
                ? call.Arguments.Take(call.KeyCount).Where(name => name.Length <= limits.MaxKeyBytes)
                    .Select(name => new ScriptKey(call.Database, name))
                : [];

        private byte[] RunCommand(ParsedCommand command, Budget budget)
        {
            _open ??= new(key => RefusalOf(key) is { } reason ? throw new CommandException(reason) : Read(key), limits.Databases, budget);
            var reply = _open.Run(command.Spec, command.Words, command.Database, context);
            if (LimitErrors.Has(reply)) _limitError ??= reply;
            return reply;
        }

        /// <summary>Null if the effort is too small.</summary>
        private byte[]? RunScript(ScriptCall call, Budget budget)
        {
            Keep(_open);
            _open = null;
            var left = call.LimitsAfter(_steps);
            var run = new ScriptRun(
                key => RefusalOf(key) is { } reason ? throw new ScriptStoppedException($"{reason}.") : Read(key), call, context, left);
            _keysOfScripts.Add([.. run.Keys.Names]);
            _steps += Math.Min(run.Steps, left.Steps);
            if (_firstTime == 0) _firstTime = run.FirstTime;
            _hasFailedOnGuess |= _hasGuessed && run is { IsStopped: false, Reply: [(byte)'-', ..] };
            if (run.IsOverLimit && call.Effort != ScriptEffort.Large) return null;
            if ((run.SpendOnReply(budget) ?? (run.IsStopped ? run.Reply : null)) is { } refusal)
            {
                _limitError ??= refusal;
                return refusal;
            }

            Keep(run.Keys);
            _messages.AddRange(run.Messages);
            return run.Reply;
        }

        private string? RefusalOf(ScriptKey key) => key.Name.Length > limits.MaxKeyBytes ? $"ERR the key exceeds {limits.MaxKeyBytes} bytes"
            : _used.Count >= limits.MaxKeys && !_used.ContainsKey(key) ? $"ERR a transaction may use at most {limits.MaxKeys} keys"
            : null;

        private StoredValue? Read(ScriptKey key)
        {
            if (_used.TryGetValue(key, out var used)) return used.Value;
            if (!values.TryGetValue(key, out var value)) (value, _hasGuessed) = (guess, true);
            _used[key] = (value, IsChanged: false);
            return value;
        }

        private void Keep(WorkingKeys? keys)
        {
            foreach (var (key, value) in keys?.Changes ?? []) _used[key] = (value, IsChanged: true);
        }
    }
}
