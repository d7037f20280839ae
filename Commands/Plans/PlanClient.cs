using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Status;
using OrleansKv.Coordination;
using OrleansKv.Ring;

namespace OrleansKv.Commands.Plans;

/// <summary>Talks to the API about plans. A refusal is a <see cref="CommandException"/>.</summary>
internal sealed class PlanClient(HttpClient http)
{
    /// <summary>Without a slash in front: the address may have a path.</summary>
    private const string Path = "v1/cluster/plans";

    /// <summary>All plans, the oldest first; without bytes.</summary>
    public Task<PlanList> ListAsync(CancellationToken token) =>
        http.CallAsync(new(HttpMethod.Get, Path), token).ReadAsync(PlanJson.Default.PlanList);

    public async Task<ImmutableArray<NodeState>> ListNodesAsync(CancellationToken token) =>
        (await http.CallAsync(new(HttpMethod.Get, "v1/cluster/nodes"), token).ReadAsync(StatusJson.Default.NodeStates)).Nodes;

    /// <summary>Stages a plan and commits it. One that cannot be committed does not stay staged.</summary>
    /// <remarks><paramref name="commit"/>: how to commit it; by default without consent to a risk.</remarks>
    public async Task<Plan> BeginAsync(NewPlan plan, CancellationToken token, Func<Plan, Task<Plan>>? commit = null)
    {
        var staged = await StageAsync(plan, token);
        try
        {
            return await (commit?.Invoke(staged) ?? CommitAsync(staged.Id, token));
        }
        catch (CommandException)
        {
            if ((await GetAsync(staged.Id, token)).Status == "staged") await CancelAsync(staged.Id, token);
            throw;
        }
    }

    public Task<Plan> StageAsync(NewPlan plan, CancellationToken token) =>
        SendAsync(new(HttpMethod.Post, Path) { Content = JsonContent.Create(plan, PlanJson.Default.NewPlan) }, token);

    public Task<Plan> GetAsync(string id, CancellationToken token) => SendAsync(new(HttpMethod.Get, Of(id)), token);

    public Task<Plan> CommitAsync(string id, CancellationToken token) => SendAsync(new(HttpMethod.Post, $"{Of(id)}/commit"), token);

    /// <summary>Commits a plan although it may lose writes.</summary>
    public Task<Plan> CommitAsync(string id, PlanRisk risk, CancellationToken token) =>
        SendAsync(new(HttpMethod.Post, $"{Of(id)}/commit?dead={Uri.EscapeDataString(string.Join(',', risk.Dead))}"), token);

    /// <summary>Throws a plan away, or undoes it.</summary>
    public Task<Plan> CancelAsync(string id, CancellationToken token) => SendAsync(new(HttpMethod.Delete, Of(id)), token);

    private static string Of(string id) => $"{Path}/{Uri.EscapeDataString(id)}";

    private Task<Plan> SendAsync(HttpRequestMessage request, CancellationToken token) =>
        http.CallAsync(request, token).ReadAsync(PlanJson.Default.Plan);
}

/// <summary>What the command needs of a plan that the API shows.</summary>
internal sealed record Plan(
    string Id,
    string Status,
    ImmutableArray<NodeChange> Changes,
    DateTimeOffset CreatedAt,
    DateTimeOffset? CommittedAt,
    DateTimeOffset? EndedAt,
    ImmutableArray<NodeGain> Nodes,
    double BalanceBefore,
    double BalanceAfter,
    double SpreadBefore,
    double SpreadAfter,
    int MovedReplicas,
    int LeastReplicas,
    long MovedBytes,
    double ExpectedSeconds,
    int SettledRanges,
    ImmutableArray<MovingRange> Moving)
{
    /// <summary>How long it takes while clients are busy all the time; 0 where that is not known.</summary>
    public double LongestSeconds { get; init; }

    /// <summary>The buckets whose N is below the default; null if there are none.</summary>
    public ImmutableArray<BucketCopies>? FewerCopies { get; init; }

    /// <summary>What it may lose while it is staged; null for nothing.</summary>
    public PlanRisk? Risk { get; init; }
}

/// <summary>A key range that moves, as the API shows it.</summary>
internal sealed record MovingRange(int Range, string Phase, double AgeSeconds, int Copies, long Keys, string? WaitsFor);

/// <summary>A change of the ring, as the API spells it.</summary>
internal sealed record NodeChange(string Change, string Node)
{
    public string? By { get; init; }

    public int? Weight { get; init; }

    public string? Zone { get; init; }

    /// <summary>As a person says it.</summary>
    public override string ToString() => Change switch
    {
        "replace" => $"replace {Node} by {By}{WeightText}{ZoneText}",
        "weight" when Weight is null => $"zone of {Node}: {Zone}",
        "weight" => $"weight of {Node}: {Weight}{ZoneText}",
        _ => $"{Change} {Node}{WeightText}{ZoneText}",
    };

    private string WeightText => Weight is { } weight ? $", weight {weight}" : "";

    private string ZoneText => Zone is { } zone ? $", zone {zone}" : "";
}

/// <summary>A plan to be made.</summary>
internal sealed record NewPlan(ImmutableArray<NodeChange> Changes);

/// <summary>The plans that the API shows, the oldest first.</summary>
internal sealed record PlanList(long RingVersion, ImmutableArray<Plan> Plans);

/// <summary>The API's documents about plans, with serializers made at build time.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(PlanList))]
[JsonSerializable(typeof(NewPlan))]
internal sealed partial class PlanJson : JsonSerializerContext;
