using Npgsql;

namespace OrleansKv.Client.Api.Clustering;

/// <summary>The clustering database answers, but takes no writes.</summary>
internal sealed class ReadOnlyDatabaseException() : NpgsqlException("it is read-only, as a standby is. Name the primary, or promote it")
{
    /// <summary>A failover ends it.</summary>
    public override bool IsTransient => true;
}
