using OrleansKv.Commands.Data;
using OrleansKv.Node;
using OrleansKv.Services.Backup;
using OrleansKv.Storage.Files;

namespace OrleansKv.Commands.Backup;

/// <summary>What a backup says of itself, in a file that is written last: without it, a backup is not whole.</summary>
/// <param name="Format">The form of the backup.</param>
/// <param name="Program">The version of the program that made it.</param>
/// <param name="Began">When it began: it has all that was acknowledged before.</param>
/// <param name="Ended">When it was whole.</param>
/// <param name="Nodes">The copies that it has.</param>
/// <param name="Cluster">What the cluster said of itself: its name, members, key ranges. Null when it did not run or answer.</param>
internal sealed record BackupManifest(
    int Format, string Program, DateTimeOffset Began, DateTimeOffset Ended, ImmutableArray<BackupNode> Nodes, JsonElement? Cluster)
{
    public const string FileName = "backup.json";

    /// <summary>The form that this program writes, and the only one that it reads.</summary>
    public const int CurrentFormat = 1;

    private const int LimitMiB = 16;

    /// <summary>Reads the manifest of a backup.</summary>
    /// <exception cref="CommandException">There is none, it is of another format, or files are missing; the message says which.</exception>
    public static BackupManifest Read(DirectoryInfo directory)
    {
        var file = Path.Combine(directory.FullName, FileName);
        if (!File.Exists(file))
            throw new CommandException($"{directory.FullName} is no whole backup: it has no {FileName}, which 'kv backup' writes last.");
        var manifest = Parse(file);
        if (manifest.Format != CurrentFormat)
        {
            throw new CommandException(
                $"{file} has format {manifest.Format}; this program reads {CurrentFormat}. Use the version that made it, or a later one.");
        }

        foreach (var node in manifest.Nodes)
        {
            var files = StoreCopy.FilesIn(node.PathIn(directory));
            if (files == node.Files) continue;
            throw new CommandException(
                $"{directory.FullName} is no whole backup: of node {node.Node} it has {files} files, and should have {node.Files}.");
        }

        return manifest;
    }

    /// <summary>Writes it, once all else is durable.</summary>
    public void Write(DirectoryInfo directory)
    {
        using var file = new OutputFile(Path.Combine(directory.FullName, FileName), isPrivate: true);
        JsonSerializer.Serialize(file.Stream, this, BackupJson.Default.BackupManifest);
        file.Commit();
    }

    private static BackupManifest Parse(string file)
    {
        try
        {
            var manifest = JsonSerializer.Deserialize(LimitedInput.ReadFile(file, LimitMiB), BackupJson.Default.BackupManifest);
            return manifest is { Nodes.IsDefault: false } && manifest.Nodes.All(static node => node is { Directory: not null })
                ? manifest : throw new JsonException("it names no nodes, or one without a directory.");
        }
        catch (JsonException exception)
        {
            throw new CommandException($"{file} is not readable: {exception.Message}");
        }
    }
}

/// <summary>A node's part of a backup.</summary>
/// <remarks><paramref name="Tail"/>: see <see cref="StoreCopy.TailOf"/>. Older backups have none.</remarks>
internal sealed record BackupNode(string Node, string Directory, int Files, long Bytes, string? Tail = null)
{
    /// <summary>Where it is in a backup.</summary>
    public string PathIn(DirectoryInfo backup) => Path.Combine(backup.FullName, Directory);
}

/// <summary>The serializer of manifests, made at build time.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true)]
[JsonSerializable(typeof(BackupManifest))]
internal sealed partial class BackupJson : JsonSerializerContext;

/// <summary>The directory of a backup that is being made. Without a manifest in the end, all that the backup made is removed.</summary>
internal sealed class BackupDirectory : IDisposable
{
    private readonly string _path;
    private readonly string _claim;
    private readonly bool _isNew;
    private readonly List<string> _copies = [];

    /// <exception cref="CommandException">Something else is there.</exception>
    public BackupDirectory(DirectoryInfo target)
    {
        (_path, _claim, _isNew) = (target.FullName, Path.Combine(target.FullName, "backup.unfinished"), !target.Exists);
        if (File.Exists(_path)) throw new CommandException($"{_path} is not a directory: a backup needs a directory of its own.");
        if (!_isNew && target.EnumerateFileSystemInfos().Any())
            throw new CommandException($"{_path} is not empty: a backup needs a directory of its own.");
        DurableFiles.CreateDirectory(_path, isPrivate: true);
        // Of two backups that start together, one fails here, and does not remove the other's files.
        OwnFile.Open(_claim, FileMode.CreateNew).Dispose();
    }

    /// <summary>The place for a node's copy.</summary>
    public string PathFor(string name)
    {
        _copies.Add(Path.Combine(_path, name));
        return _copies[^1];
    }

    public void Dispose()
    {
        File.Delete(_claim);
        if (File.Exists(Path.Combine(_path, BackupManifest.FileName))) return;
        foreach (var copy in _copies.Where(Directory.Exists)) Directory.Delete(copy, recursive: true);
        if (_isNew) Directory.Delete(_path);
    }
}
