using System.Buffers;
using System.Buffers.Binary;
using OrleansKv.Versioning;

namespace OrleansKv.DataTypes;

/// <summary>What is done to one cell.</summary>
internal enum CellOperationKind : byte
{
    /// <summary>Adds to a counter.</summary>
    Increment = 1,

    /// <summary>Gives a register its value, or puts an element into a set.</summary>
    Put = 2,

    /// <summary>Removes what a cell holds, as far as its replica knows it.</summary>
    Remove = 3,

    /// <summary>Joins versions that stand beside each other, and sums up old increments. What the cell comes to stays.</summary>
    Join = 4,
}

/// <summary>An operation on one cell, as it travels to the replica that carries it out: in the place of a value.</summary>
/// <param name="Kind">What is done.</param>
/// <param name="Id">The id of the client's operation: a cell takes each once.</param>
/// <param name="Amount">What a counter rises by.</param>
/// <param name="Value">A register's value; empty for others.</param>
internal sealed record CellOperation(CellOperationKind Kind, ulong Id, long Amount, ImmutableArray<byte> Value)
{
    private const byte Again = 0x80;

    /// <summary>Whether another replica may have made it before, which has not answered.</summary>
    public bool IsAgain { get; init; }

    /// <summary>The operation as a content, with its checksum.</summary>
    public ValueContent ToContent()
    {
        var bytes = new ArrayBufferWriter<byte>(32 + Value.Length);
        bytes.Write([(byte)((byte)Kind | (IsAgain ? Again : 0))]);
        bytes.Fixed(Id);
        bytes.Signed(Amount);
        bytes.Write(Value.AsSpan());
        return ValueChecksum.Create([.. bytes.WrittenSpan], contentType: null);
    }

    /// <summary>The operation for another replica, after one that may have made it has not answered.</summary>
    public static ValueContent MakeAgain(ValueContent content) => (Read(content) with { IsAgain = true }).ToContent();

    /// <summary>The id of an operation; 0 for what is none.</summary>
    public static ulong IdOf(ValueContent content) =>
        content.Value.Length > sizeof(ulong) ? BinaryPrimitives.ReadUInt64LittleEndian(content.Value.AsSpan()[1..]) : 0;

    /// <exception cref="InvalidDataException">It is no operation.</exception>
    public static CellOperation Read(ValueContent content)
    {
        var bytes = content.Value.AsSpan();
        var first = CellBytes.Byte(ref bytes);
        var kind = (CellOperationKind)(first & ~Again);
        if (kind is < CellOperationKind.Increment or > CellOperationKind.Join) throw CellBytes.Damaged();
        var isAgain = (first & Again) != 0;
        return new CellOperation(kind, CellBytes.Fixed(ref bytes), CellBytes.Signed(ref bytes), [.. bytes]) { IsAgain = isAgain };
    }
}
