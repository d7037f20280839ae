using OrleansKv.Node;

namespace OrleansKv.Commands.Backup.Repositories;

/// <summary>
/// Makes sure that an increment builds on streams that can be restored. A command reads them all before its first increment. One that
/// follows reads each new stream, and all of them again as often as a small share of its time allows, or when a verification has failed.
/// </summary>
internal sealed class ChainCheck(Repository repository, ProgressLine progress)
{
    /// <summary>The pause between two readings of all streams, in multiples of the time that the last one took.</summary>
    private const int PausePerReading = 50;

    private readonly HashSet<string> _sound = [];
    private readonly Stopwatch _sinceReading = new();
    private TimeSpan _pause;

    /// <summary>An empty file, by which a verification tells the next backup.</summary>
    private string Flag => Path.Combine(repository.Path, ".kv-damaged");

    public void NoteDamage()
    {
        try
        {
            if (!File.Exists(Flag)) OwnFile.Open(Flag, FileMode.CreateNew).Dispose();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            progress.Say($"kv: If a backup follows this repository, restart it: it could not be told. {exception.Message}");
        }
    }

    /// <summary>Why a point whose files are all there cannot be restored; null if it can. For the holder of the lock.</summary>
    public async Task<string?> FindDamageAsync(StoredPoint last, CancellationToken cancellationToken)
    {
        var isSuspect = File.Exists(Flag);
        var readsAll = isSuspect || _sinceReading.Elapsed >= _pause;
        if (readsAll) _sound.Clear();
        var (watch, chain) = (Stopwatch.StartNew(), repository.ChainOf(last));
        foreach (var point in chain.Where(point => !_sound.Contains(point.Name)))
        {
            progress.Show(() => $"Checking point {point.Number}");
            // The flag stays until there is a sound chain: the full backup may fail.
            if (await repository.FindDamageAsync(point, checksValues: isSuspect, cancellationToken) is { } damage) return damage;
            _sound.Add(point.Name);
        }

        if (isSuspect) File.Delete(Flag);
        if (!readsAll) return null;
        _pause = watch.Elapsed * PausePerReading;
        _sinceReading.Restart();
        return null;
    }
}
