namespace OrleansKv.SharedTypes;

/// <summary>Makes the types of OrleansKv.Abstractions what is sent of them, for which Orleans generates serializers, and back.</summary>
internal sealed class SentTypes : IConverter<ObjectKey, SentObjectKey>, IConverter<QuorumSize, SentQuorumSize>,
    IConverter<ReplicaOutcome, SentReplicaOutcome>, IConverter<BucketProperties, SentBucketProperties>
{
    public SentObjectKey ConvertToSurrogate(in ObjectKey value) => new(value.Bucket, value.Key);

    public ObjectKey ConvertFromSurrogate(in SentObjectKey sent) => new(sent.Bucket, sent.Key);

    public SentQuorumSize ConvertToSurrogate(in QuorumSize value) => new(value.Kind, value.Count);

    public QuorumSize ConvertFromSurrogate(in SentQuorumSize sent) => new(sent.Kind, sent.Count);

    public SentReplicaOutcome ConvertToSurrogate(in ReplicaOutcome value) => new(value.Node, value.Status, value.Detail);

    public ReplicaOutcome ConvertFromSurrogate(in SentReplicaOutcome sent) => new(sent.Node, sent.Status, sent.Detail);

    public SentBucketProperties ConvertToSurrogate(in BucketProperties value) => new(
        value.N, value.R, value.W, value.Conflict, value.Consistency, value.Ttl, value.Type, value.KeepsConflictUnderKeys, value.IsDropped,
        value.Changes, value.DeadNodes, value.QuotaBytes, value.Evicts, value.RaisingTo, value.DiscardSiblings, value.PartitionBy);

    public BucketProperties ConvertFromSurrogate(in SentBucketProperties sent) =>
        new(sent.N, sent.R, sent.W, sent.Conflict, sent.Consistency, sent.Ttl)
        {
            Type = sent.Type,
            KeepsConflictUnderKeys = sent.KeepsConflictUnderKeys,
            IsDropped = sent.IsDropped,
            Changes = sent.Changes,
            DeadNodes = sent.DeadNodes,
            QuotaBytes = sent.QuotaBytes,
            Evicts = sent.Evicts,
            RaisingTo = sent.RaisingTo,
            DiscardSiblings = sent.DiscardSiblings,
            PartitionBy = sent.PartitionBy,
        };
}

[GenerateSerializer, Immutable]
internal readonly record struct SentObjectKey([property: Id(0)] string Bucket, [property: Id(1)] string Key);

[GenerateSerializer, Immutable]
internal readonly record struct SentQuorumSize([property: Id(0)] QuorumKind Kind, [property: Id(1)] int Count);

[GenerateSerializer, Immutable]
internal readonly record struct SentReplicaOutcome(
    [property: Id(0)] string Node, [property: Id(1)] ReplicaStatus Status, [property: Id(2)] string? Detail);

/// <summary>A member that has nothing to say is left out: releases before types of buckets would take a null for a type that they do not know.</summary>
[GenerateSerializer, Immutable, OmitDefaultMemberValues]
internal readonly record struct SentBucketProperties(
    [property: Id(0)] int N,
    [property: Id(1)] QuorumSize R,
    [property: Id(2)] QuorumSize W,
    [property: Id(3)] ConflictPolicy Conflict,
    [property: Id(4)] Consistency Consistency,
    [property: Id(5)] TimeSpan? Ttl,
    [property: Id(6)] DataType? Type,
    [property: Id(7)] bool KeepsConflictUnderKeys,
    [property: Id(8)] bool IsDropped,
    [property: Id(9)] bool Changes,
    [property: Id(10)] string? DeadNodes,
    [property: Id(11)] long? QuotaBytes,
    [property: Id(12)] bool Evicts,
    [property: Id(13)] int? RaisingTo,
    [property: Id(14)] bool DiscardSiblings,
    [property: Id(15)] string? PartitionBy);
