using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Ring;
using OrleansKv.Storage.Files;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Node.Stores;

/// <summary>The nodes whose data a directory has, in a file of its own beside theirs: which of them the cluster began with, a ring that nobody can read any more depends on.</summary>
/// <param name="Founding">How many nodes the cluster began with.</param>
/// <param name="Later">Those that were started later, and what they were configured with.</param>
internal sealed record NodeList(int Founding, ImmutableArray<RingMember> Later)
{
    /// <summary>Those that were removed from the cluster, and are not started any more.</summary>
    public ImmutableArray<RemovedNode> Removed { get; init; } = [];

    private const string FileName = "nodes.json";

    /// <summary>Reads the list of a directory; null when it has none.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    public static NodeList? Read(DirectoryInfo directory)
    {
        var file = Path.Combine(directory.FullName, FileName);
        if (!File.Exists(file)) return null;
        try
        {
            return JsonSerializer.Deserialize(LimitedInput.ReadFile(file), NodeListJson.Default.NodeList)
                is { Founding: > 0, Later.IsDefault: false } list
                ? list with { Removed = list.Removed.IsDefault ? [] : list.Removed }
                : throw new IOException($"{file} is not the list of nodes that it should be.");
        }
        catch (Exception exception) when (exception is JsonException or ArgumentException)
        {
            throw new IOException($"{file} is not the list of nodes that it should be: {exception.Message}", exception);
        }
        catch (UnauthorizedAccessException exception)
        {
            throw Unusable(directory, exception);
        }
    }

    /// <summary>Writes the list: a crash leaves the one before, or this.</summary>
    /// <exception cref="IOException">It cannot be written.</exception>
    public void Write(DirectoryInfo directory)
    {
        try
        {
            DurableFiles.CreateDirectory(directory.FullName, isPrivate: true);
            var file = Path.Combine(directory.FullName, FileName);
            using (var written = OwnFile.Open(file + ".new", FileMode.Create))
                JsonSerializer.Serialize(written, this, NodeListJson.Default.NodeList);
            DurableFiles.Rename(file + ".new", file, overwrite: true);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw Unusable(directory, exception);
        }
    }

    private static IOException Unusable(DirectoryInfo directory, Exception exception) =>
        new($"The data directory {directory.FullName} cannot be used: {exception.Message} Check that this user can read and write it.", exception);
}

/// <summary>A node that was removed from the cluster.</summary>
/// <param name="Node">Its name.</param>
/// <param name="Version">The version of the ring that says so.</param>
internal sealed record RemovedNode(string Node, long Version)
{
    /// <summary>What people are told of it.</summary>
    [JsonIgnore]
    public string Text =>
        $"Node '{Node}' was removed from the cluster in version {Version} of the ring and is not started. Its data is left as it is. Another node, of another name, can come in its place.";

    /// <summary>All that a ring has removed.</summary>
    public static ImmutableArray<RemovedNode> AllOf(RingSnapshot ring) =>
        [.. ring.State.Former.Where(static former => former.WasRemoved).Select(static former => new RemovedNode(former.Node, former.Version))];

    /// <summary>A node, if a ring has removed it.</summary>
    public static RemovedNode? Find(RingSnapshot ring, string node) => AllOf(ring).FirstOrDefault(removed => removed.Node == node);
}

/// <summary>A node does not start because it was removed from the cluster.</summary>
internal sealed class NodeRemovedException(RemovedNode removed) : Exception(removed.Text)
{
    public RemovedNode Removed => removed;
}

/// <summary>Made at build time.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true)]
[JsonSerializable(typeof(NodeList))]
internal sealed partial class NodeListJson : JsonSerializerContext;
