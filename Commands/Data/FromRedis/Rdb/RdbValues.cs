using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Commands.Data.FromRedis.Rdb;

/// <summary>How a value is encoded. The numbers are those of the format; from 22 on, Redis and Valkey differ.</summary>
internal enum RdbType
{
    String = 0,
    List = 1,
    Set = 2,
    ZSetWithTextScores = 3,
    Hash = 4,
    ZSet = 5,
    Module = 7,
    HashZipmap = 9,
    ListZiplist = 10,
    SetIntset = 11,
    ZSetZiplist = 12,
    HashZiplist = 13,
    QuicklistOfZiplists = 14,
    Stream1 = 15,
    HashListpack = 16,
    ZSetListpack = 17,
    Quicklist = 18,
    Stream2 = 19,
    SetListpack = 20,
    Stream3 = 21,
    ValkeyExpiringHash = 22,
    ExpiringHash = 24,
    ExpiringHashListpack = 25,
    Stream4 = 26,
    Stream5 = 27,
    Array = 28,
}

/// <summary>Reads the values of a file or of DUMP. The time, in Unix milliseconds, judges the expiry of hash fields.</summary>
internal sealed class RdbValues(RdbInput input, int maxBytes, int maxCollectionBytes, long now)
{
    private const int PlainNode = 1, PackedNode = 2;

    /// <summary>Packed elements take at most four times their stored size: a single digit has 8 bytes in a wide intset.</summary>
    private readonly int _maxPackedBytes = (4 * maxCollectionBytes) + (64 * 1024);

    /// <summary>Null for an unknown type, whose end cannot be found.</summary>
    public RedisValue? Read(RdbType type) => type switch
    {
        RdbType.String => ReadString(),
        RdbType.List or RdbType.ListZiplist or RdbType.QuicklistOfZiplists or RdbType.Quicklist => ReadCollection(KeyType.List, type),
        RdbType.Set or RdbType.SetIntset or RdbType.SetListpack => ReadCollection(KeyType.Set, type),
        RdbType.ZSet or RdbType.ZSetWithTextScores or RdbType.ZSetZiplist or RdbType.ZSetListpack => ReadCollection(KeyType.ZSet, type),
        RdbType.Hash or RdbType.HashZipmap or RdbType.HashZiplist or RdbType.HashListpack or RdbType.ValkeyExpiringHash
            or RdbType.ExpiringHash or RdbType.ExpiringHashListpack => ReadCollection(KeyType.Hash, type),
        _ => input.SkipValue(type) is { } name ? RedisValue.Unfit($"it is {name}, a type that OrleansKv does not support.") : null,
    };

    private RedisValue ReadString()
    {
        var text = input.ReadString(maxBytes);
        return text.Length <= maxBytes ? new(text.Bytes) : RedisValue.TooLarge("the string has", text.Length, maxBytes);
    }

    private RedisValue ReadCollection(KeyType keyType, RdbType type)
    {
        var items = new CollectionBuilder(keyType, input, maxCollectionBytes, maxBytes, now);
        var firstExpiry = type is RdbType.ExpiringHash or RdbType.ExpiringHashListpack ? input.ReadInteger(8) : 0;
        switch (type)
        {
            case RdbType.SetIntset:
                ReadPacked(items, Packing.Intset);
                break;
            case RdbType.HashZipmap:
                ReadPacked(items, Packing.Zipmap);
                break;
            case RdbType.ListZiplist or RdbType.ZSetZiplist or RdbType.HashZiplist:
                ReadPacked(items, Packing.Ziplist);
                break;
            case RdbType.SetListpack or RdbType.ZSetListpack or RdbType.HashListpack or RdbType.ExpiringHashListpack:
                ReadPacked(items, Packing.Listpack, hasExpiry: type == RdbType.ExpiringHashListpack);
                break;
            default:
                for (var left = input.ReadLength(); left > 0; left--) ReadItem(items, type, firstExpiry);
                break;
        }

        return items.Build();
    }

    private void ReadItem(CollectionBuilder items, RdbType type, long firstExpiry)
    {
        switch (type)
        {
            case RdbType.ZSet:
                items.Add(Next(), BitConverter.Int64BitsToDouble(input.ReadInteger(8)));
                break;
            case RdbType.ZSetWithTextScores:
                items.Add(Next(), ReadTextScore());
                break;
            case RdbType.Hash or RdbType.ValkeyExpiringHash:
                items.Add(Next(), Next(), type == RdbType.Hash ? 0 : input.ReadInteger(8));
                break;
            case RdbType.ExpiringHash:
                // 0 is no expiry, and 1 is the earliest one of the hash.
                var offset = input.ReadLength();
                items.Add(Next(), Next(), offset == 0 ? 0 : firstExpiry + offset - 1);
                break;
            case RdbType.QuicklistOfZiplists:
                ReadPacked(items, Packing.Ziplist);
                break;
            case RdbType.Quicklist:
                var kind = input.ReadLength();
                if (kind == PackedNode) ReadPacked(items, Packing.Listpack);
                else items.Add(kind == PlainNode ? Next() : throw input.Damaged("a list has an unknown kind of node"));
                break;
            default:
                items.Add(Next());
                break;
        }

        RdbString Next() => input.ReadString(items.Room);
    }

    private void ReadPacked(CollectionBuilder items, Packing packing, bool hasExpiry = false)
    {
        var packed = input.ReadString(_maxPackedBytes);
        if (!packed.IsWhole)
        {
            items.AddUnread(packed.Length);
            return;
        }

        for (var list = new PackedList(packed.Bytes, packing, input); list.HasNext();)
        {
            if (items.Type == KeyType.Hash) items.Add(list.Next(), list.Next(), hasExpiry ? ExpiryOf(list.Next()) : 0);
            else if (items.Type == KeyType.ZSet) items.Add(list.Next(), ScoreOf(list.Next()));
            else items.Add(list.Next());
        }
    }

    private double ReadTextScore()
    {
        var length = input.ReadByte();
        if (length >= 253) return length == 253 ? double.NaN : length == 254 ? double.PositiveInfinity : double.NegativeInfinity;
        var text = new byte[length];
        input.Read(text);
        return ScoreOf(new(text));
    }

    private long ExpiryOf(RdbString text) =>
        long.TryParse(text.Bytes, CultureInfo.InvariantCulture, out var time) ? time : throw input.Damaged("an expiry is not a number");

    private static double ScoreOf(RdbString text) => text.Text switch
    {
        "inf" => double.PositiveInfinity,
        "-inf" => double.NegativeInfinity,
        var number => double.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture, out var score) ? score : double.NaN,
    };
}
