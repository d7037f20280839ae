namespace OrleansKv.Client.Api.Clustering;

/// <summary>Whether the clustering database answers, as far as this process knows. Read by health checks and metrics on any thread.</summary>
internal sealed class ClusteringState
{
    /// <summary>Why it cannot be used, for people; null while it can.</summary>
    public string? Failure { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }
}
