using System.Text.Json.Nodes;
using OrleansKv.Access;
using OrleansKv.AntiEntropy;
using OrleansKv.Client.Api.Buckets;
using OrleansKv.Commands.Data;
using OrleansKv.Coordination;
using OrleansKv.Ring;
using OrleansKv.Services.Access;
using OrleansKv.Services.Backup;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Log;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Commands.Backup;

/// <summary>Backups of nodes' directories. A key comes once for each state that the copies have of it.</summary>
internal sealed class DirectorySource(DirectoryInfo[] backups, RestoreSelection selection) : RestoreSource
{
    private const string Elsewhere = "Copies of other nodes may have the same keys.";
    private const int MostNames = 10;

    private static readonly BucketProperties UsualDefaults = new CoordinationOptions().DefaultBucket;

    /// <summary>As long as a cluster keeps a tombstone by default.</summary>
    private static readonly TimeSpan MostApart = TimeSpan.FromDays(1);

    private readonly BackupManifest[] _manifests = Array.ConvertAll(backups, BackupManifest.Read);
    private readonly List<(string Node, string Path, StoreCopyReader Reader)> _copies = [];
    private readonly BackupMetadata _metadata = new() { Selection = selection };
    private readonly RestoredKeys _known = new();
    private readonly List<string> _gaps = [], _warnings = [];
    private long _buckets;

    public override IEnumerable<string> Gaps => _gaps.Concat(
        from copy in _copies
        where copy.Reader.Damaged > 0
        select $"{copy.Reader.Damaged} damaged records were left out of what {copy.Node} had: 'kv store check {copy.Path}' names them. "
            + Elsewhere);

    public override IEnumerable<string> Warnings => _warnings;

    public override IEnumerable<string> Editions => _manifests.Select(static each => $"{each.Began:O}");

    public override string? Risk => _manifests.Max(static each => each.Began) - _manifests.Min(static each => each.Began) < MostApart ? null
        : "The directories were backed up more than a day apart. The older ones may bring back values that were deleted in between.";

    public override long? DistinctKeys => _known.Count - _buckets;

    public override async Task<BackupContents> OpenAsync(RestoreProgress progress, CancellationToken cancellationToken)
    {
        foreach (var (backup, manifest) in backups.Zip(_manifests))
        {
            foreach (var node in manifest.Nodes)
            {
                progress.Begin(() => $"Reading the copy of {node.Node}");
                await OpenAsync(node, node.PathIn(backup));
            }
        }

        if (_metadata.Clusters.Count > 1)
            throw new CommandException("The directories come from different clusters. Restore those of one cluster at a time.");
        await LeaveOutFormerAsync();
        var (began, buckets) = (_manifests.Min(static each => each.Began), new List<BucketRecord>());
        await foreach (var piece in ReadAsync(BackupPart.Buckets, began).WithCancellation(cancellationToken))
            buckets.AddRange(piece().Select(static each => BucketRecord.Read(each) ?? throw Unreadable()));
        _buckets = _known.Count;
        buckets = [.. buckets.OrderByDescending(static each => each.Written).DistinctBy(static each => each.Name)];
        var cluster = _manifests.Select(ClusterOf).MaxBy(static each => (long?)each?["ringVersion"]);
        CheckNodes(cluster, buckets);
        return new((string?)cluster?["name"], _metadata.Catalog.Cluster, began, null, buckets, [.. ReadAccessKeys()]);
    }

    public override IEnumerable<IAsyncEnumerable<RecordPiece>> ReadPasses(DateTimeOffset now) =>
        [ReadAsync(BackupPart.Values, now), ReadAsync(BackupPart.Ended, now)];

    public override async ValueTask DisposeAsync()
    {
        _known.Dispose();
        foreach (var copy in _copies) await copy.Reader.DisposeAsync();
    }

    private static CommandException Unreadable() => new("The backup has a record that this program cannot read.");

    private static List<KeyVersions> Decode(byte[] records) => LooseRecords.TryRead(records, out var sets) ? sets : throw Unreadable();

    private static JsonObject? ClusterOf(BackupManifest manifest) =>
        manifest.Cluster is { ValueKind: JsonValueKind.Object } json ? JsonObject.Create(json) : null;

    private static BucketProperties DefaultsOf(JsonObject? cluster) =>
        cluster?["defaults"] is JsonObject json && BucketReader.TryRead(Encoding.UTF8.GetBytes(json.ToJsonString()), out var change, out _)
            ? change.ApplyTo(UsualDefaults, UsualDefaults)
            : UsualDefaults;

    private static RingState? RingOf(JsonObject? cluster, int keyRanges) => cluster?["nodes"] is not JsonArray { Count: > 0 } nodes ? null
        : RingStates.Founding(
            from node in nodes
            where (string?)node["role"] != "spare"
            select new RingMember((string)node["node"]!, (int)node["weight"]!, (string)node["zone"]!),
            keyRanges);

    private async Task OpenAsync(BackupNode node, string path)
    {
        _copies.Add((node.Node, path, await StoreCopyReader.OpenAsync(new SystemStoreDirectory(path, isReadOnly: true), _metadata)));
        if (node.Tail is null || node.Tail == StoreCopy.TailOf(path)) return;
        _gaps.Add(
            $"The log in {path} was cut off or changed after the backup, so the last writes of {node.Node} may be missing. {Elsewhere}");
    }

    /// <summary>The cluster has reaped tombstones without them, so their copies may have values that were deleted since.</summary>
    private async Task LeaveOutFormerAsync()
    {
        foreach (var copy in _copies.FindAll(copy => _metadata.IsFormer(copy.Node)))
        {
            _warnings.Add($"The copy of {copy.Node} is left out: that node was no member any more.");
            _copies.Remove(copy);
            await copy.Reader.DisposeAsync();
        }
    }

    private async IAsyncEnumerable<RecordPiece> ReadAsync(BackupPart part, DateTimeOffset now)
    {
        foreach (var copy in _copies)
            await foreach (var records in copy.Reader.ReadNewAsync(part, _known, now)) yield return () => Decode(records);
    }

    /// <summary>A key that any copy knows as revoked is revoked.</summary>
    private IEnumerable<AccessKey> ReadAccessKeys() => _metadata.HasCatalog ? _metadata.Catalog.Keys.Values
        : _metadata.AccessObjects.SelectMany(static json => AccessDocument.Read(json.AsSpan()))
            .OrderBy(static key => key.WithdrawnAt is null).DistinctBy(static key => key.Id);

    /// <summary>
    /// Finds the members without a copy, and the buckets that had a write quorum of some range on them. The ring's token settings are
    /// not stored. Other ones would give other ranges, but about as many.
    /// </summary>
    private void CheckNodes(JsonObject? cluster, List<BucketRecord> buckets)
    {
        var keyRanges = (int?)cluster?["keyRanges"] ?? new RingParameters().KeyRanges;
        if ((_metadata.FindRing(keyRanges) ?? RingOf(cluster, keyRanges)) is not { } state)
        {
            _warnings.Add("The backup does not say which nodes its cluster had. Check that it has the directories of all of them.");
            return;
        }

        var ring = new RingSnapshot(state, new RingParameters { KeyRanges = state.Ranges.Sum(static run => run.Count) });
        var present = _copies.Select(static copy => copy.Node).ToHashSet();
        var missing = string.Join(", ", ring.Nodes.Except(present));
        if (missing is "") return;
        _warnings.Add($"The backup has no copy of these nodes: {missing}. Writes that no other node had, as with w=1, are missing.");
        var wanted = buckets.Where(each => (selection.Bucket ?? each.Name) == each.Name)
            .Select(static each => (Name: $"'{each.Name}'", each.Properties)).ToList();
        if (selection.Bucket is null || wanted.Count == 0)
            wanted.Add(("any bucket with the default properties", DefaultsOf(cluster)));
        var zones = state.Memberships.SelectMany(static each => each.Members).ToLookup(static each => each.Node, static each => each.Zone);
        foreach (var group in wanted.GroupBy(static each => Redundancy.Of(each.Properties), static each => each.Name))
        {
            var lost = Enumerable.Range(0, ring.KeyRanges).Count(range =>
                group.Key.IsLostWith(ring.LayoutOf(range).ReadList, node => !present.Contains(node), node => zones[node].LastOrDefault()));
            if (lost == 0) continue;
            var names = string.Join(", ", group.Take(MostNames)) + (group.Skip(MostNames).Any() ? " and others" : "");
            _gaps.Add(
                $"About {Math.Max(1, 100 * lost / ring.KeyRanges)}% of the key ranges may lack acknowledged writes "
                + $"of {names} ({group.Key}). Name the backups of {missing} in the same command.");
        }
    }
}
