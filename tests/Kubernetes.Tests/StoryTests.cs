using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OrleansKv.Kubernetes.StandIn;
using Xunit.Abstractions;

namespace OrleansKv.Kubernetes;

/// <summary>What happens to a cluster in its life, with the chart's own timings, and under load.</summary>
[Trait("Part", "slow")]
public sealed partial class StoryTests(ITestOutputHelper output)
{
    /// <summary>Several periods of the probes and the preStop hook: what has not gone ahead by then is held back.</summary>
    private static readonly TimeSpan Held = TimeSpan.FromSeconds(10);

    [KindOrNetworkFact]
    public async Task A_cluster_grows_rolls_out_loses_a_volume_and_a_zone_shrinks_and_restarts_without_an_error_or_a_loss()
    {
        ICluster cluster = KindCluster.Kubeconfig is { } kind ? new KindCluster(kind) : await StandInCluster.StartAsync();
        await new Installation(cluster, output).RunAsync(static async kv =>
        {
            await kv.StepAsync("install", async () =>
            {
                await kv.InstallAsync("backup.enabled=true", "backup.every=30s");
                await kv.AwaitSettledAsync(3);
            });
            await kv.StepAsync("grow to 6", () => GrowAsync(kv));
            await kv.StepAsync("roll out", () => RollOutAsync(kv));
            await kv.StepAsync("lose a volume, and evict", () => LoseVolumeAsync(kv));
            await kv.StepAsync("lose a zone", () => LoseZoneAsync(kv));
            await kv.StepAsync("shrink to 3", () => ShrinkAsync(kv));
            await kv.StepAsync("back up", () => AwaitBackupAsync(kv));
            await kv.StepAsync("stop and start", () => StopAndStartAsync(kv));
            await kv.Load.StopAndVerifyAsync();
        });
    }

    private static async Task GrowAsync(Installation kv)
    {
        await kv.UpgradeAsync("replicas=6");
        // Helm has waited for ready pods, so they must be members by now.
        Assert.Equal(6, (await kv.MembersAsync()).Length);
        await kv.AwaitSettledAsync(6);
        var joins = (await kv.AskAsync("plans")).List("plans")
            .Select(static plan => plan.List("changes").Count(static change => change.Text("change") == "join"));
        Assert.Equal([3], joins.Where(static count => count > 0));
    }

    /// <summary>Begins while a lower pod is down, for which a StatefulSet does not wait.</summary>
    private static async Task RollOutAsync(Installation kv)
    {
        var zone = $"{ICluster.ZoneLabel}={await kv.ZoneOfAsync((await kv.GetAsync($"pods/{kv.Node(1)}"))!)}";
        await kv.KubectlAsync("cordon", "-l", zone);
        await kv.KubectlAsync("delete", "pod", kv.Node(1));
        await Installation.ThroughoutAsync(
            Task.WhenAll(kv.UpgradeAsync("settings.Kv__AntiEntropy__Interval=00:01:01"), UncordonAsync()),
            async () => Assert.InRange((await kv.RunningAsync()).Length, 5, 6));
        await kv.AwaitSettledAsync(6);
        Assert.All(await kv.PodsAsync(), static pod => Assert.Contains("00:01:01", pod["spec"]!.ToJsonString()));

        async Task UncordonAsync()
        {
            var events = $"{Installation.Objects}/events?fieldSelector=reason=WaitingToStop,involvedObject.name={kv.Node(5)}";
            var since = new Stopwatch();
            await Eventually.TrueAsync(
                async () =>
                {
                    if ((await kv.Cluster.Api.ListAsync(events)).Any(said => said.Text("message")!.Contains(kv.Node(1)))) since.Start();
                    return since.Elapsed > Held;
                },
                $"{kv.Node(5)} says that it waits for {kv.Node(1)}");
            await kv.KubectlAsync("uncordon", "-l", zone);
        }
    }

    private static async Task LoseVolumeAsync(Installation kv)
    {
        var (lost, other, refilling) = (kv.Node(1), kv.Node(2), new Stopwatch());
        // The refill of so little data would be over before a wrong probe could show.
        await kv.CallAsync(HttpMethod.Post, "/v1/cluster/pace?percent=1");
        await kv.KubectlAsync("delete", "pvc", $"data-{lost}", "--wait=false");
        await kv.Load.KillAsync(() => kv.KubectlAsync("delete", "pod", lost, "--grace-period=1"));
        await Eventually.TrueAsync(
            async () =>
            {
                Assert.False(await EvictAsync(), $"{other} was evicted {refilling.Elapsed} into the refill.");
                if (!refilling.IsRunning && (await kv.RunningAsync()).Contains(lost)) refilling.Start();
                return refilling.Elapsed > Held;
            },
            $"{lost} runs again");
        Assert.Equal("true", await RefillingAsync());
        await kv.CallAsync(HttpMethod.Post, $"{kv.FirstNode}/v1/cluster/pace");
        await Eventually.TrueAsync(EvictAsync, $"{other} may be evicted");
        Assert.Equal("false", await RefillingAsync());
        await kv.AwaitSettledAsync(6);

        async Task<bool> EvictAsync() => await kv.Cluster.Api.SendAsync(
            HttpMethod.Post, $"{Installation.Objects}/pods/{other}/eviction",
            new { apiVersion = "policy/v1", kind = "Eviction", metadata = new { name = other } },
            HttpStatusCode.TooManyRequests) is not null;

        async Task<string?> RefillingAsync()
        {
            string? answer = null;
            await Eventually.TrueAsync(
                async () => (answer = (await kv.AskAsync("nodes")).List("nodes").Single(node => node.Text("node") == lost)
                    .Text("transfer.refilling")) is not null,
                $"{lost} answers");
            return answer;
        }
    }

    private static async Task LoseZoneAsync(Installation kv)
    {
        var zone = await kv.ZoneOfAsync((await kv.GetAsync($"pods/{kv.Node(0)}"))!);
        await kv.Load.KillAsync(() => kv.Cluster.LoseZoneAsync(zone));
        await Eventually.TrueAsync(async () => (await kv.PodsAsync()).Count(Json.IsReady) == 4, "Kubernetes misses the zone's two pods");
        await kv.Load.AwaitMoreAsync();
        await kv.Cluster.RestoreZoneAsync(zone);
        await kv.AwaitSettledAsync(6);
    }

    private static async Task ShrinkAsync(Installation kv)
    {
        await Installation.ThroughoutAsync(kv.UpgradeAsync("replicas=3"), async () =>
        {
            var kept = (await kv.PodsAsync()).Where(static pod => pod.At("metadata.deletionTimestamp") is null).Select(Json.Name);
            Assert.Empty((await kv.MembersAsync()).Except(kept));
        });
        await kv.AwaitSettledAsync(3);
    }

    private static Task AwaitBackupAsync(Installation kv)
    {
        var since = Stopwatch.StartNew();
        return Eventually.TrueAsync(
            async () =>
            {
                var age = BackupAge().Match(await kv.CallAsync(HttpMethod.Get, $"{kv.FirstNode}/metrics")).Groups[1].Value;
                return double.Parse(age, CultureInfo.InvariantCulture) is > 0 and var seconds && seconds < since.Elapsed.TotalSeconds;
            },
            "the cluster has a backup of its present state");
    }

    private static async Task StopAndStartAsync(Installation kv)
    {
        await kv.Load.StopAndVerifyAsync();
        await kv.UpgradeAsync("replicas=0");
        await Eventually.TrueAsync(async () => (await kv.GetAsync("pods")).List("items") is [], "all pods are gone");
        await VerifyBackupsAsync(kv);
        await kv.UpgradeAsync("replicas=3");
        kv.Load.Start();
        await kv.AwaitSettledAsync(3);
    }

    /// <summary>Runs a pod like that of the backups, with their volume.</summary>
    private static async Task VerifyBackupsAsync(Installation kv)
    {
        var spec = JsonNode.Parse(await kv.KubectlAsync("get", "statefulset", "kv-backup", "-o", "json")).At("spec.template.spec")!;
        spec["restartPolicy"] = "Never";
        spec.List("containers")[0]["args"] = new JsonArray("backup", "/backup/points", "--verify");
        spec["volumes"]!.AsArray().Add(new { name = "backup", persistentVolumeClaim = new { claimName = "backup-kv-backup-0" } });
        await kv.Cluster.Api.CreateAsync($"{Installation.Objects}/pods", new { metadata = new { name = "verify" }, spec });
        string? phase = null;
        await Eventually.TrueAsync(
            async () => (phase = (await kv.GetAsync("pods/verify")).Text("status.phase")) is "Succeeded" or "Failed", "it has ended");
        Assert.Equal("Succeeded", phase);
    }

    [GeneratedRegex(@"^kv_backup_age_seconds\S* (\S+)", RegexOptions.Multiline)]
    private static partial Regex BackupAge();
}
