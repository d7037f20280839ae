using System.Globalization;

namespace OrleansKv.GrainStorage.States;

/// <summary>
/// Names a write of a state. It is kept in the media type of the value, so that the bytes are the serializer's alone. Of several values of
/// one key the one of the latest write counts.
/// </summary>
/// <param name="Revision">One more than that of the write before it.</param>
/// <param name="Unique">Tells writes of the same revision apart. It begins with the time.</param>
/// <param name="IsClear">True when the write cleared the state.</param>
internal readonly record struct WriteId(long Revision, Guid Unique, bool IsClear) : IComparable<WriteId>
{
    private const string MediaType = "application/x-grain-state;write=";
    private const string Cleared = "-cleared";

    public string ContentType => MediaType + this;

    /// <summary>The write of a value. One that was not written by a grain, such as an imported one, comes before all others.</summary>
    public static WriteId Of(string contentType) =>
        contentType.StartsWith(MediaType, StringComparison.Ordinal) && TryParse(contentType[MediaType.Length..], out var write)
            ? write
            : default;

    public static bool TryParse(string text, out WriteId write)
    {
        var isClear = text.EndsWith(Cleared, StringComparison.Ordinal);
        var parts = (isClear ? text[..^Cleared.Length] : text).Split('-');
        write = default;
        if (parts.Length != 2
            || !long.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out var revision)
            || !Guid.TryParseExact(parts[1], "N", out var unique))
        {
            return false;
        }
        write = new WriteId(revision, unique, isClear);
        return true;
    }

    public int CompareTo(WriteId other) => (Revision, Unique).CompareTo((other.Revision, other.Unique));

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Revision}-{Unique:N}{(IsClear ? Cleared : "")}");
}
