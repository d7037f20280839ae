using OrleansKv.Access;
using OrleansKv.Admission.Queue;
using OrleansKv.AntiEntropy;
using OrleansKv.Audit;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Deletions;
using OrleansKv.Scrub;
using OrleansKv.Services.Audit;

namespace OrleansKv.Traffic;

/// <summary>Admission control, limits and the audit trail for clients at the gateways of real silos.</summary>
public sealed class OrleansClientTests
{
    [Fact]
    public async Task Their_calls_are_counted_and_limited_and_their_changes_are_listed_by_a_node_that_missed_them()
    {
        // A node restarts with an empty store, and needs something to prove itself with.
        await using var kv = await KvTestCluster.StartAsync(3, static options => options with { Access = options.Access.WithPeerKey() });
        var (root, rootText) = AccessTests.New("root", new AccessGrant(null, AccessRights.Administer));
        var (shop, shopText) = AccessTests.New("shop", new AccessGrant("b", (AccessRights)31));
        Assert.Null((await kv.Grains.GetGrain<IAccessGrain>(0).AddAsync(root)).Refusal);
        RequestContext.Set(PresentedKey.ContextName, rootText);
        Assert.Null((await kv.Grains.GetGrain<IAccessGrain>(0).AddAsync(shop)).Refusal);
        Assert.NotNull((await kv.Grains.GetGrain<IAccessGrain>(0).AddAsync(AccessTests.New("shop", shop.Grants[0]).Item1)).Refusal);
        Assert.Null((await kv.Grains.GetGrain<IKeyLimitsGrain>(0).SetLimitsAsync(shop.Id, new(1))).Error);

        RequestContext.Set(PresentedKey.ContextName, shopText);
        RequestError? refusal = null;
        await Eventually.TrueAsync(async () => (refusal = (await kv.PutAsync(("b", "k"), "v")).Error) is not null, "the limit applies");
        Assert.Equal((KvErrorCode.Overloaded, FailureOutcome.NotDone), (refusal!.Code, refusal.Outcome));
        RequestContext.Set(PresentedKey.ContextName, rootText);
        var top = await kv.Grains.GetGrain<ITrafficGrain>(0).GetTopAsync(10);
        Assert.Contains("the access key 'shop' from 127.0.0.1 in the bucket 'b'", top.Summary);
        Assert.True(Assert.Single(top.Clients) is { Name: "shop", RequestsPerSecond: > 0, RefusedPerSecond: > 0 });

        await kv.Grains.GetGrain<IClusterScrubGrain>(0).RequestScrubAsync("nobody");
        for (var i = 0; i < 3; i++) await kv.Grains.GetGrain<IRepairGrain>(0).StartAsync(null, null);
        await kv.KillAsync("Silo_2");
        RequestContext.Set(PresentedKey.ContextName, shopText);
        RequestContext.Set(Requester.ContextName, "192.0.2.7");
        var deletions = kv.ServiceOf<IGrainFactory>("Silo_0").GetGrain<IDeletionGrain>(0);
        Assert.Null((await deletions.StartAsync("b", DeletionScope.Prefix, "secret")).Error);
        RequestContext.Clear();
        RequestContext.Set(PresentedKey.ContextName, rootText);
        await kv.RestartAsync("Silo_2");

        var audit = await kv.ServiceOf<IGrainFactory>("Silo_2").GetGrain<IAuditGrain>(0).GetAuditAsync(10);
        Assert.Equal(
            [
                $" 127.0.0.1 add the access key 'root' ({root.Id}): administer the cluster",
                $"root 127.0.0.1 add the access key 'shop' ({shop.Id}): read, write, delete, list, administer b",
                $"root 127.0.0.1 limit the access key 'shop' ({shop.Id}): 1 requests/s, unlimited bytes/s",
                "root 127.0.0.1 repair all ranges on all nodes",
                "shop 192.0.2.7 delete the keys with a prefix in the bucket 'b'",
            ],
            audit.Entries.Select(static each => $"{each.AccessKey} {each.Address} {each.Action}"));
    }

    [Fact]
    public void One_access_key_cannot_push_the_changes_of_others_out_of_the_audit_trail()
    {
        var entries = Enumerable.Range(0, 2 * AuditEntry.Capacity)
            .Select(static i => new AuditEntry(i, DateTimeOffset.UnixEpoch.AddSeconds(i), "n", i == 0 ? "root" : "busy", null, "", true));

        var kept = AuditState.Join([], entries);

        Assert.Equal((1 + (AuditEntry.Capacity / 2), 0, (2 * AuditEntry.Capacity) - 1), (kept.Length, kept[0].Id, kept[^1].Id));
    }
}
