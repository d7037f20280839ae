using OrleansKv.Access;
using OrleansKv.Audit;
using OrleansKv.Traffic;

namespace OrleansKv.Client.Api.Fakes;

/// <summary>One row of each list, and limits for any key but <c>none</c> and <c>last</c>.</summary>
public sealed partial class FakeCluster : ITrafficGrain, IAuditGrain, IKeyLimitsGrain
{
    async ValueTask<TopView> ITrafficGrain.GetTopAsync(int rows)
    {
        await ReplyAsync(new(null, null, false, []));
        var row = new TopRow("b", 100, 2.5, 300, 1.2, null, 0, 0);
        return new("No overload.", [row], [row], [row], [new(1, Epoch, "n", null, "::1", "GET", "b", "k", 120, 1, 0, "n", 90, 80)], []);
    }

    async ValueTask<AuditView> IAuditGrain.GetAuditAsync(int limit)
    {
        await ReplyAsync(new(null, null, false, []));
        return new([new(1, Epoch, "n", "root", null, "drain n", true)], []);
    }

    ValueTask<AccessReply> IKeyLimitsGrain.SetLimitsAsync(string id, KeyLimits limits) => ReplyAsync(new(
        null, id == "last" ? "A node runs an earlier release." : null, id == "none",
        [new(id, id, "", Epoch, null, []) { Limits = limits }]));
}
