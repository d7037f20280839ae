using OrleansKv.Backup;
using OrleansKv.Silo.Data;

namespace OrleansKv.Silo.Backup;

/// <summary>A repository's last point up to a time; with null, its last point.</summary>
internal sealed class RepositorySource(Repository repository, DateTimeOffset? at, RestoreSelection selection) : LayeredSource(selection)
{
    public override ValueTask DisposeAsync() => default;

    protected override async Task<IReadOnlyList<BackupLayer>?> FindLayersAsync(
        RestoreProgress progress, CancellationToken cancellationToken)
    {
        await repository.LoadAsync(cancellationToken);
        var point = repository.Points.FindLast(point => !(point.Time > at));
        // Such a point has no time, so it may be the one that is meant.
        if (repository.Unreadable is [var damage, ..] && repository.Points.TrueForAll(other => other.Number != point?.Number + 1))
            throw new CommandException($"{damage} Name an earlier time, or remove the files of that point.");
        if (point is null)
            throw new CommandException(
                $"The repository has no point up to {Show(at!.Value)}. Its first is of {Show(repository.Points[0].Time)}.");
        progress.Say($"Point {point.Number} of {Show(point.Time)} is the last one{(at is { } time ? $" up to {Show(time)}" : "")}.");
        return repository.LayersOf(point);

        static string Show(DateTimeOffset time) => PointTime.Show(time, TimeZoneInfo.Local);
    }
}
