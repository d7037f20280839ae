using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Types;

namespace OrleansKv.Redis.Commands.Table;

/// <summary>Where a command has keys, and what it does to them, as COMMAND INFO reports it.</summary>
/// <param name="Index">Of the first key, or of the number of keys. 0 if options decide.</param>
/// <param name="Last">The last key's distance from the first; -1 for the last argument.</param>
/// <param name="Step">From one key to the next.</param>
/// <param name="IsCounted">Whether the number of keys stands before them.</param>
/// <param name="Flags">Redis' key flags.</param>
internal sealed record KeySpec(int Index, int Last, int Step, bool IsCounted, string[] Flags)
{
    /// <summary>Reads a place and its flags. A place is "index", "index:last:step", or "#index" for counted keys.</summary>
    public static KeySpec Parse(string text)
    {
        var words = text.Split(' ');
        var place = Array.ConvertAll(words[0].TrimStart('#').Split(':'), int.Parse);
        return new(place[0], place.Length > 1 ? place[1] : 0, place.Length > 1 ? place[2] : 1, text[0] == '#', words[1..]);
    }

    public bool Fits(byte[][] command) =>
        !IsCounted || (Operands.TryInteger(command[Index], out var count) && count > 0 && count < command.Length - Index);

    public IEnumerable<byte[]> KeysOf(byte[][] command)
    {
        if (Index == 0) return Flags[0] == "OW" && SortOptions.KeysOf(command).Destination is { } destination ? [destination] : [];
        // With a bad count, the command still goes to a key, and gets its error there.
        if (IsCounted) return command.Skip(Index + 1).Take(Fits(command) ? (int)Operands.Integer(command[Index]) : 1);
        return command.Skip(Index).Take(Last < 0 ? command.Length : Last + 1).Where((_, at) => at % Step == 0);
    }
}
