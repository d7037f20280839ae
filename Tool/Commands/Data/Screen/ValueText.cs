using System.Buffers;
using System.Text;
using System.Text.Unicode;

namespace OrleansKv.Silo.Data.Screen;

/// <summary>Tells values that are text from others.</summary>
internal static class ValueText
{
    /// <summary>The text of a value; null when it is not valid UTF-8.</summary>
    public static string? Of(ReadOnlyMemory<byte> value) => Utf8.IsValid(value.Span) ? Encoding.UTF8.GetString(value.Span) : null;

    /// <summary>How many of these bytes are whole characters, when the last one may have been cut.</summary>
    public static int WholeCharacters(ReadOnlySpan<byte> bytes) =>
        Rune.DecodeLastFromUtf8(bytes, out _, out var length) == OperationStatus.NeedMoreData ? bytes.Length - length : bytes.Length;
}
