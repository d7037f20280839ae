using Microsoft.Extensions.Primitives;
using OrleansKv.Access;

namespace OrleansKv.Admission.Gate;

/// <summary>What a request needs of its access key. HTTP routes, Redis commands and calls of Orleans clients all use this check.</summary>
/// <param name="Need">What it needs on the cluster, or on each bucket.</param>
/// <param name="Buckets">The buckets that it is about.</param>
/// <param name="Rights">Further rights on each bucket. Not every combination has an <see cref="AccessNeed"/>.</param>
internal readonly record struct Permission(AccessNeed Need, StringValues Buckets = default, AccessRights Rights = AccessRights.None)
{
    /// <summary>Returns why the request may not run, or null. The key is null if the caller has none that is in force.</summary>
    public Denial? Check(AccessState state, AccessKey? key) => state switch
    {
        AccessState.Off => null,
        AccessState.Unknown => Denial.NotReady,
        _ when key is null => Denial.NoKey,
        _ => IsGrantedTo(key) ? null : Denial.NoRight,
    };

    /// <summary>The same. A key in doubt opens no bucket, but the cluster must still be monitored and recovered.</summary>
    public Denial? Check(AccessAnswer answer) => answer.Doubt is { } doubt && !IsOperation(answer.Key)
        ? new(DenialKind.NotReady, doubt)
        : Check(answer.State, answer.Key);

    public bool IsGrantedTo(AccessKey key)
    {
        if (Buckets.Count == 0) return Rights == AccessRights.None && key.Allows(Need, null);
        foreach (var bucket in Buckets)
            if (!key.Allows(Need, bucket) || !key.RightsOn(bucket!).HasFlag(Rights)) return false;
        return true;
    }

    private bool IsOperation(AccessKey? key) =>
        Need is AccessNeed.Key or AccessNeed.Monitor or AccessNeed.AdministerCluster && Rights == AccessRights.None
        && key?.Allows(Need == AccessNeed.Key ? AccessNeed.Monitor : Need, null) == true;
}
