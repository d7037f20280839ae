using System.Text;
using OrleansKv.Redis.Commands.Table;

namespace OrleansKv.Redis.Differential;

/// <summary>Makes commands from the syntax in the table, and damages some. So it also tests the syntax that the manual shows.</summary>
internal sealed class CommandGenerator(Random random)
{
    // No two texts here differ only after a zero byte: Redis' SORT ALPHA would leave their order to its hash table.
    public static readonly string[] Keys = ["k", "K", "", "a/b c", "\u00ff\0\r\n", "%41", "\u00c3\u00a9", ".."];
    public static readonly CommandSpec[] KeyRows = [.. CommandTable.All.Where(row => row.Run is not null && row.Name != "move")];
    public static readonly CommandSpec[] SeveralKeyRows = [.. CommandTable.All.Where(row => row.Run is not null && !row.HasOneKeyPlace)];

    private static readonly Dictionary<CommandSpec, Parameter[]> Syntax =
        CommandTable.All.ToDictionary(row => row, row => Parameter.Parse(row.Syntax));

    private static readonly string[] Names = ["a", "b", "c", "ab", "B", "", "z\0b", "\u00ff\u00ff", "x\r\ny", "1", "-7", new('l', 130)];

    // No number is an offset that Redis accepts and that exceeds the store's size limit.
    private static readonly string[] Extremes =
    [
        "9223372036854775807", "9223372036854775806", "-9223372036854775807", "-9223372036854775808", "9223372036854775808",
        "4294967296", "-4294967297", "18446744073709551616", "4611686018427387904", "9223372036854775", "-9223372036854776", "127", "-129",
    ];

    private static readonly string[] Floats =
    [
        "inf", "-inf", "+Infinity", "nan", "-0", "0.1", "1.5", ".5", "5.", "1e3", "1E-5", "1e17", "1e308", "1e309", "1e-400",
        "1e4932", "1e4933", "1e-4950", "1e-4960", "0x10", "0x1.8p1", "0x", "1e", "+1", "01", " 1", "1 ", " ", "77\0",
        "-", ".", "1.2.3", "1,5",
    ];

    private string _group = "string";
    private bool _hasOneScore, _hasNumbers;

    public T Pick<T>(params T[] choices) => choices[random.Next(choices.Length)];

    /// <summary>Most of the next commands are for one type, so that values grow.</summary>
    public void ChangeTheme() => (_group, _hasOneScore, _hasNumbers) =
        (Pick("string", "bitmap", "hash", "list", "set", "sorted-set", "sorted-set"), random.Next(4) == 0, random.Next(3) == 0);

    /// <summary>A command that touches no other key.</summary>
    public string[] OnKey(string key)
    {
        while (true)
        {
            var group = random.Next(8) == 0 ? "generic" : _group;
            var filler = _group switch { "hash" => "hset", "list" => "rpush", "set" => "sadd", "sorted-set" => "zadd", _ => "set" };
            var row = random.Next(20) switch
            {
                0 => Pick(KeyRows),
                < 6 => KeyRows.First(each => each.Name == filler),
                _ => Pick(CommandTable.Groups.First(each => each.Name == group).Rows),
            };
            var words = Make(row, () => key);
            var command = Resp.Bytes(words);
            var staysOnKey = CommandTable.Find(command, out _) is not { } found
                || (found.StaysOnOneKey(command) && found.KeysOf(command)[0].SequenceEqual(Resp.Bytes([key])[0]));
            if (staysOnKey && IsComparable(row.Name, words)) return words;
        }
    }

    /// <summary>A command on some of the keys, in databases 0 and 1, and the key for <see cref="Comparison.StepsFor"/>.</summary>
    public (string[] Words, string Key) OnKeys(string[] keys)
    {
        if (random.Next(3) > 0 && Pick(keys) is var key) return (OnKey(key), key);
        while (true)
        {
            var group = random.Next(5) == 0 || _group == "hash" ? "generic" : _group;
            var row = Pick(random.Next(10) == 0 ? SeveralKeyRows : CommandTable.Groups.First(each => each.Name == group).Rows);
            if (row.HasOneKeyPlace) continue;
            var words = Make(row, () => Pick(keys));
            var used = row.Accepts(words.Length) ? row.KeysOf(Resp.Bytes(words), 0, int.MaxValue) : [];
            var names = Array.ConvertAll(used, each => Encoding.Latin1.GetString(each.Name));
            if (used.All(each => each.Database < 2) && names.All(keys.Contains)) return (words, names.FirstOrDefault(keys[0]));
        }
    }

    public string[] Make(CommandSpec row, Func<string> key)
    {
        var name = row.Name.Split('|');
        var keyCount = row.Syntax.Contains("numkeys") ? Pick(1, 1, 2, 3) : 0;
        var args = Syntax[row].SelectMany(Expand).ToList();
        while (random.Next(5) == 0)
        {
            var at = random.Next(args.Count + 1);
            if (random.Next(2) == 0 && at < args.Count) args.RemoveAt(at);
            if (random.Next(2) == 0) args.Insert(at, Pick(Pick(Names), Pick(Floats), Number()));
            else if (random.Next(2) == 0 && Syntax[row].Length > 0) args.AddRange(Expand(Pick(Syntax[row]) with { IsOptional = false }));
        }
        return [.. name.Select(AnyCase), .. args];

        IEnumerable<string> Expand(Parameter part)
        {
            var times = part.IsOptional && random.Next(5) < 3 ? 0 : !part.IsRepeated ? 1 : keyCount > 0 ? keyCount : random.Next(1, 5);
            return Enumerable.Range(0, times).SelectMany(_ => part.Type switch
            {
                "oneof" => Expand(Pick(part.Parts)),
                "block" => part.Parts.SelectMany(Expand),
                "pure-token" => [AnyCase(part.Name)],
                "key" => [key()],
                _ => [part.Name == "numkeys" ? $"{keyCount}" : Value(row.Name, part.Name)],
            });
        }
    }

    public string Float() => random.Next(9) switch
    {
        0 or 1 => Pick(Floats),
        2 => $"{random.NextInt64(-1_000_000, 1_000_000)}.{random.NextInt64()}e{random.Next(-30, 20)}",
        3 => $"0x{random.NextInt64() >> random.Next(62):x}p{random.Next(-60, 5)}",
        4 => $"{random.Next(-500, 500) / 100.0}",
        _ => Number(),
    };

    /// <summary>The arguments that may be a time from now.</summary>
    public static IEnumerable<string> RelativeTimes(string name, string[] words) => name switch
    {
        "expire" or "pexpire" or "setex" or "psetex" => words.Skip(2).Take(1),
        "set" or "getex" => words.Skip(1).Where((_, before) => words[before].ToUpperInvariant() is "EX" or "PX"),
        _ => [],
    };

    // No key may expire by the clock during the test, and Redis must not make a reply of billions of members.
    private static bool IsComparable(string name, string[] words) =>
        !RelativeTimes(name, words).Any(time => long.TryParse(time, out var span) && span is > 0 and < 100_000_000)
        && !(name is "srandmember" or "hrandfield" or "zrandmember"
            && words.Any(word => long.TryParse(word, out var count) && count is < -1000 and > long.MinValue));

    private string AnyCase(string word) => Pick(word, word.ToUpperInvariant());

    private string Number() => random.Next(12) == 0 ? Pick(Extremes) : $"{Pick(random.Next(-1, 3), random.Next(-5, 12))}";

    private string Value(string command, string name) => name switch
    {
        "seconds" or "ms" => Pick("200000000", "300000000", "5000000000", Number()),
        "unix-seconds" => Pick("9000000000", "9000000001", "8000000000", Number()),
        "unix-ms" => Pick("9000000000000", "9000000000499", "9000000000500", Number()),
        "db" => Pick("0", "1", "0", "1", Number()),
        "score" when _hasOneScore => "0",
        "score" or "weight" => Float(),
        "increment" when command.EndsWith("float") || command == "zincrby" => Float(),
        "min" or "max" or "start" or "stop" when command is "zrange" or "zrangestore" => Pick(Number(), Number(), ScoreBound(), LexBound()),
        "min" or "max" => command.Contains("lex") ? LexBound() : ScoreBound(),
        "bit" or "value" when command is "setbit" or "bitpos" => Pick("0", "1"),
        "value" when command == "bitfield" => Pick(Number(), Pick(Extremes)),
        "type" when command == "scan" => Pick("string", "hash", "LIST", "set", "zset", "other"),
        "type" => Pick("i", "u") + Pick(1, 4, 8, 63, 64, random.Next(66)),
        "offset" when command.Contains("bit") => Pick($"{random.Next(100)}", $"{random.Next(16)}", $"#{random.Next(-1, 4)}", Number()),
        "pattern" when command.StartsWith("sort") => Pick("#", "nosort"),
        "pattern" => new(random.GetItems<char>("****??[[]]^-\\aabk1\u00ff", random.Next(6))),
        "value" => Pick(Pick(Names), Number(), Float()),
        "field" or "member" or "element" or "pivot" => _hasNumbers ? Number() : Pick(Names),
        "message" or "channel" or "shardchannel" or "connection-name" or "username" or "password" => Pick(Names),
        _ => Number(),
    };

    private string ScoreBound() => Pick("", "", "(") + Pick(Float(), Number(), Pick("-inf", "+inf"));

    private string LexBound() => random.Next(3) == 0 ? Pick("-", "+") : Pick("[", "(") + Pick(Names);
}
