using System.Text.Json.Serialization;
using OrleansKv.Client.Api.Access.Hot;
using OrleansKv.Client.Api.Access.Keys;
using OrleansKv.Client.Api.Buckets;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Health;
using OrleansKv.Client.Api.Listing;
using OrleansKv.Client.Api.Plans;
using OrleansKv.Client.Api.Repair;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Membership;
using OrleansKv.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Client.Api;

/// <summary>The JSON documents of the API, with serializers made at build time.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    Converters =
    [
        typeof(QuorumSizeConverter), typeof(TtlConverter), typeof(EnumConverter<ConflictPolicy>), typeof(EnumConverter<DataType>),
        typeof(EnumConverter<Consistency>), typeof(EnumConverter<NodeStatus>), typeof(EnumConverter<ReplicaState>),
        typeof(EnumConverter<MemberStatus>), typeof(EnumConverter<NodeRole>), typeof(EnumConverter<RingChangeKind>),
        typeof(EnumConverter<RingPlanStatus>), typeof(EnumConverter<MovePhase>),
    ])]
[JsonSerializable(typeof(BucketDocument))]
[JsonSerializable(typeof(BucketsDocument))]
[JsonSerializable(typeof(KeysDocument))]
[JsonSerializable(typeof(ClusterDocument))]
[JsonSerializable(typeof(NodesDocument))]
[JsonSerializable(typeof(RingView))]
[JsonSerializable(typeof(LocateDocument))]
[JsonSerializable(typeof(HealthDocument))]
[JsonSerializable(typeof(RepairStartedDocument))]
[JsonSerializable(typeof(RepairDocument))]
[JsonSerializable(typeof(PauseDocument))]
[JsonSerializable(typeof(PlanDocument))]
[JsonSerializable(typeof(PlansDocument))]
[JsonSerializable(typeof(AccessKeyDocument))]
[JsonSerializable(typeof(AccessKeysDocument))]
[JsonSerializable(typeof(HotKeysDocument))]
internal sealed partial class ApiJson : JsonSerializerContext;
