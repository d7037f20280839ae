using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Storage;

namespace OrleansKv.Storage.States;

/// <summary>Keeps the states of grains that are pinned to a node in that node's store, as JSON. No other node sees them.</summary>
internal sealed class NodeGrainStorage : IGrainStorage
{
    /// <summary>The first of the store's ranges that hold states.</summary>
    public const int FirstRange = NodeStates.FirstRange;

    private readonly NodeStates _states;

    /// <summary>Opens the states of a store. A store must have only one instance: in a silo, take it from the services.</summary>
    public NodeGrainStorage(INodeStore store, Versioning.HybridLogicalClock clock) =>
        _states = new NodeStates(store, clock, TimeProvider.System, NullLogger<NodeStates>.Instance);

    internal NodeGrainStorage(NodeStates states) => _states = states;

    /// <inheritdoc/>
    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        _states.ReadStateAsync(stateName, grainId, grainState);

    /// <inheritdoc/>
    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        _states.WriteStateAsync(stateName, grainId, grainState);

    /// <inheritdoc/>
    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        _states.ClearStateAsync(stateName, grainId, grainState);
}
