using System.Net;

namespace OrleansKv.Cluster.Catalog;

/// <summary>Changes metadata of every kind, and checks later that a node has all of it.</summary>
/// <param name="target">The cluster to link to; null for no links.</param>
internal sealed class Metadata(Api? target = null)
{
    private readonly List<Func<Api, Task>> _checks = [];
    private int _round;

    /// <summary>It changes access keys only if the caller has one.</summary>
    public async Task ChangeAsync(Api at)
    {
        var round = ++_round;
        await at.PutAsync("buckets/changing", new { ttl = $"{round}d" });
        await ChangeBucketsAsync(at, $"buckets/r{round}");
        if (at.Key is not null) await ChangeKeysAsync(at, round);
        if (target is not null) await ChangeLinksAsync(at, round, target);
    }

    public Task CheckAsync(params IEnumerable<Api> nodes) => Task.WhenAll(nodes.Select(async node =>
    {
        Assert.Contains($"\"{_round}d\"", await node.GetAsync("buckets/changing"));
        foreach (var check in _checks) await check(node);
    }));

    private async Task ChangeBucketsAsync(Api at, string prefix)
    {
        await SetAsync("one", new { consistency = "linearizable" });
        await SetAsync("count", new { conflict = "merge", type = "counter", ttl = "1h" });
        await SetAsync("two", new { n = 2, changes = true });
        await at.PutAsync($"{prefix}-gone", new { ttl = "1h" });
        foreach (var bucket in (string[])["one", "two", "gone"]) await at.PutAsync($"{prefix}-{bucket}/keys/k", 17);
        await at.PostAsync($"{prefix}-count/keys/k", new { increment = 17 });
        await at.PostAsync($"{prefix}-gone/deletions", new { scope = "bucket" });
        _checks.Add(async node =>
        {
            Assert.Equal(HttpStatusCode.NotFound, await node.StatusAsync($"{prefix}-gone/keys/k"));
            Assert.Contains("\"ttl\":null", await node.GetAsync($"{prefix}-gone"));
            await node.AwaitAsync($"{prefix}-gone/deletions", "\"done\"");
        });

        async Task SetAsync(string name, object wanted)
        {
            var (path, properties) = ($"{prefix}-{name}", await at.PutAsync($"{prefix}-{name}", wanted));
            _checks.Add(async node => Assert.Equal((properties, "17"), (await node.GetAsync(path), await node.GetAsync($"{path}/keys/k"))));
        }
    }

    private async Task ChangeKeysAsync(Api at, int round)
    {
        var (kept, withdrawn) = (await at.AddKeyAsync($"kept-{round}"), await at.AddKeyAsync($"withdrawn-{round}"));
        await at.DeleteAsync($"keys/{withdrawn.Id}");
        _checks.Add(async node =>
        {
            await (node with { Key = kept.Key }).GetAsync("keys");
            foreach (var key in (string?[])[withdrawn.Key, null])
                Assert.Equal(HttpStatusCode.Unauthorized, await (node with { Key = key }).StatusAsync("keys"));
        });
    }

    private async Task ChangeLinksAsync(Api at, int round, Api to)
    {
        await at.AddLinkAsync($"kept-{round}", to);
        await at.AddLinkAsync($"removed-{round}", to);
        await at.DeleteAsync($"replication/links/removed-{round}");
        _checks.Add(async node =>
        {
            var (links, path) = (await node.GetAsync("replication/links"), $"buckets/kept-{round}/keys/{Guid.NewGuid()}");
            Assert.Contains($"kept-{round}", links);
            Assert.DoesNotContain($"removed-{round}", links);
            await node.PutAsync(path, 17);
            await to.AwaitAsync(path, "17");
        });
    }
}
