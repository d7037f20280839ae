using System.Globalization;
using OrleansKv.Audit;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Traffic;

namespace OrleansKv.Client.Api.Cluster;

/// <summary>Shows who loads the cluster, and who has changed it.</summary>
internal sealed class TrafficEndpoints(ICoordinators coordinators)
{
    public const int MaxRows = 1_000, TopRows = 10, AuditRows = 100;

    private static readonly string[] Parameters = ["limit"];

    public async Task GetTopAsync(HttpContext context)
    {
        var rows = LimitOf(context, TopRows, MaxRows);
        var top = await coordinators.AskAsync(
            (ITrafficGrain grain, CancellationToken _) => grain.GetTopAsync(rows), context.RequestAborted);
        await JsonText.WriteAsync(context, top, ApiJson.Default.TopView);
    }

    public async Task GetAuditAsync(HttpContext context)
    {
        var rows = LimitOf(context, AuditRows, AuditEntry.Capacity);
        var all = await coordinators.AskAsync(
            (IAuditGrain grain, CancellationToken _) => grain.GetAuditAsync(rows), context.RequestAborted);
        await JsonText.WriteAsync(context, all, ApiJson.Default.AuditView);
    }

    private static int LimitOf(HttpContext context, int limit, int most)
    {
        for (var reader = new QueryReader(context.Request.QueryString.Value); reader.Read(Parameters);)
        {
            var text = reader.DecodeValue();
            if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out limit) || limit < 1 || limit > most)
                throw new BadInputException($"limit is '{text}'; it must be a whole number from 1 to {most}.");
        }

        return limit;
    }
}
