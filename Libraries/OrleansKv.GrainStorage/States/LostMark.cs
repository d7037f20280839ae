using System.Globalization;

namespace OrleansKv.GrainStorage.States;

/// <summary>
/// The highest revision of a write that has lost against a concurrent one. Each write passes the mark on, behind its own name. If a write
/// has been replaced and the mark is below its revision, others have built on it. A state that never had concurrent writes has no mark.
/// </summary>
internal static class LostMark
{
    private const string Parameter = ";lost=";

    /// <summary>The text to put behind the name of a write; empty for 0.</summary>
    public static string Of(long revision) => revision == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $"{Parameter}{revision}");

    /// <summary>Takes the mark off the end of a text. The revision is 0 if there is no mark.</summary>
    public static (string Text, long Revision) Split(string text) =>
        text.Split(Parameter) is [var rest, var mark] && long.TryParse(mark, NumberStyles.None, CultureInfo.InvariantCulture, out var lost)
            ? (rest, lost)
            : (text, 0);
}
