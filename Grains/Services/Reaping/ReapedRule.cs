using OrleansKv.Topology.Membership;

namespace OrleansKv.Services.Reaping;

/// <summary>Which versions of an old store may have been reaped. Linearizable keys have their own floor for that. Pure.</summary>
internal sealed class ReapedRule(KeptHorizon state, string node)
{
    /// <summary>What stays of a key, given what its other home replicas hold. The same set if all of it does.</summary>
    public VersionSet Apply(ObjectKey key, VersionSet own, IReadOnlyList<VersionSet> homes)
    {
        if (own.IsRegister()) return own;
        // Reaping takes all versions of a key. So it has taken none that is as late as one that another replica still holds.
        List<VersionedValue> held = [.. homes.SelectMany(static home => home.Siblings)];
        var heldSince = held.Where(version => own.Context.Contains(version.Dot) && version.Written.UnixMilliseconds <= state.Reached.Time)
            .Min(static version => (long?)version.Written.Value);
        var left = own.Siblings.Select(version => version.Written.Value >= heldSince ? version : WithoutReaped(version))
            .OfType<VersionedValue>().ToImmutableArray();
        // The context would take the removed versions from other replicas too, without bringing what has replaced them. So the whole copy
        // goes, if the refill can bring back the rest.
        var isRefilled = left.Length < own.Siblings.Length && left.All(version => homes.Any(home => home.Context.Contains(version.Dot)));
        return left.IsEmpty || isRefilled ? VersionSet.Empty : left.SequenceEqual(own.Siblings) ? own : own with { Siblings = left };

        VersionedValue? WithoutReaped(VersionedValue version)
        {
            if (!IsNew(version, own.Context)) return null;
            // An increment since the start was added to the old count.
            return DeletedCounts.WithoutForgotten(key, version, held, IsOld) is { } content ? version with { Content = content } : version;
        }
    }

    /// <summary>The node's own writes count even if its clock is behind. A touch does not: it only renews an old value.</summary>
    private bool IsNew(VersionedValue version, CausalContext context)
    {
        var (actor, written) = (version.Dot.Actor, version.Written.UnixMilliseconds);
        return written > state.Reached.Time
            || (state.IsOwnSinceStart(actor, node) && !context.Vector.Any(entry => entry.Actor == actor && entry.TouchedAt > written));
    }

    /// <summary>A store that may be old begins a new epoch before it mints.</summary>
    private bool IsOld(Actor actor) =>
        !state.IsOwnSinceStart(actor, node) && StoreEpoch.SecondsOf(actor.Epoch) < state.Reached.Time / 1_000;
}
