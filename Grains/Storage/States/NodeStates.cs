using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json;
using Orleans.Storage;

namespace OrleansKv.Storage.States;

/// <summary>
/// Keeps states of grains that live on the node in its own store, as JSON, beside its replicas: what makes those durable, whole and sole makes these so too. A
/// state is the one version under its key in a range of its own, and the version's dot is its etag. No other node sees them. The node's own grains have a
/// <see cref="StateKeeper{T}"/> for each.
/// </summary>
internal sealed class NodeStates(INodeStore store, HybridLogicalClock clock, TimeProvider time, ILogger<NodeStates> logger) : IGrainStorage
{
    /// <summary>The first of the store's ranges that hold states; no ring has so many.</summary>
    public const int FirstRange = int.MaxValue - Ranges + 1;

    /// <summary>The name of the catalog's states.</summary>
    public const string Catalog = "catalog";

    /// <summary>States of one range wait for each other, those of several are written together. Fixed: it says where a state is.</summary>
    private const int Ranges = 16;

    private static readonly JsonSerializerOptions Json = new() { IncludeFields = true };

    private readonly SemaphoreSlim[] _turns = [.. Enumerable.Range(0, Ranges).Select(static _ => new SemaphoreSlim(1))];

    /// <summary>What is stored of the states that have a keeper. No other node has a copy with which to repair them.</summary>
    private readonly ConcurrentDictionary<ObjectKey, VersionSet?> _kept = new();

    /// <summary>Called with the name of each state that has become durable.</summary>
    public Action<string>? Written { get; set; }

    public static byte[] Serialize<T>(T state) => JsonSerializer.SerializeToUtf8Bytes(state, Json);

    /// <summary>Makes the keeper of a grain's state.</summary>
    public StateKeeper<T> KeeperOf<T>(string name, GrainId grain) where T : class, new()
    {
        _kept.TryAdd(KeyOf(name, grain), null);
        return new(this, name, grain, time, logger);
    }

    /// <summary>Writes a damaged state again, if this process has read or written it.</summary>
    /// <exception cref="IOException">The store did not take it.</exception>
    public Task RewriteAsync(ObjectKey state) => UseAsync(state, async (range, key) =>
    {
        if (_kept.GetValueOrDefault(key) is { } set) await range.WriteAsync(key, set);
        return null;
    });

    /// <exception cref="RecordDamagedException">What is stored is damaged; it reads so until it is written again.</exception>
    public async Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        var stored = await UseAsync(KeyOf(stateName, grainId), async (range, key) => Only(Keep(key, await range.ReadAsync(key))));
        // First, so that a state that is none of the grain's can be written anew.
        grainState.ETag = EtagOf(stored);
        grainState.RecordExists = stored is not null;
        grainState.State = stored is null ? Activator.CreateInstance<T>() : JsonSerializer.Deserialize<T>(stored.Content.Value.AsSpan(), Json)!;
    }

    /// <exception cref="InconsistentStateException">The stored state is not the one that the grain has read.</exception>
    /// <exception cref="IOException">The store did not take it; whether it is durable is unknown.</exception>
    public async Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        if (grainState.State is INeedsFormat { Format: { } format }) await store.RaiseFormatAsync(format);
        grainState.ETag = EtagOf(await ReplaceAsync(KeyOf(stateName, grainId), grainState.ETag, Serialize(grainState.State)));
        grainState.RecordExists = true;
        Written?.Invoke(stateName);
    }

    /// <exception cref="InconsistentStateException">The stored state is not the one that the grain has read.</exception>
    /// <exception cref="IOException">The store did not take it; whether it is durable is unknown.</exception>
    public async Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        await ReplaceAsync(KeyOf(stateName, grainId), grainState.ETag, json: null);
        grainState.State = Activator.CreateInstance<T>();
        grainState.ETag = null;
        grainState.RecordExists = false;
    }

    /// <summary>Stores a state, or removes it, in place of the one that was read.</summary>
    private Task<VersionedValue?> ReplaceAsync(ObjectKey state, string? etag, byte[]? json) => UseAsync(state, async (range, key) =>
    {
        VersionedValue? stored = null;
        try
        {
            stored = Only(await range.ReadAsync(key));
        }
        catch (RecordDamagedException) when (etag is null)
        {
            // It counts as none: who starts over may write it anew.
        }

        if (EtagOf(stored) is var found && found != etag)
            throw new InconsistentStateException($"The state {key.Key} is not the one that was read.", found, etag);
        if (json is null && stored is null) return null;
        var version = json is null
            ? null
            : new VersionedValue(range.Counter.Next(), clock.Next(), ValueChecksum.Create(ImmutableCollectionsMarshal.AsImmutableArray(json), "application/json"));
        var context = version is null ? CausalContext.Empty : CausalContext.Empty.WithAllUpTo(version.Dot, version.Written, version.Written.UnixMilliseconds);
        var set = new VersionSet(context, version is null ? [] : [version]);
        await range.WriteAsync(key, set);
        Keep(key, set);
        return version;
    });

    /// <summary>
    /// Does something with the range of a state that nothing else comes between. A range has one owner, and states come from the turns of
    /// many grains; also, two activations of one grain, as after a lost connection, must not pass each other: so one at a time.
    /// </summary>
    private async Task<VersionedValue?> UseAsync(ObjectKey key, Func<IRangeStore, ObjectKey, Task<VersionedValue?>> use)
    {
        // By a hash of the project's own, which no version of Orleans changes: it says where a state is.
        var number = (int)(KeyHash.Of(key) % Ranges);
        await _turns[number].WaitAsync();
        try
        {
            return await use(await store.OpenRangeAsync(FirstRange + number, CancellationToken.None), key);
        }
        finally
        {
            _turns[number].Release();
        }
    }

    private static ObjectKey KeyOf(string name, GrainId grain) => new(SyncedWrites.States, $"{name}/{grain}");

    private VersionSet? Keep(ObjectKey key, VersionSet? set) => _kept.ContainsKey(key) ? _kept[key] = set : set;

    private static VersionedValue? Only(VersionSet? set) => set is { Siblings: [var version] } ? version : null;

    private static string? EtagOf(VersionedValue? version) =>
        version is null ? null : string.Create(CultureInfo.InvariantCulture, $"{version.Dot.Actor.Epoch:x}-{version.Dot.Counter}");
}

/// <summary>A state that release 0.3.0 would ignore or misread. The store's format is raised before it is written.</summary>
internal interface INeedsFormat
{
    /// <summary>The lowest format of a store that may hold it; null for any.</summary>
    int? Format { get; }
}
