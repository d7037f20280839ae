using OrleansKv.Primitives.Rules;

namespace OrleansKv.Commands.Data.FromRedis.Rdb;

/// <summary>Reads an RDB file of Redis or Valkey. Damage is a <see cref="CommandException"/>, at the latest after the last key.</summary>
internal sealed class RdbReader(RdbInput input, int maxValueBytes, long now, int maxCollectionBytes = 0)
{
    /// <summary>A replica's snapshot may end with so many random hex digits.</summary>
    public const int EndMarkBytes = 40;

    private const int NewestOfRedis = 15, OldestOfValkey = 80, NewestOfValkey = 81, FirstWithChecksum = 5;

    private readonly RdbValues _values = new(input, maxValueBytes, Math.Max(maxValueBytes, maxCollectionBytes), now);
    private bool _isValkey;
    private bool _isOfAof;

    private enum Opcode
    {
        /// <summary>In Valkey, a migration of slots.</summary>
        KeyMetadata = 243,
        SlotInfo = 244,
        Function = 245,
        ModuleAux = 247,
        IdleTime = 248,
        Frequency = 249,
        Aux = 250,
        TableSizes = 251,
        ExpiryInMilliseconds = 252,
        ExpiryInSeconds = 253,
        Database = 254,
        End = 255,
    }

    /// <summary>What the part that was read has besides keys.</summary>
    public Omissions Omissions { get; init; } = new();

    /// <summary>Known after the last key.</summary>
    public bool HasChecksum { get; private set; }

    /// <summary>Whether a node of a Redis Cluster wrote it. Releases before Redis 7.4 and Valkey 8 do not tell.</summary>
    public bool IsOfCluster { get; private set; }

    /// <summary>Whether later writes are in other files.</summary>
    public bool IsBaseOfAof { get; private set; }

    /// <summary>Whether it is an append-only file with commands after the snapshot.</summary>
    public bool HasCommands { get; private set; }

    public IEnumerable<RedisKey> ReadFile()
    {
        var version = ReadHeader();
        var (database, expiresAt) = (0L, default(long?));
        while ((Opcode)input.ReadByte() is not Opcode.End and var code)
        {
            if (code == Opcode.Database) database = input.ReadLength();
            else if (code == Opcode.ExpiryInMilliseconds) expiresAt = input.ReadInteger(8);
            else if (code == Opcode.ExpiryInSeconds) expiresAt = 1000 * input.ReadInteger(4);
            else if (!TrySkip(code))
            {
                var type = (RdbType)code;
                if (!Enum.IsDefined(type) || (type > RdbType.Stream3 && _isValkey != (type == RdbType.ValkeyExpiringHash)))
                    throw new CommandException(
                        $"The RDB data is damaged, or of a later release: byte {input.Position:N0} has the unknown type {(int)type}.");
                yield return new(database, input.ReadString(RequestRules.MaxKeyBytes), _values.Read(type)!.Value, expiresAt);
                expiresAt = null;
            }
        }

        HasChecksum = version >= FirstWithChecksum && input.ReadChecksum();
        ReadTail();
    }

    /// <summary>Reads what DUMP answers: a value, the format's version and a checksum. It stops early at an unknown type.</summary>
    public RedisValue ReadDump()
    {
        var type = input.ReadByte();
        if ((Opcode)type == Opcode.KeyMetadata && TrySkip(Opcode.KeyMetadata)) type = input.ReadByte();
        if (_values.Read((RdbType)type) is not { } value) return RedisValue.Unfit($"it has the unknown RDB type {type}.");
        input.Skip(sizeof(ushort));
        input.ReadChecksum();
        return input.IsAtEnd ? value : throw input.Damaged("more data follows its end");
    }

    private int ReadHeader()
    {
        Span<byte> header = stackalloc byte[9];
        input.Read(header);
        _isValkey = header.StartsWith("VALKEY"u8);
        if (!(_isValkey || header.StartsWith("REDIS"u8))
            || !int.TryParse(header[(_isValkey ? 6 : 5)..], NumberStyles.None, null, out var version))
            throw input.Damaged("it has no header");
        var (oldest, newest) = _isValkey ? (OldestOfValkey, NewestOfValkey) : (1, NewestOfRedis);
        return version >= oldest && version <= newest ? version : throw new CommandException(
            $"This is RDB version {version}, and an import reads {oldest} to {newest}. Import from the server instead: redis://HOST.");
    }

    private bool TrySkip(Opcode code)
    {
        switch (code)
        {
            case Opcode.Aux:
                var (name, value) = (input.ReadString(RdbString.PrefixBytes).Text, input.ReadString(RdbString.PrefixBytes).Text);
                IsOfCluster |= name == "slot-info";
                _isOfAof |= (name, value) is ("aof-base" or "aof-preamble", "1");
                IsBaseOfAof |= (name, value) is ("aof-base", "1");
                return true;
            case Opcode.TableSizes or Opcode.IdleTime:
                input.SkipNumbers(code == Opcode.TableSizes ? 2 : 1);
                return true;
            case Opcode.Frequency:
                input.Skip(1);
                return true;
            case Opcode.SlotInfo:
                input.SkipNumbers(3);
                IsOfCluster = true;
                return true;
            case Opcode.KeyMetadata when _isValkey:
                input.SkipString();
                for (var ranges = input.ReadLength(); ranges > 0; ranges--) input.SkipNumbers(2);
                Omissions.Add("Slots were moving to this node, so its copies of their keys may be out of date.");
                IsOfCluster = true;
                return true;
            case Opcode.KeyMetadata:
                input.SkipKeyMetadata();
                Omissions.Add("The metadata that modules have attached to keys is left out.");
                return true;
            case Opcode.ModuleAux:
                if (input.SkipModuleAux() is { } module)
                    Omissions.Add($"The data that a module ({module}) keeps outside of keys is left out.");
                return true;
            case Opcode.Function:
                Omissions.AddLibrary(input.ReadString(RdbString.PrefixBytes).Text.Split('\n')[0]);
                return true;
            default:
                return false;
        }
    }

    private void ReadTail()
    {
        List<char> tail = [];
        while (tail.Count <= EndMarkBytes && !input.IsAtEnd) tail.Add((char)input.ReadByte());
        // redis-cli --rdb cannot take the mark back from a pipe.
        if (tail.Count == 0 || (tail.Count == EndMarkBytes && tail.TrueForAll(char.IsAsciiHexDigit))) return;
        HasCommands = tail[0] == '*' || (_isOfAof && tail[0] == '#');
        if (!HasCommands) throw input.Damaged("more data follows its end");
    }
}
