using System.Text.Json.Serialization;

namespace OrleansKv.Ring;

/// <summary>A node's place in the ring: its vnode tokens and the membership they were derived from. Key: the node's name; pinned to it.</summary>
[Alias("kv.IRingGrain")]
internal interface IRingGrain : IGrainWithStringKey
{
    /// <summary>The ring as this node computes it.</summary>
    [Alias("GetRing")]
    ValueTask<RingView> GetRingAsync();

    /// <summary>The node's own vnode tokens, ascending, as 32 hexadecimal digits each.</summary>
    [Alias("GetTokens")]
    ValueTask<TokensView> GetTokensAsync();

    /// <summary>The rings that this node has gone by, the last 32 of them: kept over restarts, as durably as the node's replicas.</summary>
    /// <exception cref="IOException">The node's store cannot be read.</exception>
    [Alias("GetHistory")]
    ValueTask<RingHistoryView> GetHistoryAsync();

    /// <summary>Has this node and another one come to the same ring: whichever is behind learns.</summary>
    [Alias("Follow")]
    ValueTask FollowAsync(string node);

    /// <summary>How much the node holds of each key range.</summary>
    /// <exception cref="IOException">The node's store cannot be read.</exception>
    [Alias("GetSizes"), ResponseTimeout("00:01:00")]
    ValueTask<ImmutableArray<RangeSize>> GetSizesAsync();

    /// <summary>Makes a plan, commits it, cancels it, or shows plans; see <see cref="IPlanGrain"/>.</summary>
    /// <param name="request">What is wanted.</param>
    [Alias("Plan"), ResponseTimeout("00:01:00")]
    ValueTask<RingPlanReply> PlanAsync(RingPlanRequest request);

    /// <summary>What the node says of itself and of the others.</summary>
    [Alias("GetReport")]
    ValueTask<NodeReport> GetReportAsync();
}

/// <summary>A ring, for people and programs outside.</summary>
/// <param name="Version">The ring's version: it rises with every change of membership.</param>
/// <param name="Digest">A hash over the members and parameters: equal digests mean equal rings.</param>
/// <param name="N">The default number of home replicas, by which the members' figures count.</param>
/// <param name="Members">The nodes in the ring with their balance.</param>
/// <param name="Ranges">The preference list of every key range, in the order of the ranges.</param>
[GenerateSerializer, Immutable, Alias("kv.RingView")]
public sealed record RingView(
    [property: Id(0)] long Version,
    [property: Id(1)] string Digest,
    [property: Id(2)] int N,
    [property: Id(3)] ImmutableArray<RingMemberView> Members,
    [property: Id(4)] ImmutableArray<KeyRangeView> Ranges);

/// <summary>A node's share of the ring.</summary>
/// <param name="Node">The node's name.</param>
/// <param name="Zone">Its zone.</param>
/// <param name="Weight">Its weight.</param>
/// <param name="Tokens">How many vnode tokens it has.</param>
/// <param name="HomeReplicas">Key ranges of which it is a home replica, at the default N.</param>
/// <param name="WeightedShare">The key ranges that its weight alone would give it.</param>
/// <param name="FairShare">The key ranges that its weight gives it under the limits of distinct nodes and zones.</param>
[GenerateSerializer, Immutable, Alias("kv.RingMemberView")]
public sealed record RingMemberView(
    [property: Id(0)] string Node,
    [property: Id(1)] string Zone,
    [property: Id(2)] int Weight,
    [property: Id(3)] int Tokens,
    [property: Id(4)] int HomeReplicas,
    [property: Id(5)] double WeightedShare,
    [property: Id(6)] double FairShare)
{
    /// <summary>The base URL of its HTTP API; null if it advertises none.</summary>
    [Id(7), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Url { get; init; }

    /// <summary>What its health check answers with, so that a client can tell whether <see cref="Url"/> leads to it.</summary>
    [Id(8), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? NodeId { get; init; }
}

/// <summary>A key range and who holds it.</summary>
/// <param name="Range">The range's number, from 0.</param>
/// <param name="Start">Its first position on the 128-bit ring, as 32 hexadecimal digits.</param>
/// <param name="PreferenceList">The nodes in preference order: home replicas first, then the nearest fallbacks; at most 7.</param>
[GenerateSerializer, Immutable, Alias("kv.KeyRangeView")]
public sealed record KeyRangeView(
    [property: Id(0)] int Range,
    [property: Id(1)] string Start,
    [property: Id(2)] ImmutableArray<string> PreferenceList);

/// <summary>A node's vnode tokens.</summary>
/// <param name="Node">The node.</param>
/// <param name="Tokens">Positions on the 128-bit ring, ascending, as 32 hexadecimal digits each.</param>
[GenerateSerializer, Immutable, Alias("kv.TokensView")]
internal sealed record TokensView(
    [property: Id(0)] string Node,
    [property: Id(1)] ImmutableArray<string> Tokens);

/// <summary>The rings that a node has gone by.</summary>
/// <param name="Versions">From the oldest that is kept to the present one.</param>
[GenerateSerializer, Immutable, Alias("kv.RingHistoryView")]
internal sealed record RingHistoryView([property: Id(0)] ImmutableArray<RingVersionView> Versions);

/// <summary>A ring that a node has gone by.</summary>
/// <param name="Version">The ring's version.</param>
/// <param name="Since">When the node first went by it, by the node's clock.</param>
/// <param name="Members">The membership that it was derived from, in the ring's order.</param>
[GenerateSerializer, Immutable, Alias("kv.RingVersionView")]
internal sealed record RingVersionView(
    [property: Id(0)] long Version,
    [property: Id(1)] DateTimeOffset Since,
    [property: Id(2)] ImmutableArray<RingVersionMember> Members);

/// <summary>How much a node holds of a key range.</summary>
/// <param name="Range">The range.</param>
/// <param name="Keys">Keys.</param>
/// <param name="Bytes">Bytes of what is stored of them; 0 where the store does not know.</param>
[GenerateSerializer, Immutable, Alias("kv.RangeSize")]
public sealed record RangeSize([property: Id(0)] int Range, [property: Id(1)] long Keys, [property: Id(2)] long Bytes);
