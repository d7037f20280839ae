using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Placement;

namespace OrleansKv.Simulation.Engine;

/// <summary>
/// Finds the silo of a grain for one calling silo: what it remembers, else the grain's directory, else placement. The last two happen in the silo's own turns, once
/// for all the calls that wait for one grain.
/// </summary>
internal sealed class GrainLocator(SiloRuntime silo) : IPlacementContext
{
    private readonly ConcurrentDictionary<GrainId, SiloRuntime> _known = new(8, 1024);
    private readonly Dictionary<GrainId, List<GrainRequest>> _waiting = [];

    /// <summary>The silo that the grain is known to be on, or null.</summary>
    public SiloRuntime? Find(GrainId id) => _known.TryGetValue(id, out var target) && !silo.Membership.IsDead(target) ? target : null;

    public void Remember(GrainId id, SiloAddress address)
    {
        if (silo.Membership.Find(address) is { } target) _known[id] = target;
    }

    public void Forget(GrainId id, SiloRuntime target) => _known.TryRemove(KeyValuePair.Create(id, target));

    public void Locate(GrainRequest request) => silo.Scheduler.Post(() =>
    {
        var id = request.Target!.GrainId;
        if (_waiting.TryGetValue(id, out var others))
        {
            others.Add(request);
            return;
        }

        _waiting[id] = [request];
        _ = LocateAsync(request);
    });

    public void OnSiloDead(SiloRuntime dead)
    {
        foreach (var entry in _known.Where(entry => entry.Value == dead)) _known.TryRemove(entry);
    }

    private async Task LocateAsync(GrainRequest first)
    {
        var id = first.Target!.GrainId;
        SiloRuntime? target = null;
        Exception? failure = null;
        try
        {
            var address = await FindOrPlaceAsync(id, first.Target.Shared.GrainClass);
            target = silo.Membership.Find(address)
                ?? throw new SiloUnavailableException($"{id} was placed on {address}, which is no silo of this cluster.");
            _known[id] = target;
        }
        catch (Exception exception)
        {
            EngineLog.PlacementFailed(silo.Log, exception, id);
            failure = exception;
        }

        _waiting.Remove(id, out var requests);
        foreach (var request in requests!)
        {
            if (target is null) silo.Reject(request, failure!);
            else silo.SendTo(target, request);
        }
    }

    private async Task<SiloAddress> FindOrPlaceAsync(GrainId id, GrainClassInfo grainClass)
    {
        var directory = grainClass.GetDirectory(silo);
        if (await directory.Lookup(id) is { } registered)
        {
            if (silo.Membership.Find(registered.SiloAddress) is not null) return registered.SiloAddress;
            await directory.Unregister(registered);
        }

        var director = silo.Services.GetRequiredKeyedService<IPlacementDirector>(grainClass.Placement.GetType());
        return await director.OnAddActivation(grainClass.Placement, new PlacementTarget(id), this);
    }
}
