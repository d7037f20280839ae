using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua.Libraries;

/// <summary>Searches a text for a pattern. Each item that it tries and each byte that it scans costs a step.</summary>
internal sealed class PatternMatcher(LuaCall call, string text, LuaPattern pattern)
{
    private const int NoMatch = -1;

    // Backtracking need not restore marks: the way forward sets all later ones again.
    private readonly int[] _marks = NewArray<int>(call, 2 * pattern.Captures.Count, sizeof(int));

    // The backtrack stack: repeated items that may still move their end, one byte at a time, as far as their limit.
    private readonly (int Item, int End, int Limit)[] _choices = NewArray<(int, int, int)>(call, pattern.Repeats, 3 * sizeof(int));
    private int _choiceCount;

    public int Start { get; private set; }

    public int End { get; private set; }

    /// <summary>Where the search for the next match begins.</summary>
    public int Resume => Math.Max(End, Start + 1);

    public ReadOnlySpan<char> Whole => text.AsSpan(Start..End);

    public bool Find(int from)
    {
        if (from > text.Length) return false;
        var items = pattern.Items;
        (Start, End, _choiceCount) = (from, from, 0);
        call.Lua.Spend(2);
        for (var next = 0; next < items.Length;)
        {
            call.Lua.Spend(1);
            if (Measure(items[next], next) is not NoMatch and var length) (next, End) = (next + 1, End + length);
            else if (Backtrack() is { } changed) next = changed + 1;
            else if (pattern.IsAnchored || Start == text.Length) return false;
            else (next, End) = (0, ++Start);
        }
        return true;
    }

    public LuaValue PushCaptures(bool orWhole, int most = int.MaxValue)
    {
        if (orWhole && pattern.Captures.Count == 0) call.Push(call.Lua.NewString(Whole));
        for (var i = 0; i < Math.Min(pattern.Captures.Count, most); i++)
            call.Push(pattern.Captures[i] == CaptureKind.Position ? _marks[2 * i] + 1 : call.Lua.NewString(CaptureText(i)));
        return call.Return();
    }

    public ReadOnlySpan<char> CaptureText(int index) => KindOf(index) switch
    {
        CaptureKind.Text => text.AsSpan(_marks[2 * index].._marks[2 * index + 1]),
        CaptureKind.Position => $"{_marks[2 * index] + 1}",
        CaptureKind.Unfinished => throw call.Error("unfinished capture"),
        _ => index == 0 ? Whole : throw call.Error("invalid capture index"),
    };

    private static T[] NewArray<T>(LuaCall call, int length, int bytesEach)
    {
        if (length == 0) return [];
        call.Lua.Allocate(length * bytesEach);
        return new T[length];
    }

    private CaptureKind? KindOf(int index) => index < pattern.Captures.Count ? pattern.Captures[index] : null;

    /// <summary>How many bytes an item adds to the match at its first try.</summary>
    private int Measure(in PatternItem item, int index)
    {
        var rest = text.AsSpan(End);
        switch (item.Kind)
        {
            case PatternKind.Literal or PatternKind.Copy:
                var wanted = item.Kind == PatternKind.Copy ? CaptureText(item.A) : pattern.Source.AsSpan(item.A, item.B);
                var equal = rest.CommonPrefixLength(wanted);
                call.Lua.Spend(1 + 2L * equal / LuaMeter.BytesInStep);
                return equal == wanted.Length ? equal : NoMatch;
            case PatternKind.One:
                return !rest.IsEmpty && item.Set.Contains(rest[0]) ? 1 : NoMatch;
            case PatternKind.Greedy:
                var run = 0;
                for (var most = Math.Min(item.B, rest.Length); run < most && item.Set.Contains(rest[run]); run++) call.Lua.Spend(1);
                if (run > item.A) _choices[_choiceCount++] = (index, End + run, End + item.A);
                return run < item.A ? NoMatch : run;
            case PatternKind.Lazy:
                _choices[_choiceCount++] = (index, End, text.Length);
                return 0;
            case PatternKind.Mark:
                _marks[item.A] = End;
                return 0;
            case PatternKind.Balanced:
                return MeasureBalanced(rest, (char)item.A, (char)item.B);
            case PatternKind.Frontier:
                var (before, after) = (End == 0 ? '\0' : text[End - 1], rest.IsEmpty ? '\0' : rest[0]);
                return item.Set.Contains(after) && !item.Set.Contains(before) ? 0 : NoMatch;
            case PatternKind.End:
                return rest.IsEmpty ? 0 : NoMatch;
            default:
                throw new LuaError(call.Error(pattern.Error!).Value) { IsLimit = pattern.Error == LuaPattern.TooComplex };
        }
    }

    /// <summary>Each opening byte owes a closing one. So the next stretch, as long as that debt, cannot pass the end.</summary>
    private int MeasureBalanced(ReadOnlySpan<char> rest, char open, char close)
    {
        if (!rest.StartsWith(open)) return NoMatch;
        var (length, owed) = (1, 1);
        while (owed > 0 && owed <= rest.Length - length)
        {
            call.Lua.Spend(owed);
            var stretch = rest.Slice(length, owed);
            length += owed;
            owed += (open == close ? 0 : stretch.Count(open)) - stretch.Count(close);
        }
        return owed == 0 ? length : NoMatch;
    }

    /// <summary>Moves the end of the latest item that has another length to try. Returns that item's index.</summary>
    private int? Backtrack()
    {
        for (call.Lua.Spend(1); _choiceCount > 0; _choiceCount--)
        {
            ref var choice = ref _choices[_choiceCount - 1];
            if (choice.End > choice.Limit) End = --choice.End;
            else if (choice.End < choice.Limit && pattern.Items[choice.Item].Set.Contains(text[choice.End])) End = ++choice.End;
            else continue;
            return choice.Item;
        }
        return null;
    }
}
