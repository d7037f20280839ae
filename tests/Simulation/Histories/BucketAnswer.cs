namespace OrleansKv.Simulation.Histories;

/// <summary>What a node answered a client that asked for another n of a bucket with keys, or then for the bucket's properties.</summary>
/// <param name="At">When it came.</param>
/// <param name="Client">The client.</param>
/// <param name="Bucket">The bucket.</param>
/// <param name="AskedN">The n that was asked for; null where the properties were read.</param>
/// <param name="N">The bucket's n by the answer; null where it is an error.</param>
/// <param name="Error">Why it failed, or null.</param>
internal sealed record BucketAnswer(TimeSpan At, string Client, string Bucket, int? AskedN, int? N, KvErrorCode? Error);
