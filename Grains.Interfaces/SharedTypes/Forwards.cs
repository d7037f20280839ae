using System.Runtime.CompilerServices;
using OrleansKv.Coordination;
using OrleansKv.Listing;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

// These types were in this assembly: programs that were compiled then find them.
[assembly: TypeForwardedTo(typeof(BucketProperties))]
[assembly: TypeForwardedTo(typeof(Consistency))]
[assembly: TypeForwardedTo(typeof(QuorumSize))]
[assembly: TypeForwardedTo(typeof(QuorumKind))]
[assembly: TypeForwardedTo(typeof(ReplicaOutcome))]
[assembly: TypeForwardedTo(typeof(ReplicaStatus))]
[assembly: TypeForwardedTo(typeof(ListLimits))]
[assembly: TypeForwardedTo(typeof(ObjectKey))]
[assembly: TypeForwardedTo(typeof(ConflictPolicy))]
