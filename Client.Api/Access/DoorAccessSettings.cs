namespace OrleansKv.Client.Api.Access;

/// <summary>Who may use a standalone front door. The access keys are those of the nodes.</summary>
internal sealed record DoorAccessSettings
{
    /// <summary>Serves other machines while the cluster has no access key. The nodes' setting does that too. Default false.</summary>
    public bool OpenToAnyone { get; init; }
}
