using OrleansKv.Commands.Data;
using OrleansKv.Services.Backup;

namespace OrleansKv.Commands.Backup.Repositories;

/// <summary>A repository's last point up to a time; with null, its last point.</summary>
internal sealed class RepositorySource(Repository repository, DateTimeOffset? at, ClusterTime clock, RestoreSelection selection)
    : LayeredSource(selection)
{
    /// <summary>As much as <see cref="ClusterTime"/> may be off.</summary>
    private static readonly TimeSpan Slack = TimeSpan.FromSeconds(2);

    /// <summary>The full backup. While it is open, pruning removes none of the files.</summary>
    private Stream? _inUse;

    public override IEnumerable<string> Editions => at is null ? base.Editions.Append("last point") : base.Editions;

    public override ValueTask DisposeAsync() => _inUse?.DisposeAsync() ?? default;

    protected override async Task<IReadOnlyList<BackupLayer>?> FindLayersAsync(
        RestoreProgress progress, CancellationToken cancellationToken)
    {
        await repository.LoadAsync(cancellationToken);
        if (at > clock.Now + Slack && repository.Points.TrueForAll(point => point.Time < at))
        {
            throw new CommandException(
                $"--at {Show(at.Value)} is in the future: the cluster's time is {Show(clock.Now)}. Check the date and the zone.",
                ExitCode.WrongCommandLine);
        }

        var point = repository.Points.FindLast(point => !(point.Time > at));
        // A point that cannot be read has no time, so it may be the one that is meant.
        var unreadable = repository.Unreadable;
        var doubt = point is null ? unreadable.Values.FirstOrDefault() : unreadable.GetValueOrDefault(point.Number + 1);
        if (doubt is not null && (point is null || point.Time != at))
            throw new CommandException(point is null ? doubt : $"{doubt} For the point before that, use --at {Show(point.Time)}");
        if (point is null)
            throw new CommandException(
                $"The repository has no point up to {Show(at!.Value)}. Its first is of {Show(repository.Points[0].Time)}.");
        progress.Say($"Point {point.Number} of {Show(point.Time)} is the last one{(at is { } time ? $" up to {Show(time)}" : "")}.");
        var layers = repository.LayersOf(point);
        _inUse = layers[0].Open();
        return layers;

        static string Show(DateTimeOffset time) => PointTime.Show(time);
    }
}
