using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Catalog;

/// <summary>
/// Whether this node may serve by its catalog. A node that has forgotten a change and one that has missed it look like a majority. So
/// both doubt their catalog until <see cref="CatalogSync"/> has heard enough witnesses. Changed in the turns of the ring grain.
/// </summary>
internal sealed class CatalogDoubt(Peers peers, RangeCompleteness completeness, ILogger<ClusterCatalog> logger)
{
    private static readonly RequestError Unconfirmed = new RequestError(
        KvErrorCode.QuorumNotMet,
        "A node with a new, damaged or copied store may have forgotten changes of buckets and access keys.").NotDone();

    /// <summary>The other members that have said that they are no witnesses, since the catalog was last confirmed.</summary>
    private volatile ImmutableHashSet<string> _forgetful = [];
    private volatile Finding? _finding;
    private bool _hasWarned;

    /// <summary>Raised when another member turns out to be no witness.</summary>
    public event Action? Raised;

    public bool IsInDoubt => !completeness.IsWitness || !_forgetful.IsEmpty;

    /// <summary>The nodes that know best, of those that answered. Empty until an attempt to end the doubt has failed.</summary>
    public ImmutableArray<string> Informants => _finding?.Informants ?? [];

    /// <summary>True if such an attempt has failed, and none of the nodes that it lacked has come back.</summary>
    public bool IsLasting => _finding?.Absent.Any(peers.IsReachable) == false;

    /// <summary>Why the doubt lasts; null unless an attempt to end it has failed.</summary>
    public string? Reason => IsInDoubt ? _finding?.Error.Detail : null;

    /// <summary>The error for a request that depends on the catalog; null without doubt. The first one is logged.</summary>
    public RequestError? Refuse()
    {
        if (!IsInDoubt) return null;
        var error = _finding?.Error ?? Unconfirmed;
        if (!Interlocked.Exchange(ref _hasWarned, true)) logger.CatalogInDoubt(error.Detail);
        return error;
    }

    public void Note(string node, bool isWitness)
    {
        var wasInDoubt = IsInDoubt;
        var matters = !isWitness && node != peers.Node && peers.Ring.Snapshot.Ring.Contains(node);
        _forgetful = matters ? _forgetful.Add(node) : _forgetful.Remove(node);
        if (!IsInDoubt) End();
        else if (!wasInDoubt) Raised?.Invoke();
    }

    /// <summary>Enough witnesses have answered an exchange that began at that count of <see cref="RangeCompleteness.Lapses"/>.</summary>
    public void Confirm(int lapses)
    {
        completeness.CaughtUp(lapses);
        _forgetful = [];
        End();
    }

    /// <summary>Too few witnesses have answered. Returns that as an error.</summary>
    public RequestError Fail(string[] witnesses, string[] forgetful, IEnumerable<string> absent)
    {
        var error = forgetful.Length == 0 ? Unconfirmed : Unconfirmed with
        {
            Detail = $"The store of {string.Join(", ", forgetful)} is new, damaged or a copy, and may have forgotten changes of buckets "
                + $"and access keys. No answer came from: {string.Join(", ", absent)}. Start them, or use 'kv recover' if they are lost.",
        };
        // A node that has gone again helps with no request.
        foreach (var node in _forgetful.Except(forgetful))
            if (peers.StandingOf(node) >= Standing.Away) Note(node, isWitness: true);
        // A forgetful node soon has copies of the writes that a witness took alone.
        if (IsInDoubt) _finding = new(error, [.. witnesses.Length > 0 ? witnesses : forgetful], [.. absent]);
        return error;
    }

    private void End()
    {
        _finding = null;
        if (Interlocked.Exchange(ref _hasWarned, false)) logger.CatalogDoubtEnded();
    }

    private sealed record Finding(RequestError Error, ImmutableArray<string> Informants, ImmutableArray<string> Absent);
}
