namespace OrleansKv.Ring;

/// <summary>The buckets whose N rises together. The names of the properties are stored.</summary>
/// <param name="Catalog">The version of the catalog from which they were taken.</param>
/// <param name="Buckets">By name.</param>
[GenerateSerializer, Immutable, Alias("kv.RingRaise")]
internal sealed record RingRaise([property: Id(0)] long Catalog, [property: Id(1)] ImmutableDictionary<string, RaisedQuorums> Buckets);

/// <summary>A bucket's N and W before and after. Each write needs both quorums meanwhile.</summary>
[GenerateSerializer, Immutable, Alias("kv.RaisedQuorums")]
internal sealed record RaisedQuorums(
    [property: Id(0)] int From, [property: Id(1)] QuorumSize FromW, [property: Id(2)] int To, [property: Id(3)] QuorumSize ToW);
