using Microsoft.Extensions.Primitives;
using OrleansKv.Access;

namespace OrleansKv.Admission.Gate;

/// <summary>What a request needs of its access key. HTTP routes, Redis commands and calls of Orleans clients all use this check.</summary>
/// <param name="Need">What it needs on the cluster, or on each bucket.</param>
/// <param name="Buckets">The buckets that it is about.</param>
/// <param name="Rights">Further rights on each bucket. Not every combination has an <see cref="AccessNeed"/>.</param>
internal readonly record struct Permission(AccessNeed Need, StringValues Buckets = default, AccessRights Rights = AccessRights.None)
{
    private const int LongestBucketName = 64;

    /// <summary>Returns why the request may not run, or null. The key is null if the caller has none that is in force.</summary>
    public Denial? Check(AccessState state, AccessKey? key) => state switch
    {
        AccessState.Off => null,
        AccessState.Unknown => Denial.NotReady,
        _ when key is null => Denial.NoKey,
        _ => IsGrantedTo(key) ? null : new(DenialKind.NoRight, $"The access key lacks {MissingOf(key)}."),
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

    /// <summary>Names what a refused key would need, as <c>kv keys add</c> grants it.</summary>
    private string MissingOf(AccessKey key)
    {
        if (Need is AccessNeed.Monitor or AccessNeed.AdministerCluster && !key.Allows(Need, null))
            return Need == AccessNeed.Monitor ? "the right 'monitor' (--monitor)" : "the right to administer the cluster (--admin)";
        var permission = this;
        var bucket = Buckets.FirstOrDefault(name => !(permission with { Buckets = name }).IsGrantedTo(key));
        var wanted = Rights | (Need is AccessNeed.Monitor or AccessNeed.AdministerCluster ? default : AccessKey.RightsFor(Need));
        var missing = bucket is null ? wanted : wanted & ~key.RightsOn(bucket);
        var names = Enum.GetValues<AccessRights>().Where(right => right != AccessRights.None && missing.HasFlag(right))
            .Select(static right => $"'{right.ToString().ToLowerInvariant()}'").ToList();
        var rights = names.Count == 0 ? "any right" : $"the right{(names.Count > 1 ? "s" : "")} {string.Join(" and ", names)}";
        // The name has not been checked yet.
        return bucket is { Length: <= LongestBucketName } ? $"{rights} on the bucket '{bucket}'" : $"{rights} on the bucket";
    }

    private bool IsOperation(AccessKey? key) =>
        Need is AccessNeed.Key or AccessNeed.Monitor or AccessNeed.AdministerCluster && Rights == AccessRights.None
        && key?.Allows(Need == AccessNeed.Key ? AccessNeed.Monitor : Need, null) == true;
}
