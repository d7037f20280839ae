namespace OrleansKv.Commands.Data.FromRedis.Rdb;

/// <summary>Finds the end of what is not imported. RDB does not state a value's length, so each has to be walked.</summary>
internal static class UnsupportedValues
{
    private const int StreamIdBytes = 16, TimeBytes = 8;
    private const string ModuleAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

    /// <summary>Returns what it was, for messages; null for an unknown type.</summary>
    public static string? SkipValue(this RdbInput input, RdbType type)
    {
        switch (type)
        {
            case RdbType.Stream1 or RdbType.Stream2 or RdbType.Stream3 or RdbType.Stream4 or RdbType.Stream5:
                SkipStream(input, type);
                return "a stream";
            case RdbType.Array:
                SkipArray(input);
                return "an array";
            case RdbType.Module:
                var name = ReadModuleName(input);
                SkipModuleFields(input);
                return $"a module's value ({name})";
            default:
                return null;
        }
    }

    /// <summary>
    /// What a module keeps outside of keys. Returns the name of its type; null if it has no data. Many modules write a record even when
    /// they were never used, with no fields or with counts of 0.
    /// </summary>
    public static string? SkipModuleAux(this RdbInput input)
    {
        var name = ReadModuleName(input);
        // The first field is Redis' own, and tells whether the record comes before or after the keys.
        input.SkipNumbers(2);
        return SkipModuleFields(input) ? name : null;
    }

    /// <summary>What modules have attached to the next key: for each, an id of 4 bytes and its fields.</summary>
    public static void SkipKeyMetadata(this RdbInput input)
    {
        for (var left = input.ReadLength(); left > 0; left--)
        {
            input.Skip(4);
            SkipModuleFields(input);
        }
    }

    /// <summary>The id of a module's type has its name as nine characters of 6 bits.</summary>
    private static string ReadModuleName(RdbInput input)
    {
        var id = input.ReadNumber();
        return string.Concat(Enumerable.Range(1, 9).Select(i => ModuleAlphabet[(int)((id >> (64 - (6 * i))) & 63)]));
    }

    /// <summary>The kinds 1 to 5 are a signed and an unsigned number, a float, a double and a string.</summary>
    /// <returns>Whether any field is other than the integer 0.</returns>
    private static bool SkipModuleFields(RdbInput input)
    {
        var hasData = false;
        while (input.ReadLength() is not 0 and var kind)
        {
            if (kind <= 2 && input.ReadNumber() == 0) continue;
            hasData = true;
            if (kind is 3 or 4) input.Skip(kind == 3 ? sizeof(float) : sizeof(double));
            else if (kind == 5) input.SkipString();
            else if (kind > 5) throw input.Damaged("a module's data has an unknown kind of field");
        }

        return hasData;
    }

    private static void SkipArray(RdbInput input)
    {
        var count = input.ReadLength();
        // The place of the last insert, if there was one.
        if (input.ReadLength() != 0) input.ReadNumber();
        for (; count > 0; count--)
        {
            // An index, and then a string (0, 3), an integer (1) or a double (2).
            input.ReadNumber();
            var kind = input.ReadLength();
            if (kind is 0 or 3) input.SkipString();
            else input.Skip(kind < 3 ? sizeof(long) : throw input.Damaged("an array has an unknown kind of element"));
        }
    }

    private static void SkipStream(RdbInput input, RdbType type)
    {
        // Each node has an id and its entries.
        for (var strings = 2 * input.ReadLength(); strings > 0; strings--) input.SkipString();
        // The length and the last id. Later also the first id, the last deleted id, and the count of all additions.
        input.SkipNumbers(type >= RdbType.Stream2 ? 8 : 3);
        for (var groups = input.ReadLength(); groups > 0; groups--) SkipGroup(input, type);
        if (type < RdbType.Stream4) return;

        // Idempotent producers: two settings, each producer's messages with their ids, and two counters.
        input.SkipNumbers(2);
        for (var producers = input.ReadLength(); producers > 0; producers--)
        {
            input.SkipString();
            for (var messages = input.ReadLength(); messages > 0; messages--)
            {
                input.SkipString();
                input.SkipNumbers(2);
            }
        }

        input.SkipNumbers(2);
    }

    private static void SkipGroup(RdbInput input, RdbType type)
    {
        input.SkipString();
        input.SkipNumbers(type >= RdbType.Stream2 ? 3 : 2);
        for (var pending = input.ReadLength(); pending > 0; pending--)
        {
            input.Skip(StreamIdBytes + TimeBytes);
            input.ReadNumber();
        }

        for (var consumers = input.ReadLength(); consumers > 0; consumers--)
        {
            input.SkipString();
            input.Skip(type >= RdbType.Stream3 ? 2 * TimeBytes : TimeBytes);
            input.Skip(StreamIdBytes * input.ReadLength());
        }

        // The entries that XNACK gave back.
        if (type >= RdbType.Stream5) input.Skip(StreamIdBytes * input.ReadLength());
    }
}
