using OrleansKv.Silo.Data;

namespace OrleansKv.Silo.Plans;

/// <summary>Talks to the API about plans. A refusal is a <see cref="CommandException"/>.</summary>
internal sealed class PlanClient(HttpClient http)
{
    /// <summary>Without a slash in front: the address may have a path.</summary>
    private const string Path = "v1/cluster/plans";

    /// <summary>All plans, the oldest first; without bytes.</summary>
    public Task<PlanList> ListAsync(CancellationToken token) =>
        http.CallAsync(new(HttpMethod.Get, Path), token).ReadAsync(PlanJson.Default.PlanList);

    public Task<Plan> StageAsync(NewPlan plan, CancellationToken token) =>
        SendAsync(new(HttpMethod.Post, Path) { Content = JsonContent.Create(plan, PlanJson.Default.NewPlan) }, token);

    public Task<Plan> GetAsync(string id, CancellationToken token) => SendAsync(new(HttpMethod.Get, Of(id)), token);

    public Task<Plan> CommitAsync(string id, CancellationToken token) => SendAsync(new(HttpMethod.Post, $"{Of(id)}/commit"), token);

    /// <summary>Throws a plan away, or undoes it.</summary>
    public Task<Plan> CancelAsync(string id, CancellationToken token) => SendAsync(new(HttpMethod.Delete, Of(id)), token);

    private static string Of(string id) => $"{Path}/{Uri.EscapeDataString(id)}";

    private Task<Plan> SendAsync(HttpRequestMessage request, CancellationToken token) =>
        http.CallAsync(request, token).ReadAsync(PlanJson.Default.Plan);
}
