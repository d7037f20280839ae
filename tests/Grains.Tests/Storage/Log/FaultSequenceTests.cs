using System.Globalization;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Index.Engines;
using OrleansKv.Versioning;

namespace OrleansKv.Storage.Log;

/// <summary>
/// Random sequences of writes, removals, maintenance, failed syncs, full disks, old and damaged indexes, kills and losses of power.
/// The process can die between any two calls that change the disk.
/// </summary>
public sealed class FaultSequenceTests
{
    private const int Steps = 160;
    private const int Keys = 8;

    private enum Space { Enough, NoNewFiles, NoWrites, NoWritesToOldFiles }

    [Theory]
    [Trait("Part", "slow")]
    [InlineData(false)]
    [InlineData(true)]
    public Task None_of_500_sequences_damages_the_log_or_loses_a_durable_value(bool isRelaxed) =>
        No_sequence_of_faults_damages_the_log_or_loses_a_durable_value(isRelaxed, 500);

    [Theory]
    [InlineData(false, 100)]
    [InlineData(true, 100)]
    public async Task No_sequence_of_faults_damages_the_log_or_loses_a_durable_value(bool isRelaxed, int seeds)
    {
        var starts = new List<(LogStoreRecovery Found, Space Space)>();
        for (var seed = 0; seed < seeds; seed++)
        {
            var sequence = new Sequence(seed, isRelaxed, starts);
            for (var step = 1; step <= Steps; step++) await sequence.StepAsync(step);
        }

        Assert.Contains(starts, static start => start.Found.CoveredSegments > 0);
        Assert.Contains(starts, static start => start is { Space: Space.NoWrites, Found.Keys: > 0 });
    }

    private sealed class Sequence(int seed, bool isRelaxed, List<(LogStoreRecovery Found, Space Space)> starts)
    {
        private readonly Random _random = new(seed);
        private readonly FakeDirectory _directory = new();

        /// <summary>By key, the step of the last value that the store has acknowledged or served. A kill must not take it.</summary>
        private readonly int[] _seen = new int[Keys];

        /// <summary>By key, the step of the last value that is known to be durable. A loss of power must not take it.</summary>
        private readonly int[] _durable = new int[Keys];

        /// <summary>All removals that were tried. An absent key has the step of the first one that can explain it.</summary>
        private readonly List<(int Key, int Step)> _removals = [];

        private readonly List<MemoryIndex> _oldIndexes = [];

        private LogNodeStore? _store;
        private Space _space;
        private int _syncsUntilFailure;
        private bool _hasSyncFailed;
        private int _changesUntilDeath;
        private bool _isDead;

        public async Task StepAsync(int step)
        {
            (_directory.Before, _hasSyncFailed, _isDead) = (InjectFaults, false, false);
            if (_changesUntilDeath == 0 && _random.Next(4) == 0) _changesUntilDeath = _random.Next(1, 14);
            try
            {
                await ActAsync(step, _random.Next(100));
            }
            catch (IOException exception)
            {
                var isRefusal = exception is StoreFullException && _space != Space.Enough;
                isRefusal |= exception is StoreUnavailableException && _directory.Index.IsDamaged;
                // Assert.True would format the stack trace of every expected exception.
                if (!isRefusal && !_hasSyncFailed && !_isDead) Assert.Fail($"Seed {seed}, step {step}: {exception}");
            }

            if (!_isDead) return;
            if (_random.Next(3) == 0) LosePower();
            else Kill();
            if (_random.Next(2) == 0) _space = (Space)_random.Next(4);
        }

        private async Task ActAsync(int step, int choice)
        {
            if (choice < 8) _space = _random.Next(2) == 0 ? Space.Enough : (Space)_random.Next(1, 4);
            else if (choice < 18) _syncsUntilFailure = _random.Next(1, 4);
            else if (choice < 24) LosePower();
            else if (_store is null) await OpenAsync(step);
            else if (choice < 30 || (_store.Failure is not null && choice < 70)) Kill();
            else if (choice < 36 || _store.Failure is not null) await CloseAsync(_store);
            else if (choice < 50) await _store.MaintainAsync();
            // On a full disk, the log may still end with a torn write. Only a start can account for that.
            else if (choice < 53) _directory.Index.IsDamaged |= _store.Recovery.TornBytes == 0;
            else await PutAsync(_store, step);
        }

        private void InjectFaults(string operation, string name)
        {
            // Only the call in which the process dies may write a part of its bytes.
            if (_isDead) _directory.BytesOfFailingWrites = 0;
            _isDead |= operation is not ("read" or "open" or "list") && _changesUntilDeath > 0 && --_changesUntilDeath == 0;
            if (_isDead) throw new IOException("the process is dead");

            if (operation == "sync" && _syncsUntilFailure > 0 && --_syncsUntilFailure == 0)
            {
                _hasSyncFailed = true;
                throw new IOException("the disk did not take it");
            }

            var isRefused = _space switch
            {
                Space.NoNewFiles => operation is "create" or "flush index",
                Space.NoWrites => operation is "create" or "write" or "write index" or "flush index",
                Space.NoWritesToOldFiles => operation == "write" && name.EndsWith(Segment.Suffix, StringComparison.Ordinal),
                _ => false,
            };
            if (isRefused) throw new StoreFullException("full");
        }

        private void LosePower()
        {
            _directory.Crash(_random.Next(2) == 0 ? null : () => _random.Next(2) == 0);
            _store = null;
            _durable.CopyTo(_seen, 0);
        }

        private void Kill()
        {
            _directory.Kill(() => _random.Next(3) == 0);
            _store = null;
        }

        private async Task CloseAsync(LogNodeStore store)
        {
            _store = null;
            await store.DisposeAsync();
        }

        private async Task OpenAsync(int step)
        {
            var options = LogStores.Eager with { SnapshotAfterBytes = 4096, Fsync = isRelaxed ? FsyncPolicy.Never : FsyncPolicy.Always };
            _oldIndexes.Add(_directory.Index.Flushed);
            if (_random.Next(5) == 0) _directory.Index.Flushed = _oldIndexes[_random.Next(_oldIndexes.Count)];
            _store = await LogStores.OpenAsync(_directory, options with { IndexBufferBytes = 1 << _random.Next(7, 13) });
            var found = _store.Recovery;
            starts.Add((found, _space));
            var isWhole = found is { DamagedExtents: 0, DamagedKeys: 0, MissingSegments: 0, IsCutShort: false };
            Assert.True(isWhole && (isRelaxed || !found.HasLost), $"Seed {seed}, step {step}: {found}");
            for (var key = 0; key < Keys; key++)
            {
                var value = await (await _store.RangeAsync()).ValueAsync(LogStores.Key(key));
                var written = value is not null ? int.Parse(value.TrimEnd('x'), CultureInfo.InvariantCulture)
                    : _seen[key] == 0 ? 0 : _removals.Find(removal => removal.Key == key && removal.Step >= _seen[key]).Step;
                Assert.True(written >= _seen[key], $"Seed {seed}, step {step}: key {key} is of step {written}, not of {_seen[key]}.");
                _seen[key] = written;
            }

            // A start that can write the last records again makes all durable that it serves.
            if (_space is Space.Enough or Space.NoNewFiles) _seen.CopyTo(_durable, 0);
        }

        private async Task PutAsync(LogNodeStore store, int step)
        {
            var key = _random.Next(Keys);
            _directory.BytesOfFailingWrites = _random.Next(2) * _random.Next(900);
            var (range, removes) = (await store.RangeAsync(), _random.Next(4) == 0);
            if (removes) _removals.Add((key, step));
            if (removes) await range.WriteAsync(LogStores.Key(key), VersionSet.Empty);
            else await range.PutAsync(LogStores.Key(key), step + new string('x', _random.Next(1200)));
            _seen[key] = step;
            if (!isRelaxed) _seen.CopyTo(_durable, 0);
        }
    }
}
