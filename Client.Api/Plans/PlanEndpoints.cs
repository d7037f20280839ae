using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Coordination;
using OrleansKv.Ring;

namespace OrleansKv.Client.Api.Plans;

/// <summary>Makes, shows, commits and cancels plans of changes of the ring.</summary>
internal sealed class PlanEndpoints(ClusterGrains grains, JsonBody json, ProblemWriter problems)
{
    /// <summary>Makes a plan; nothing moves yet.</summary>
    public async Task StageAsync(HttpContext context)
    {
        var changes = PlanReader.Read(await json.ReadAsync(context));
        var reply = await grains.Plans.StageAsync(changes).AsTask().WaitAsync(context.RequestAborted);
        if (reply is { Refusal: null, Plans: [var plan] })
            context.Response.Headers.Location = Links.Below(context.Request, plan.Plan.Id);
        await AnswerAsync(context, reply, StatusCodes.Status201Created);
    }

    /// <summary>All plans that are not over, and the last ones that are.</summary>
    public async Task ListAsync(HttpContext context)
    {
        var reply = await grains.Plans.ListAsync().AsTask().WaitAsync(context.RequestAborted);
        if (reply.Refusal is { } refusal)
            await problems.WriteAsync(context, ProblemKind.PlanRefused, refusal);
        else
            await JsonText.WriteAsync(context, PlansDocument.Of(reply), ApiJson.Default.PlansDocument);
    }

    /// <summary>A plan, and how far it is.</summary>
    public Task GetAsync(HttpContext context) => AskAsync(context, static (plans, id) => plans.GetAsync(id), StatusCodes.Status200OK);

    /// <summary>Begins to carry a plan out. For one that may lose writes, the caller names the dead, as for a recovery.</summary>
    public Task CommitAsync(HttpContext context)
    {
        var dead = RecoveryEndpoints.ReadDead(context);
        return AskAsync(context, CommitAsync, StatusCodes.Status202Accepted);

        ValueTask<RingPlanReply> CommitAsync(IPlanGrain plans, string id) =>
            dead.IsEmpty ? plans.CommitAsync(id) : RecoveryEndpoints.RecoveryOf(plans).CommitAtRiskAsync(id, dead);
    }

    /// <summary>Throws a plan away, or undoes what was done of it.</summary>
    public Task CancelAsync(HttpContext context) => AskAsync(context, static (plans, id) => plans.CancelAsync(id), StatusCodes.Status200OK);

    private async Task AskAsync(HttpContext context, Func<IPlanGrain, string, ValueTask<RingPlanReply>> ask, int status)
    {
        var id = (string)context.Request.RouteValues["id"]!;
        await AnswerAsync(context, await ask(grains.Plans, id).AsTask().WaitAsync(context.RequestAborted), status);
    }

    private Task AnswerAsync(HttpContext context, RingPlanReply reply, int status)
    {
        // A plan that is over may be forgotten between what was asked for and the answer.
        if (reply.IsUnknown || reply is { Refusal: null, Plans: not [_] })
            return problems.WriteAsync(context, ProblemKind.PlanNotFound, reply.Refusal ?? "There is no such plan any more.");
        if (reply.Refusal is { } refusal)
            return problems.WriteAsync(context, ProblemKind.PlanRefused, refusal);
        context.Response.StatusCode = status;
        return JsonText.WriteAsync(context, PlanDocument.Of(reply.Plans[0]), ApiJson.Default.PlanDocument);
    }
}

/// <summary>
/// Reads the changes of a plan from JSON, strictly: a misspelt field that were silently ignored would change the ring otherwise than its owner believes. Whether the ring can be changed so,
/// the cluster decides.
/// </summary>
internal static class PlanReader
{
    /// <summary>Changes of a plan.</summary>
    public const int MaxChanges = 100;

    /// <summary>Characters of a node's or zone's name.</summary>
    public const int MaxNameLength = 128;

    public const int MaxWeight = 128;

    public static ImmutableArray<RingChange> Read(ReadOnlyMemory<byte> json)
    {
        var root = JsonInput.ReadObject(json);
        foreach (var field in root.EnumerateObject())
            if (field.Name != "changes") throw new BadInputException($"The field '{field.Name}' is not known; known are: changes.");
        if (!root.TryGetProperty("changes", out var list) || list.ValueKind != JsonValueKind.Array
            || list.GetArrayLength() is 0 or > MaxChanges)
            throw new BadInputException($"changes must be a list of 1 to {MaxChanges} changes.");
        return [.. list.EnumerateArray().Select(ReadChange)];
    }

    private static RingChange ReadChange(JsonElement element, int index)
    {
        if (element.ValueKind != JsonValueKind.Object) throw Bad("it must be a JSON object.");
        if (!element.TryGetProperty("change", out var named) || EnumText.Find<RingChangeKind>(JsonInput.TextOf(named)) is not { } kind)
            throw Bad("change must be \"join\", \"leave\", \"remove\", \"replace\" or \"weight\".");
        var read = element.EnumerateObject().Aggregate(new RingChange(kind, ""), (change, field) => field.Name switch
        {
            var name when !Known(kind).Split(", ").Contains(name) =>
                throw Bad($"The field '{name}' is not known for \"{EnumText.Of(kind)}\"; known are: {Known(kind)}."),
            "node" => change with { Node = NameOf(field) },
            "by" => change with { By = NameOf(field) },
            "zone" => change with { Zone = NameOf(field) },
            "weight" => JsonInput.TryReadWhole(field.Value, out int weight) && weight is >= 1 and <= MaxWeight
                ? change with { Weight = weight }
                : throw Bad($"weight must be a whole number of 1 to {MaxWeight}."),
            _ => change,
        });
        return Missing(read) is { } missing ? throw Bad(missing) : read;

        BadInputException Bad(string problem) => new($"Change {index + 1}: {problem}");

        string NameOf(JsonProperty field) =>
            JsonInput.TextOf(field.Value) is { Length: <= MaxNameLength } name && name.Trim().Length > 0 && !name.Any(char.IsControl)
                ? name
                : throw Bad($"{field.Name} must be a text of 1 to {MaxNameLength} characters, none of them a control character.");
    }

    private static string? Missing(RingChange change) => change switch
    {
        { Node.Length: 0 } => "node is missing.",
        { Kind: RingChangeKind.Replace, By: null } => "by is missing: the node that comes.",
        { Kind: RingChangeKind.Weight, Weight: null } => "weight is missing.",
        _ => null,
    };

    private static string Known(RingChangeKind kind) => kind switch
    {
        RingChangeKind.Join => "change, node, weight, zone",
        RingChangeKind.Replace => "change, node, by, weight, zone",
        RingChangeKind.Weight => "change, node, weight",
        _ => "change, node",
    };
}

/// <summary>The plans as the API shows them.</summary>
/// <param name="RingVersion">The version of the ring.</param>
/// <param name="Plans">Those that are not over, and the last ones that are, the oldest first.</param>
internal sealed record PlansDocument(long RingVersion, ImmutableArray<PlanDocument> Plans)
{
    public static PlansDocument Of(RingPlanReply reply) => new(reply.RingVersion, [.. reply.Plans.Select(PlanDocument.Of)]);
}

/// <summary>A plan as the API shows it; see <see cref="RingPlanView"/>.</summary>
internal sealed record PlanDocument(
    string Id,
    RingPlanStatus Status,
    ImmutableArray<ChangeDocument> Changes,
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
    double LongestSeconds,
    int SettledRanges,
    ImmutableArray<RangeMoveView> Moving)
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<BucketCopies>? FewerCopies { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public PlanRisk? Risk { get; init; }

    public static PlanDocument Of(RingPlanView view) => new(
        view.Plan.Id, view.Plan.Status, [.. view.Plan.Changes.Select(ChangeDocument.Of)], view.Plan.CreatedAt, view.Plan.CommittedAt, view.Plan.EndedAt, view.Nodes,
        view.BalanceBefore, view.BalanceAfter, view.SpreadBefore, view.SpreadAfter, view.MovedReplicas, view.LeastReplicas, view.MovedBytes, view.ExpectedSeconds, view.LongestSeconds,
        view.SettledRanges, view.Moving)
    {
        FewerCopies = view.FewerCopies,
        Risk = view.Risk,
    };
}

/// <summary>A change of the ring as the API shows it: as it may be sent again. What it does not name is left out.</summary>
internal sealed record ChangeDocument(RingChangeKind Change, string Node)
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? By { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? Weight { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Zone { get; init; }

    public static ChangeDocument Of(RingChange change) => new(change.Kind, change.Node) { By = change.By, Weight = change.Weight, Zone = change.Zone };
}
