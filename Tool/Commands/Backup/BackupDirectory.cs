using OrleansKv.Silo.Data;
using OrleansKv.Storage.Files;

namespace OrleansKv.Silo.Backup;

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

    /// <inheritdoc/>
    public void Dispose()
    {
        File.Delete(_claim);
        if (File.Exists(Path.Combine(_path, BackupManifest.FileName))) return;
        foreach (var copy in _copies.Where(Directory.Exists)) Directory.Delete(copy, recursive: true);
        if (_isNew) Directory.Delete(_path);
    }
}
