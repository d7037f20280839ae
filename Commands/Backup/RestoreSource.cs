using System.Runtime.CompilerServices;
using OrleansKv.Access;
using OrleansKv.AntiEntropy;
using OrleansKv.Backup;
using OrleansKv.Commands.Data;
using OrleansKv.Coordination;
using OrleansKv.Node;
using OrleansKv.Services.Backup;
using OrleansKv.Services.SetAside;

namespace OrleansKv.Commands.Backup;

/// <summary>Decodes some records of a backup. Safe on any thread.</summary>
internal delegate IEnumerable<KeyVersions> RecordPiece();

/// <summary>What a backup has beside its keys. Directories may lack the cluster's name, identity and defaults.</summary>
internal sealed record BackupContents(
    string? Cluster, string Identity, DateTimeOffset Began, BucketProperties? Defaults, List<BucketRecord> Buckets, List<AccessKey> Keys);

/// <summary>A backup of either form, as a restore reads it.</summary>
internal abstract class RestoreSource : IAsyncDisposable
{
    /// <summary>Why data may be missing, in sentences. Any of them fails the restore. More may be found until all is read.</summary>
    public abstract IEnumerable<string> Gaps { get; }

    public abstract IEnumerable<string> Warnings { get; }

    /// <summary>
    /// Names that tell this backup from others of its cluster, once it is open. A source that has a newer backup each time that the same
    /// command runs has a lasting name too.
    /// </summary>
    public abstract IEnumerable<string> Editions { get; }

    /// <summary>What the operator should agree to, whatever the cluster has; null if nothing.</summary>
    public virtual string? Risk => null;

    /// <summary>How many different keys were read, if a key may come more than once.</summary>
    public virtual long? DistinctKeys => null;

    public abstract Task<BackupContents> OpenAsync(RestoreProgress progress, CancellationToken cancellationToken);

    /// <summary>The pieces of one pass may be stored in any order, but all before those of the next.</summary>
    public abstract IEnumerable<IAsyncEnumerable<RecordPiece>> ReadPasses(DateTimeOffset now);

    public abstract ValueTask DisposeAsync();
}

/// <summary>Backup streams. If they can be read twice, they are verified first.</summary>
internal abstract class LayeredSource(RestoreSelection selection) : RestoreSource
{
    private BackupLayers? _layers;

    public override IEnumerable<string> Gaps =>
        Summary is { Gaps: [_, ..] gaps } && MayLackSelection() ? gaps.Select(static gap => $"The backup is incomplete. {gap}") : [];

    public override IEnumerable<string> Warnings => (Summary?.Warnings ?? []).Select(static warning => $"The backup says: {warning}")
        .Concat(Summary is { Gaps: [_, ..] } && !MayLackSelection() ? [$"The backup has gaps, but none in '{selection.Bucket}'."] : []);

    public override IEnumerable<string> Editions => [$"{Header.Began:O}"];

    protected BackupHeader Header { get; set; } = null!;

    protected BackupSummary? Summary { get; set; }

    public override async Task<BackupContents> OpenAsync(RestoreProgress progress, CancellationToken cancellationToken)
    {
        if (await FindLayersAsync(progress, cancellationToken) is { } layers)
        {
            progress.Begin(static () => "Verifying the backup");
            _layers = await BackupLayers.OpenAsync(layers, new(selection.Bucket), cancellationToken);
            (Header, Summary) = (_layers.Header, _layers.Summary);
        }

        var (catalog, taken) = (Header.ReadCatalog(), Summary?.Moment?.Time ?? Header.Began);
        return new(
            Header.Cluster, catalog.Cluster, taken, Header.ReadDefaults(), [.. BucketRecord.AllOf(catalog)], [.. catalog.Keys.Values]);
    }

    public override IEnumerable<IAsyncEnumerable<RecordPiece>> ReadPasses(DateTimeOffset now) => [_layers!.ReadAsync()];

    /// <summary>Null for a stream that is read once. The header is set then.</summary>
    protected abstract Task<IReadOnlyList<BackupLayer>?> FindLayersAsync(RestoreProgress progress, CancellationToken cancellationToken);

    private bool MayLackSelection() => selection.Bucket is not { } bucket || Summary!.Incomplete is not { } names
        || Array.Exists(names, name => name == BackupPageHead.DefaultBuckets
            ? Header.ReadCatalog().Buckets.GetValueOrDefault(bucket)?.Properties is null
            : name == bucket || StrayWrites.BucketBeside(name) == bucket);
}

/// <summary>One <see cref="BackupFile"/>, which may come through a pipe.</summary>
internal sealed class StreamSource(Stream stream, string name, RestoreSelection selection) : LayeredSource(selection)
{
    private BackupReader? _pipe;
    private FileStream? _copy;

    /// <summary>A pipe may come from <c>kv backup</c> itself.</summary>
    public override IEnumerable<string> Editions => stream.CanSeek ? base.Editions : base.Editions.Append("pipe");

    public override IEnumerable<IAsyncEnumerable<RecordPiece>> ReadPasses(DateTimeOffset now) =>
        _pipe is null ? base.ReadPasses(now) : [ReadOnceAsync()];

    public override async ValueTask DisposeAsync()
    {
        await stream.DisposeAsync();
        if (_copy is not null) await _copy.DisposeAsync();
    }

    protected override async Task<IReadOnlyList<BackupLayer>?> FindLayersAsync(
        RestoreProgress progress, CancellationToken cancellationToken)
    {
        if (stream.CanSeek) return [LayerOf(stream, stream.Position)];
        progress.Begin(static () => "Waiting for the backup to begin");
        var reader = await BackupReader.OpenAsync(stream, name, cancellationToken);
        if (reader.Header.Point is null)
        {
            (_pipe, Header) = (reader, reader.Header);
            return null;
        }

        // Its last frames replace earlier records, so none can be sent before the end.
        progress.Begin(static () => "Waiting for more of the backup");
        try
        {
            var writer = new BackupWriter(_copy = OwnFile.CreateTemporary(bufferSize: 0));
            await writer.BeginAsync(reader.Header, cancellationToken);
            await foreach (var piece in reader.ReadAsync(cancellationToken)) await writer.WriteAsync(piece, cancellationToken);
            await writer.EndAsync(reader.Summary, cancellationToken);
            return [LayerOf(_copy, start: 0)];
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CommandException(
                $"The backup could not be copied to {Path.GetTempPath()}: {exception.Message} Set TMPDIR to a directory with room for it.");
        }
    }

    private BackupLayer LayerOf(Stream seekable, long start) => new(
        name,
        () =>
        {
            seekable.Position = start;
            return seekable;
        },
        LeavesOpen: true);

    private async IAsyncEnumerable<RecordPiece> ReadOnceAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (var piece in _pipe!.ReadAsync(cancellationToken)) yield return () => piece.Records();
        Summary = _pipe.Summary;
    }
}
