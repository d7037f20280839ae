using System.Runtime.InteropServices;
using OrleansKv.Storage;
using OrleansKv.Storage.Log;

namespace OrleansKv.Replicas;

/// <summary>The writes in flight, the commit step, and a replica's side of the change feed.</summary>
internal sealed partial class Replica
{
    /// <summary>
    /// Rises before an exchange fetches records from here, so that reaping notices. It begins with another number in each activation.
    /// </summary>
    public long Lookups { get; set; } = node.Time.GetUtcNow().UtcTicks;

    /// <summary>Reads a key, on any thread. With a digest, a replica that holds that version set only says so.</summary>
    public async ValueTask<ReadReply> ReadAsync(ObjectKey key, long ringVersion, uint? digest = null)
    {
        if (digest is { } known && Reads.TryAnswerSame(key, ringVersion, known) is { } same) return same;
        if (Reads.TryRead(key, ringVersion) is { } reply) return reply;
        await _turns;
        return await Reads.ReadAsync(key, ringVersion);
    }

    /// <summary>Reads and checks a key, on any thread, and leaves its values out.</summary>
    public async ValueTask<ReadReply> ReadDigestAsync(ObjectKey key, long ringVersion)
    {
        await _turns;
        var reply = await Reads.ReadAsync(key, ringVersion);
        return reply.Set is { } set ? reply with { Set = set.WithoutValues() } : reply;
    }

    /// <summary>Numbers expired values before they are reaped. A journal knows only the expiries of its own entries.</summary>
    /// <exception cref="IOException">The store cannot be read or written.</exception>
    public async ValueTask NumberExpiredAsync(IEnumerable<ObjectKey> keys)
    {
        if (node.Journal is not { } journal) return;
        foreach (var key in keys.Where(key => journal.Follows(key.Bucket)))
        {
            if (await Reads.ReadSoundAsync(key) is { } set && set.Siblings.Any(static version => !version.Content.IsTombstone))
                journal.Begin(id.Range, key, held: null, set, CommitCause.Removal)?.End(isStored: true);
        }
    }

    private WriteInFlight Enter(ObjectKey key)
    {
        var flight = CollectionsMarshal.GetValueRefOrAddDefault(_inFlight, key, out _) ??= new WriteInFlight();
        flight.Users++;
        return flight;
    }

    private void Leave(ObjectKey key, WriteInFlight flight)
    {
        if (--flight.Users == 0) _inFlight.Remove(key);
    }

    /// <summary>
    /// The stored version set. Its contents are not checked here: most of them are about to be replaced. A damaged record
    /// counts as missing: the store has begun a new epoch, so that no dot minted now claims to have seen what was in it.
    /// </summary>
    private async ValueTask<VersionSet> LoadAsync(ObjectKey key, WriteInFlight flight, VersionSet? arriving = null, bool isLatest = false)
    {
        var loading = flight.Loading;
        if (loading is null)
        {
            var read = ReadStoredAsync(key, flight, arriving, isLatest);
            if (read.IsCompletedSuccessfully) return flight.Newest ?? flight.SetLoaded(read.Result);
            flight.Loading = loading = read.AsTask();
        }

        // The first waiter to resume sets the loaded set. If it writes at once, the other waiters must build on that write.
        var stored = await loading;
        return flight.Newest ?? flight.SetLoaded(stored);
    }

    private async ValueTask<VersionSet> ReadNewestAsync(ObjectKey key) => node.Deletions.Apply(
        key, _inFlight.TryGetValue(key, out var flight) && flight.Newest is { } newest ? newest : await ReadStoredAsync(key));

    /// <summary>Whether an accept can do without the stored record.</summary>
    private bool ReplacesUnread(ObjectKey key, VersionSet record) =>
        !NeedsReplaced(key) && RecordFingerprint.BallotOf(store.FindFingerprint(key)) < RegisterRecords.BallotOf(record);

    /// <summary>Whether a merge can. Its minter has merged the set with the same record, and knows nothing of a deletion here.</summary>
    private bool ReplacesUnread(MergeCommand command) =>
        command.Replaces != RecordFingerprint.Unknown && !NeedsReplaced(command.Key) && node.Deletions.CutoffOf(command.Key) == 0
        && store.FindFingerprint(command.Key) == command.Replaces;

    /// <summary>The change feed, a cut and a disk that is filling up compare a write with the record before it.</summary>
    private bool NeedsReplaced(ObjectKey key) =>
        node.Journal?.Follows(key.Bucket) == true || node.History?.HasCut == true || node.Disk != DiskLevel.Normal;

    /// <summary>
    /// Names the stored record if its merge with a new set gives just that set. The other replicas mostly hold the same record, and then
    /// need not repeat this merge. To be called before the set is committed.
    /// </summary>
    private ulong NameReplaced(WriteCommand command, WriteInFlight flight, VersionSet next) =>
        flight.Stored is { IsNothing: false } stored && node.MayNameRecords()
        && ReferenceEquals(VersionSets.Sync(stored, next, command.Conflict), next)
            ? store.FindFingerprint(command.Key)
            : RecordFingerprint.Unknown;

    /// <summary>The one step by which anything reaches the store. Later writes of the key build on the set from this turn on.</summary>
    private async ValueTask CommitAsync(
        ObjectKey key, WriteInFlight flight, VersionSet set, StandIn? standIn, CommitCause cause = CommitCause.Write)
    {
        if (Invariants.AreOn) AssertCommit(key, flight, set);
        uint? digest = null;
        // A write in flight may have the same set and still fail. Only what was loaded is known to be durable.
        if (flight.BeginWrite(set))
        {
            node.Horizon?.NoteRecord();
            if (cause == CommitCause.Exchange)
                foreach (var observer in observers) observer.OnCopying(key, set);
            var (isFollowed, isKept) = (node.Journal?.Follows(key.Bucket) == true, node.History?.IsKept == true);
            // Two exchanges may bring the same set at once.
            var isRepeat = cause == CommitCause.Exchange && ReferenceEquals(flight.Newest, set);
            var stored = ReferenceEquals(flight.Newest, flight.Loaded) ? flight.Loaded : null;
            var held = isRepeat || flight.ShowsLoaded ? flight.Loaded : stored;
            INumberedCommit? numbered = null, kept = null;
            try
            {
                if (isKept) kept = node.History!.Begin(id.Range, key, stored, set, cause);
                if (isFollowed) numbered = node.Journal!.Begin(id.Range, key, held, set, cause);
                flight.ShowsLoaded = isFollowed && numbered is null && cause == CommitCause.Write && set.IsRegister();
                flight.Newest = set;
                digest = await store.WriteAsync(key, set);
            }
            catch (StoreUnavailableException)
            {
                foreach (var observer in observers) observer.OnOutcomeUnknown();
                throw;
            }
            finally
            {
                numbered?.End(isStored: digest is not null);
                kept?.End(isStored: digest is not null);
            }

            // A mark costs a sync. A relaxed store needs none for its plain records: they are refilled after any unclean stop.
            if (!node.Store.IsRelaxed || SyncedWrites.Include(key, set)) node.Marks?.NoteWrite();
            // The feed may have been switched on meanwhile, and a reader's listing have missed this write.
            if (!isFollowed) node.Journal?.Begin(id.Range, key, held, set, cause)?.End(isStored: true);
            if (!isKept) node.History?.Begin(id.Range, key, stored, set, cause)?.End(isStored: true);
        }

        if (_searches.Count > 0) _searches.Remove(key.Bucket);
        var commit = new Commit(id.Range, key, set, digest, standIn);
        foreach (var observer in observers) observer.OnCommitted(commit);
    }

    private void AssertCommit(ObjectKey key, WriteInFlight flight, VersionSet set)
    {
        Invariants.Assert(_inFlight.GetValueOrDefault(key) == flight, "All writes of a key that are in flight build on each other.");
        if (set.IsRegister())
        {
            var held = flight.Newest ?? VersionSet.Empty;
            Invariants.Assert(RegisterRecords.BallotOf(set) >= RegisterRecords.BallotOf(held), "The ballot of a record never falls.");
            return;
        }

        // A plain loop, because the request budgets count what this allocates.
        for (var i = 0; i < set.Siblings.Length; i++)
        {
            Invariants.Assert(i == 0 || set.Siblings[i - 1].Dot.CompareTo(set.Siblings[i].Dot) < 0, "Siblings are sorted by dot.");
            Invariants.Assert(set.Context.Contains(set.Siblings[i].Dot), "The context of a set covers each of its siblings.");
        }
    }
}
