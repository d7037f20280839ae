using System.Globalization;
using System.Runtime.CompilerServices;
using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua.Codecs;

internal enum StructKind { Signed, Unsigned, Float, Double, Filler, FixedText, CountedText, TerminatedText }

/// <summary>One field of a record. A text of variable length has the size 0.</summary>
internal readonly record struct StructField(StructKind Kind, int Size, int Alignment = 1, bool IsBigEndian = false)
{
    /// <summary>Up to the next multiple of the alignment. For a size such as 3, Redis' padding is irregular, and so is this.</summary>
    public int PaddingAt(long offset)
    {
        var mask = Alignment - 1;
        return (int)((~offset & mask) + 1) & mask;
    }
}

/// <summary>Enumerates the fields that a call's first argument describes, with the sizes of C on x64. It takes no memory.</summary>
internal ref struct StructFormat
{
    private const int WidestInteger = 32;

    private readonly LuaCall _call;
    private ReadOnlySpan<char> _rest;
    private int _alignment = 1;
    private bool _isBigEndian;

    public StructFormat(LuaCall call)
    {
        _call = call;
        _rest = LuaNumbers.UntilZero(call.String(1));
        call.Lua.Spend(_rest.Length);
    }

    public StructField Current { get; private set; }

    public readonly StructFormat GetEnumerator() => this;

    public bool MoveNext()
    {
        while (_rest is [var symbol, .. var rest])
        {
            _rest = rest;
            _call.Lua.Spend(3);
            switch (symbol)
            {
                case ' ':
                    break;
                case '<' or '>':
                    _isBigEndian = symbol == '>';
                    break;
                case '!':
                    _alignment = TakeCount() ?? sizeof(double);
                    if (!int.IsPow2(_alignment)) throw _call.Error($"alignment {_alignment} is not a power of 2");
                    break;
                default:
                    Current = TakeField(symbol);
                    return true;
            }
        }
        return false;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private StructField TakeField(char symbol) => symbol switch
    {
        'b' or 'B' => Integer(symbol, sizeof(byte)),
        'h' or 'H' => Integer(symbol, sizeof(short)),
        'i' or 'I' => Integer(symbol, TakeIntegerSize()),
        'l' or 'L' or 'T' => Integer(symbol, sizeof(long)),
        'f' => Number(StructKind.Float, sizeof(float)),
        'd' => Number(StructKind.Double, sizeof(double)),
        'x' => new(StructKind.Filler, 1),
        's' => new(StructKind.TerminatedText, 0),
        'c' => (TakeCount() ?? 1) is > 0 and var size ? new(StructKind.FixedText, size) : new(StructKind.CountedText, 0),
        _ => throw _call.BadArgument(1, $"invalid format option '{symbol}'"),
    };

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private readonly StructField Integer(char symbol, int size) =>
        Number(char.IsAsciiLetterUpper(symbol) ? StructKind.Unsigned : StructKind.Signed, size);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private readonly StructField Number(StructKind kind, int size) => new(kind, size, Math.Clamp(size, 1, _alignment), _isBigEndian);

    private int TakeIntegerSize()
    {
        var size = TakeCount() ?? sizeof(int);
        return size <= WidestInteger ? size : throw _call.Error($"integral size {size} is larger than limit of {WidestInteger}");
    }

    private int? TakeCount()
    {
        var digits = _rest.IndexOfAnyExceptInRange('0', '9') is >= 0 and var end ? _rest[..end] : _rest;
        if (digits.IsEmpty) return null;
        _rest = _rest[digits.Length..];
        return int.TryParse(digits, CultureInfo.InvariantCulture, out var count) ? count : throw _call.Error("integral size overflow");
    }
}
