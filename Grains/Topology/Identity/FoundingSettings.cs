using OrleansKv.Identity;
using OrleansKv.Storage.States;
using OrleansKv.Topology.Ring;
using static System.FormattableString;

namespace OrleansKv.Topology.Identity;

/// <summary>
/// The settings that the node's store records. A start with another value of a fixed one is refused. A store records them only when another
/// node has the same, so that a slip at its first start can be corrected.
/// </summary>
internal sealed class FoundingSettings(
    IEnumerable<NodeSetting> configured, NodeStates states, CurrentRing ring, CoordinationOptions options, ILocalSiloDetails silo,
    ILogger<FoundingSettings> logger)
{
    public const string Members = "Kv:Members", KeyRanges = "Kv:Ring:KeyRanges";
    public const string TokensPerWeight = "Kv:Ring:TokensPerWeight", LoadBound = "Kv:Ring:LoadBound";

    /// <summary>The section of the settings that differ from node to node.</summary>
    public const string OfNode = "Kv:Node:";

    private readonly StateKeeper<Kept> _keeper = states.KeeperOf<Kept>("settings", GrainId.Create("ring", silo.Name));

    /// <summary>False for a new store, and for one from before 0.3.0.</summary>
    public bool AreRecorded => _keeper.Stored?.Values.IsEmpty == false;

    /// <summary>True while a fixed setting has a value that the store has not recorded.</summary>
    public bool HaveNewValue => All.Any(each => each.IsFixed && _keeper.Stored?.Values.GetValueOrDefault(each.Name) != each.Value);

    /// <summary>Whether another node has shown the same fixed settings.</summary>
    public bool AreAgreed { get; set; }

    /// <summary>Those that nodes compare.</summary>
    public ImmutableArray<NodeSetting> Shared =>
        [.. All.Where(static each => !each.Name.StartsWith(OfNode, StringComparison.Ordinal)).Select(NodeCards.Shorten)];

    private IEnumerable<NodeSetting> All =>
        configured.Select(each => each.Name == Members && HasOutgrownFounders ? each with { IsFixed = false } : each);

    /// <summary>The founders decide nothing once all key ranges have moved on to a later membership.</summary>
    private bool HasOutgrownFounders => ring.Snapshot.State.Memberships.All(static each => each.Id > 1);

    /// <summary>The settings that a ring was made with, as far as it tells.</summary>
    public static IEnumerable<NodeSetting> Of(RingState state)
    {
        yield return new(KeyRanges, Invariant($"{state.KeyRanges()}"), IsFixed: true);
        if (state.Memberships.FirstOrDefault(static each => each.Id == 1) is { } founders) yield return Of(founders.Members);
    }

    public static NodeSetting Of(IEnumerable<RingVersionMember> founders) => new(
        Members,
        string.Join(',', founders.Select(static each => Invariant($"{each.Node}/{each.Zone}/{each.Weight}")).Order(StringComparer.Ordinal)),
        IsFixed: true);

    /// <summary>A store without keys, ring and catalog has nothing to lose, and may begin again with other settings.</summary>
    /// <exception cref="OrleansConfigurationException">A fixed setting has changed.</exception>
    /// <exception cref="IOException">The store cannot be read or written.</exception>
    public async Task LoadAsync(bool isEmpty)
    {
        var stored = (await _keeper.ReadAsync()).Values;
        if (!isEmpty) Compare(stored);
        else if (ChangedSince(stored).Count > 0 && !await _keeper.SaveAsync(static _ => new Kept()))
            throw new IOException("The store did not take the node's settings.");
    }

    /// <summary>Compares the node's settings with those that its data was written with.</summary>
    /// <exception cref="OrleansConfigurationException">A fixed setting has changed.</exception>
    public void Compare(IReadOnlyDictionary<string, string> stored)
    {
        var changed = ChangedSince(stored);
        if (changed.Find(each => each.IsFixed && !IsConfirmed(each)) is { } refused)
            throw ChangedSetting.Refusal(silo.Name, refused.Name, stored[refused.Name], refused.Value);
        foreach (var each in changed) logger.SettingChanged(each.Name, stored[each.Name], each.Value);
    }

    /// <summary>False if it is too early, or the store did not take them. For the turns of the ring grain.</summary>
    public async Task<bool> RecordAsync()
    {
        if (!AreAgreed && HaveNewValue && ring.Snapshot.Nodes.Any(node => node != silo.Name)) return false;
        var values = configured.Select(static each => KeyValuePair.Create(each.Name, each.Value));
        return await _keeper.SaveAsync(stored => new Kept { Values = stored.Values.SetItems(values) });
    }

    private List<NodeSetting> ChangedSince(IReadOnlyDictionary<string, string> stored) =>
        [.. All.Where(each => stored.GetValueOrDefault(each.Name, each.Value) != each.Value)];

    /// <summary>A confirmation names the new value, so one that stays in the configuration excuses no later slip.</summary>
    private bool IsConfirmed(NodeSetting setting) => setting.Name is not (Members or KeyRanges) && options.ConfirmedChanges
        .Split(',', StringSplitOptions.TrimEntries).Contains($"{setting.Name}={setting.Value}", StringComparer.OrdinalIgnoreCase);

    private sealed record Kept
    {
        public ImmutableSortedDictionary<string, string> Values { get; init; } = ImmutableSortedDictionary<string, string>.Empty;
    }
}
