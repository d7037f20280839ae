using System.Buffers;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.WireProtocol;

namespace OrleansKv.Replicas;

/// <summary>The first number of a packed message.</summary>
internal enum PackedKind
{
    /// <summary>A rare message, as Orleans serializes it.</summary>
    Other,
    ReadCall,
    ReadDone,
    MintCall,
    MintDone,
    StoreCall,
    MergeDone,
    ConsensusRequest,
    ConsensusReply,
    BulkProbeCall,
    BulkProbeDone,
    BulkMintCall,
    BulkMintDone,
    BulkMergeCall,
    BulkMergeDone,
    VotesCall,
    VotesDone,
}

[RegisterSerializer]
internal sealed class PackedBatchCodec(Serializer serializer) : IFieldCodec<PackedBatch>
{
    public void WriteField<TOutput>(ref Writer<TOutput> writer, uint fieldIdDelta, Type? expectedType, PackedBatch? value)
        where TOutput : IBufferWriter<byte>
    {
        using var packer = new BatchPacker(serializer);
        var bytes = packer.Pack(value!.Batch);
        ReferenceCodec.MarkValueField(writer.Session);
        writer.WriteFieldHeader(fieldIdDelta, expectedType, typeof(PackedBatch), WireType.LengthPrefixed);
        writer.WriteVarUInt32((uint)bytes.Length);
        writer.Write(bytes);
    }

    public PackedBatch ReadValue<TInput>(ref Reader<TInput> reader, Field field)
    {
        field.EnsureWireType(WireType.LengthPrefixed);
        ReferenceCodec.MarkValueField(reader.Session);
        var length = reader.ReadVarUInt32();
        if (length > reader.Length) throw BatchUnpacker.Damaged();
        var bytes = new ArraySegment<byte>(ArrayPool<byte>.Shared.Rent((int)length), 0, (int)length);
        reader.ReadBytes(bytes.AsSpan());
        var batch = new BatchUnpacker(bytes, serializer).Unpack();
        ArrayPool<byte>.Shared.Return(bytes.Array!);
        return new PackedBatch(batch);
    }
}
