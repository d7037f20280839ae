using OrleansKv.Commands.Plans;
using OrleansKv.Commands.Up;

namespace OrleansKv.Tool.Drill;

/// <summary>The script of a drill.</summary>
internal static class DrillStory
{
    /// <summary>Makes the steps of the story that was asked for.</summary>
    public static IReadOnlyList<DrillStep> Of(DrillSettings settings) =>
        settings.Tale == DrillTale.Changes ? ChangeStory.Of(settings) : FailuresOf(settings);

    /// <summary>One fault after the other, each on another node as long as there are enough.</summary>
    private static List<DrillStep> FailuresOf(DrillSettings settings)
    {
        var nodes = Enumerable.Range(1, settings.Nodes).Select(static i => string.Create(CultureInfo.InvariantCulture, $"node-{i}")).ToArray();
        new Random(settings.Seed).Shuffle(nodes);
        var steps = new List<DrillStep> { new("load alone", "", [], settings.StepTime) };
        foreach (var (index, fault) in settings.Faults.Index())
            steps.AddRange(Of(fault, nodes[index % nodes.Length], settings));
        return steps;
    }

    private static DrillStep[] Of(DrillFault fault, string node, DrillSettings settings) => fault switch
    {
        DrillFault.Kill =>
        [
            new($"{node} is killed", node, ["kill"], settings.StepTime),
            new($"{node} is back", node, ["restart"], settings.StepTime),
        ],
        DrillFault.Pause =>
        [
            new(string.Create(CultureInfo.InvariantCulture, $"{node} stands still for {settings.PauseTime.TotalSeconds:0.#} s"), node, ["pause"], settings.PauseTime),
            new($"{node} goes on", node, ["resume"], settings.StepTime),
        ],
        DrillFault.Cut =>
        [
            new($"{node} is cut off", node, ["cut"], settings.StepTime),
            new("the network is whole again", node, ["heal"], settings.StepTime),
        ],
        DrillFault.Wipe =>
        [
            new($"{node} loses its disk and is back", node, ["kill", "wipe", "restart"], settings.StepTime),
        ],
        _ => throw new ArgumentOutOfRangeException(nameof(fault), fault, null),
    };
}

/// <summary>The script of a drill in which the ring changes: from three nodes to five, to four, one of which is replaced, and another one gets twice its weight.</summary>
internal static class ChangeStory
{
    /// <summary>How many nodes the cluster begins with.</summary>
    public const int Nodes = 3;

    /// <summary>See <see cref="DrillSettings.RequestsPerKey"/>. New keys come more seldom than in the story of failures: while clients wait, a node is filled with 64 keys a second, and each change would take longer than the one before.</summary>
    public const int RequestsPerKey = 100;

    public static IReadOnlyList<DrillStep> Of(DrillSettings settings)
    {
        string[] nodes = ["node-1", "node-2", "node-3", "node-4", "node-5"];
        new Random(settings.Seed).Shuffle(nodes);
        var (leaving, replaced, heavier) = (nodes[0], nodes[1], nodes[2]);
        return
        [
            new DrillStep("load alone", "", [], settings.StepTime),
            Step("3 -> 5: node-4 and node-5 join", new NodeChange("join", "node-4"), new NodeChange("join", "node-5")),
            Step($"5 -> 4: {leaving} leaves", new NodeChange("leave", leaving)),
            Step($"{replaced} is replaced by node-6", new NodeChange("replace", replaced) { By = "node-6" }),
            Step($"{heavier} gets twice its weight", new NodeChange("weight", heavier) { Weight = 2 }),
        ];

        DrillStep Step(string name, params NodeChange[] changes) => new(name, "", [], settings.StepTime) { Changes = changes };
    }
}

/// <summary>A step of the story: control commands one after the other, changes of the ring until they are done, then time to watch.</summary>
/// <param name="Name">What happens, for people.</param>
/// <param name="Node">The node that it happens to; empty for none.</param>
/// <param name="Actions">The commands, as <c>kv node</c> knows them.</param>
/// <param name="Time">How long the load runs on after the commands and the changes.</param>
internal sealed record DrillStep(string Name, string Node, IReadOnlyList<string> Actions, TimeSpan Time)
{
    /// <summary>Changes of the ring, in one plan; none for no plan.</summary>
    public IReadOnlyList<NodeChange> Changes { get; init; } = [];
}

/// <summary>What <c>kv drill</c> was asked for.</summary>
internal sealed record DrillSettings
{
    /// <summary>What happens to the cluster.</summary>
    public DrillTale Tale { get; init; } = DrillTale.Failures;

    /// <summary>
    /// Whether fallbacks never count, so that a read must show each write that was acknowledged before it began: a node that fails makes requests fail then, a change of the ring must not.
    /// </summary>
    public bool IsStrict => Tale == DrillTale.Changes;

    /// <summary>Nodes of the cluster, 3 to <see cref="UpSettings.MaxNodes"/>.</summary>
    public int Nodes { get; init; } = 5;

    /// <summary>Connections that make the load, 1 to <see cref="MaxConnections"/>; each has keys of its own.</summary>
    public int Connections { get; init; } = 64;

    public const int MaxConnections = 1_024;

    /// <summary>How many keys each connection goes on writing at a time.</summary>
    public int OpenKeys { get; init; } = 20;

    /// <summary>
    /// After so many requests a connection leaves its oldest key for good and takes a new one: what is written while a node is away must be brought to it by the store, and
    /// not by the next write.
    /// </summary>
    public int RequestsPerKey { get; init; } = 10;

    /// <summary>How long each step lasts at least.</summary>
    public TimeSpan StepTime { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long the linearizable story lasts at least.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>How many names its creators race for.</summary>
    public int Names { get; init; } = 1_000;

    /// <summary>The file for its history, if any.</summary>
    public string? History { get; init; }

    /// <summary>How long the paused node stands still.</summary>
    public TimeSpan PauseTime { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a change of the ring may take: data moves at a sixteenth of its pace while the load keeps clients waiting.</summary>
    public TimeSpan ChangeTime { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>How long replicas may take to become equal after the load.</summary>
    public TimeSpan SettleTime { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>Decides which nodes fail or change, and which keys and values are written.</summary>
    public int Seed { get; init; } = 1;

    /// <summary>The faults of the story of failures, in its order.</summary>
    public IReadOnlyList<DrillFault> Faults { get; init; } = Enum.GetValues<DrillFault>();
}

/// <summary>The stories that a drill can tell.</summary>
internal enum DrillTale
{
    /// <summary>Nodes fail one after the other.</summary>
    Failures,

    /// <summary>The ring changes: nodes join, leave, are replaced and weighed anew.</summary>
    Changes,

    /// <summary>Clients of all nodes share the keys of a linearizable bucket, while links and nodes fail.</summary>
    Linearizable,
}

/// <summary>What happens to a node in the story.</summary>
internal enum DrillFault
{
    /// <summary>It is killed, and comes back.</summary>
    Kill,

    /// <summary>It stands still for a while.</summary>
    Pause,

    /// <summary>It is cut off from the others, and the network heals.</summary>
    Cut,

    /// <summary>It is killed, loses its disk, and comes back empty.</summary>
    Wipe,
}
