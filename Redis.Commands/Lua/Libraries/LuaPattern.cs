using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua.Libraries;

internal enum PatternKind : byte { Literal, One, Greedy, Lazy, Mark, Copy, Balanced, Frontier, End, Malformed }

internal enum CaptureKind : byte { Unfinished, Text, Position }

/// <summary>A step of a pattern.</summary>
/// <param name="Kind">What it matches.</param>
/// <param name="A">A literal's offset in the source, the fewest repeats, the index of a mark or a capture, or the opening byte.</param>
/// <param name="B">A literal's length, the most repeats, or the closing byte.</param>
/// <param name="Set">The bytes that it accepts.</param>
internal readonly record struct PatternItem(PatternKind Kind, int A = 0, int B = 0, ByteSet Set = default);

/// <summary>
/// A pattern, parsed into a flat list of items. Patterns have no alternatives and no repeated groups, so each match passes each item once.
/// Thus the parser knows all captures: number n lies between the marks 2n and 2n + 1.
/// </summary>
internal sealed class LuaPattern : LuaObject
{
    public const string TooComplex = "pattern too complex";

    private const int MaxCaptures = 32;
    private const int MaxRepeats = 2000;
    private const int ItemBytes = 64, FixedBytes = 128;

    private static readonly ByteSet[] Escapes = BuildEscapes();

    private PatternItem[] _items = [];
    private int _count;

    public LuaPattern(LuaMeter meter, string source, bool allowsAnchor)
    {
        meter.Add(this, FixedBytes);
        meter.Spend(2L * source.Length);
        (Source, IsAnchored) = (source, allowsAnchor && source is ['^', ..]);

        // In Lua 5.1 a zero byte ends a pattern.
        var text = LuaNumbers.UntilZero(source);
        for (var at = IsAnchored ? 1 : 0; at < text.Length && Error is null;)
        {
            var (item, length) = Read(text[at..], at);
            Append(item, meter);
            at += length;
        }
    }

    public string Source { get; }

    public bool IsAnchored { get; }

    public ReadOnlySpan<PatternItem> Items => _items.AsSpan(0, _count);

    public List<CaptureKind> Captures { get; } = [];

    /// <summary>How many items are greedy or lazy.</summary>
    public int Repeats { get; private set; }

    /// <summary>What is wrong with the last item. Redis reports it only if a match gets that far.</summary>
    public string? Error { get; private set; }

    public override void AddTo(MemoryCount count)
    {
        count.Bytes += FixedBytes + (long)ItemBytes * _items.Length;
        count.Add(Source);
    }

    /// <summary>What each byte means after a percent sign.</summary>
    private static ByteSet[] BuildEscapes()
    {
        (char Letter, string Ranges)[] classes =
        [
            ('l', "az"), ('u', "AZ"), ('a', "azAZ"), ('d', "09"), ('w', "azAZ09"), ('x', "afAF09"),
            ('p', "!/:@[`{~"), ('s', "\t\r  "), ('c', "\0\x1f\x7f\x7f"), ('z', "\0\0"),
        ];
        var sets = Enumerable.Range(0, 256).Select(static code => ByteSet.Of((char)code)).ToArray();
        foreach (var (letter, ranges) in classes)
        {
            sets[letter] = ranges.Chunk(2).Aggregate(default(ByteSet), static (set, ends) => set | ByteSet.Range(ends[0], ends[1]));
            sets[char.ToUpperInvariant(letter)] = ~sets[letter];
        }
        return sets;
    }

    /// <summary>Reads a set in square brackets. Null if it has no end.</summary>
    private static (ByteSet Set, int Length)? ReadBrackets(ReadOnlySpan<char> text)
    {
        var (first, set) = (text is [_, '^', ..] ? 2 : 1, default(ByteSet));
        for (var at = first; at < text.Length;)
        {
            if (at > first && IsClosing(text, at)) return (first == 2 ? ~set : set, at + 1);
            var (members, length) = text[at..] switch
            {
                // After a range that ends in a percent sign, as in [#-%%], Redis takes the closing bracket as a member too.
                ['%', var name, ..] => (Escapes[(byte)name], IsClosing(text, at + 1) ? 1 : 2),
                [var low, '-', not ']' and var high, ..] => (ByteSet.Range(low, high), 3),
                _ => (ByteSet.Of(text[at]), 1),
            };
            (set, at) = (set | members, at + length);
        }
        return null;
    }

    private static bool IsClosing(ReadOnlySpan<char> text, int at) =>
        text[at] == ']' && int.IsEvenInteger(at - text[..at].TrimEnd('%').Length);

    private (PatternItem Item, int Length) Read(ReadOnlySpan<char> text, int offset) => text switch
    {
        ['$'] => (new(PatternKind.End), 1),
        ['(', ')', ..] => (AddCapture(CaptureKind.Position), 2),
        ['(', ..] => (AddCapture(CaptureKind.Unfinished), 1),
        [')', ..] => (FinishCapture(), 1),
        ['.', ..] => Quantify(text, 1, ~default(ByteSet)),
        ['[', ..] when ReadBrackets(text) is var (set, length) => Quantify(text, length, set),
        ['%', 'f', '[', ..] when ReadBrackets(text[2..]) is var (set, length) => (new(PatternKind.Frontier, Set: set), 2 + length),
        ['%', 'b', var open, var close, ..] => (new(PatternKind.Balanced, open, close), 4),
        ['%', >= '0' and <= '9', ..] => (CopyOf(text[1] - '1'), 2),
        ['[', ..] or ['%', 'f', '[', ..] => (Malformed("malformed pattern (missing ']')"), 0),
        ['%', 'f', ..] => (Malformed("missing '[' after '%f' in pattern"), 0),
        ['%', 'b', ..] => (Malformed("unbalanced pattern"), 0),
        ['%'] => (Malformed("malformed pattern (ends with '%')"), 0),
        ['%', var name, ..] => Quantify(text, 2, Escapes[(byte)name]),
        [_, '*' or '+' or '?' or '-', ..] => Quantify(text, 1, ByteSet.Of(text[0])),
        _ => (new(PatternKind.Literal, offset, 1), 1),
    };

    private (PatternItem Item, int Length) Quantify(ReadOnlySpan<char> text, int length, ByteSet set)
    {
        PatternItem item = text[length..] switch
        {
            ['?', ..] => new(PatternKind.Greedy, 0, 1, set),
            ['*', ..] => new(PatternKind.Greedy, 0, int.MaxValue, set),
            ['+', ..] => new(PatternKind.Greedy, 1, int.MaxValue, set),
            ['-', ..] => new(PatternKind.Lazy, Set: set),
            _ => new(PatternKind.One, Set: set),
        };
        if (item.Kind == PatternKind.One) return (item, length);
        return (++Repeats > MaxRepeats ? Malformed(TooComplex) : item, length + 1);
    }

    private PatternItem AddCapture(CaptureKind kind)
    {
        if (Captures.Count == MaxCaptures) return Malformed("too many captures");
        Captures.Add(kind);
        return new(PatternKind.Mark, 2 * (Captures.Count - 1));
    }

    private PatternItem FinishCapture()
    {
        var index = Captures.LastIndexOf(CaptureKind.Unfinished);
        if (index < 0) return Malformed("invalid pattern capture");
        Captures[index] = CaptureKind.Text;
        return new(PatternKind.Mark, 2 * index + 1);
    }

    private PatternItem CopyOf(int index) => Captures.ElementAtOrDefault(index) switch
    {
        CaptureKind.Text => new(PatternKind.Copy, index),

        // No text equals a position, so the set is empty.
        CaptureKind.Position => new(PatternKind.One),
        _ => Malformed("invalid capture index"),
    };

    private PatternItem Malformed(string error)
    {
        Error = error;
        return new(PatternKind.Malformed);
    }

    private void Append(PatternItem item, LuaMeter meter)
    {
        // Plain text takes one item, however long it is.
        if (item.Kind == PatternKind.Literal && Items is [.., { Kind: PatternKind.Literal } last])
        {
            _items[_count - 1] = last with { B = last.B + 1 };
            return;
        }
        if (_count == _items.Length)
        {
            var more = _count == 0 ? Math.Min(Source.Length, 8) : _count;
            meter.Allocate((long)ItemBytes * more);
            Array.Resize(ref _items, _count + more);
        }
        _items[_count++] = item;
    }
}
