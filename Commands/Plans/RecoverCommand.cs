using OrleansKv.Client.Api;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Ring;
using static OrleansKv.Commands.Plans.RiskText;

namespace OrleansKv.Commands.Plans;

/// <summary><c>kv recover</c>: goes on with the survivors when a majority is gone for good.</summary>
internal static class RecoverCommand
{
    private const string Path = "v1/cluster/recovery";

    /// <summary>The node may wait for gossip, and then for the survivors' votes.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    public static Command Create(DataConsole console)
    {
        var yes = new Option<bool>("--yes") { Description = "Recovers without asking." };
        var dryRun = new Option<bool>("--dry-run") { Description = "Only shows what may be lost." };
        const string description = "Goes on with the members that answer, when a majority is gone for good. Writes may be lost.";
        return DataCommand.Create("recover", description, [yes, dryRun], console, async (parsed, cluster, token) =>
        {
            cluster.Http.Timeout = Patience;
            var view = await SendAsync(HttpMethod.Get, Path);
            foreach (var line in Describe(view)) await console.WriteLineAsync(line, token);
            if (parsed.GetValue(dryRun)) return ExitCode.Done;
            if (!parsed.GetValue(yes) && !await console.ConfirmAsync($"give up {Names(view.Dead)} at {cluster.Url}", token))
                throw new CommandException("Nothing was changed.");
            var id = (await SendAsync(HttpMethod.Post, $"{Path}?dead={Uri.EscapeDataString(string.Join(',', view.Dead))}")).Plan!;
            var plans = new PlanClient(cluster.Http);
            var session = new PlanSession(plans, cluster.Door, console.Error);
            await session.FollowAsync(await plans.GetAsync(id, token), $"remove {Names(view.Dead)}", token);
            await console.WriteLineAsync($"The cluster goes on with {Names(view.Survivors)}. Join new nodes under new names.", token);
            return ExitCode.Done;

            Task<RecoveryView> SendAsync(HttpMethod method, string path) =>
                cluster.Http.CallAsync(new(method, path), token).ReadAsync(ApiJson.Default.RecoveryView);
        });
    }

    private static IEnumerable<string> Describe(RecoveryView view)
    {
        yield return $"cluster:   {view.Cluster}";
        yield return $"survivors: {Names(view.Survivors)}";
        if (!view.Refilling.IsEmpty) yield return $"           the store is new, damaged or copied on {Names(view.Refilling)}";
        yield return $"given up:  {Names(view.Dead)}. They can never return, and stop if they reach a survivor.";
        foreach (var line in TableOf(view.KeyRanges, view.Buckets)) yield return line;
        yield return "  Writes that only fallbacks took, or that asked for a lower w. A transaction may be left in part.";
        yield return $"  Changes of buckets, access keys and links after version {view.CatalogVersion} of the catalog.";
    }
}
