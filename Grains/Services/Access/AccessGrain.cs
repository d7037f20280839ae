using OrleansKv.Access;
using OrleansKv.Pinning;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Services.Access;

/// <summary>Answers questions about access keys, and changes them, on the silo that took the call.</summary>
internal sealed class AccessGrain(AccessLookup lookup, ClockSync clocks) : WorkerGrain, IAccessGrain, IKeyLimitsGrain, IOpenToClients
{
    /// <inheritdoc/>
    public async ValueTask<AccessAnswer> CheckAsync(PresentedKey? presented)
    {
        var answer = await lookup.CheckAsync(presented?.Text);
        return answer with { Key = Shown(answer.Key), Clock = clocks.Read() };
    }

    /// <inheritdoc/>
    public async ValueTask<AccessReply> ListAsync() => Shown(await lookup.ListAsync());

    /// <inheritdoc/>
    public async ValueTask<AccessReply> AddAsync(AccessKey key) => Shown(await lookup.AddAsync(key));

    /// <inheritdoc/>
    public async ValueTask<AccessReply> WithdrawAsync(string id) => Shown(await lookup.WithdrawAsync(id));

    async ValueTask<AccessReply> IKeyLimitsGrain.SetLimitsAsync(string id, KeyLimits limits) =>
        Shown(await lookup.SetLimitsAsync(id, limits));

    private static AccessReply Shown(AccessReply reply) => reply with { Keys = [.. reply.Keys.Select(static key => Shown(key)!)] };

    private static AccessKey? Shown(AccessKey? key) => key is null ? null : key with { Hash = "", Fingerprint = null };
}

/// <summary>The client of the cluster for whom the running call is made.</summary>
internal static class Caller
{
    private static readonly AsyncLocal<AccessKey?> Present = new();

    /// <summary>Its key; null where none is needed.</summary>
    public static AccessKey? Key { get => Present.Value; set => Present.Value = value; }

    /// <summary>Whether it may see a bucket in a list.</summary>
    public static bool MayList(string bucket) => Present.Value?.Allows(AccessNeed.List, bucket) ?? true;

    public static bool MayRead(string bucket) => Present.Value?.Allows(AccessNeed.Read, bucket) ?? true;

    public static bool MayWrite(string bucket) => Present.Value?.Allows(AccessNeed.Write, bucket) ?? true;

    /// <summary>Whether it may see the state of the nodes.</summary>
    public static bool MayMonitor => Present.Value?.Allows(AccessNeed.Monitor, null) ?? true;
}
