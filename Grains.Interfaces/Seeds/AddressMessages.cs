using System.Net;
using System.Text.Json.Serialization;

namespace OrleansKv.Seeds;

/// <summary>Where one process of a node listens. Only that process changes it.</summary>
/// <param name="Node">The node's name.</param>
/// <param name="Endpoint">The IP address and the silo port.</param>
/// <param name="Generation">Orleans' number for the process: the second in which it started.</param>
/// <param name="GatewayPort">The port for Orleans clients.</param>
/// <param name="Version">The highest one of a name counts. It is Unix time in milliseconds, or more if that was used already.</param>
/// <param name="State">What the process last said of itself. A killed process stays <see cref="ProcessState.Running"/>.</param>
/// <param name="Rival">The <see cref="Process"/> with the same name whose version this one last had to exceed.</param>
internal sealed record NodeAddress(
    string Node, string Endpoint, int Generation, int GatewayPort, long Version, ProcessState State, string? Rival = null)
{
    /// <summary>Tells the processes of a node apart.</summary>
    internal string Process => $"{Endpoint}@{Generation}";

    internal IPEndPoint Silo => IPEndPoint.Parse(Endpoint);

    internal IPEndPoint Gateway => new(Silo.Address, GatewayPort);

    internal bool IsValid =>
        Node.Length > 0 && AddressMessage.IsShortText(Node) && AddressMessage.IsShortText(Rival)
        && IPEndPoint.TryParse(Endpoint, out var silo) && silo.Port > 0 && silo.ToString() == Endpoint
        && Generation > 0 && GatewayPort is > 0 and <= IPEndPoint.MaxPort && Version is > 0 and < long.MaxValue / 2
        && Enum.IsDefined(State);
}

/// <summary>The steps in the life of a node's process. The numbers are sent and stored.</summary>
internal enum ProcessState
{
    Starting = 0,
    Running = 1,
    Stopping = 2,
    Stopped = 3,
}

/// <summary>What the processes of one cluster have in common. A client knows only the id.</summary>
/// <param name="Id">Orleans' cluster id.</param>
/// <param name="Founders">A hash of the names that the cluster began with. It tells clusters apart that have the default id.</param>
/// <param name="Format">The version of what nodes store and send.</param>
internal sealed record ClusterIdentity(string Id, string Founders = "", int Format = 0);

/// <summary>The request or the reply of an address exchange.</summary>
/// <param name="Cluster">The sender's cluster.</param>
/// <param name="Sender">The sender; null for a client, and in a refusal.</param>
/// <param name="Digest">In a request: a hash of all addresses that the sender knows.</param>
/// <param name="Known">In a reply: other nodes; null if the digest shows that the caller knows them.</param>
/// <param name="IsAlone">In a reply to a client: the sender's gossip hears from no other member.</param>
/// <param name="Refusal">In a reply: why the caller is refused, as a sentence.</param>
internal sealed record AddressMessage(
    ClusterIdentity Cluster, NodeAddress? Sender = null, string? Digest = null, NodeAddress[]? Known = null, bool IsAlone = false,
    string? Refusal = null)
{
    /// <summary>The sender's address and those that it passes on.</summary>
    internal IEnumerable<NodeAddress> Addresses => Sender is null ? Known ?? [] : [Sender, .. Known ?? []];

    internal bool IsValid => IsShortText(Cluster.Id) && IsShortText(Refusal) && Addresses.All(static each => each is { IsValid: true });

    /// <summary>Texts of a message may go into the log.</summary>
    internal static bool IsShortText(string? text) => text is null || (text.Length <= 512 && !text.Any(char.IsControl));
}

[JsonSourceGenerationOptions(
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(AddressMessage))]
internal sealed partial class AddressJson : JsonSerializerContext;
