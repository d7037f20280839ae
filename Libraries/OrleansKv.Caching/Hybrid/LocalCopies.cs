using System.Collections.Concurrent;
using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.Primitives;

namespace OrleansKv.Caching.Hybrid;

/// <summary>
/// The application's memory cache as <c>HybridCache</c> sees it. Each copy expires when an entry changes that it depends on: its own, or
/// that of a tag. The application's other entries are never touched.
/// </summary>
internal sealed class LocalCopies(IMemoryCache memory, EntryNames names) : IMemoryCache
{
    /// <summary><c>HybridCache</c> stores the time of a tag's removal under this prefix.</summary>
    public const string TagPrefix = "__MSFT_HCT__";

    /// <summary>The tag that all entries have.</summary>
    public const string Wildcard = "*";

    private readonly AsyncLocal<Copy?> _current = new();

    /// <summary>By name in the store. They are weak, so that they go with the last copy that depends on them.</summary>
    private readonly ConcurrentDictionary<string, WeakReference<Source>> _sources = new(StringComparer.Ordinal);

    /// <summary>The copy that the calling flow is making.</summary>
    public Copy? Current => _current.Value;

    /// <summary>
    /// Begins a copy before its value is read or made, so that a change meanwhile expires it. The copy travels with the caller's flow to
    /// <see cref="CreateEntry"/>, and would not leave an async method.
    /// </summary>
    public Copy Begin(string key, bool isSet = false) => _current.Value = new Copy(key, isSet);

    /// <summary>Begins the copy of a value that this server makes.</summary>
    public Copy BeginOwn(string key, IEnumerable<string>? tags, bool isSet = false)
    {
        var copy = Begin(key, isSet);
        Bind(copy, key);
        foreach (var tag in (tags ?? []).Append(Wildcard)) Bind(copy, TagPrefix + tag);
        return copy;
    }

    /// <summary>Makes a copy depend on an entry from now on.</summary>
    public Source Bind(Copy copy, string key)
    {
        var name = names.Of(key);
        while (true)
        {
            var reference = _sources.GetOrAdd(name, static _ => new(new Source()));
            if (reference.TryGetTarget(out var source))
            {
                copy.Sources.Add(source);
                return source;
            }
            _sources.TryRemove(new(name, reference));
        }
    }

    public void EvictKey(string key) => EvictName(names.Of(key));

    public void EvictName(string name)
    {
        if (_sources.TryRemove(name, out var reference) && reference.TryGetTarget(out var source)) source.HasChanged = true;
    }

    public void EvictAll()
    {
        foreach (var (name, _) in _sources) EvictName(name);
    }

    public void ForgetUnused()
    {
        foreach (var pair in _sources)
            if (!pair.Value.TryGetTarget(out _)) _sources.TryRemove(pair);
    }

    public ICacheEntry CreateEntry(object key) =>
        memory.CreateEntry(key).AddExpirationToken(Current is { } copy && copy.Key.Equals(key) ? copy : BeginOwn((string)key, null));

    public bool TryGetValue(object key, out object? value) => memory.TryGetValue(key, out value);

    public void Remove(object key) => memory.Remove(key);

    /// <summary>The memory cache belongs to the application.</summary>
    public void Dispose()
    {
    }
}

/// <summary>One state of an entry in the store, as far as this server has heard.</summary>
internal sealed class Source
{
    public volatile bool HasChanged;

    /// <summary>For a tag: when it was last removed, in UTC ticks.</summary>
    public Task<long>? RemovedAt { get; set; }
}

/// <summary>What a local copy depends on. The memory cache polls it with each hit.</summary>
internal sealed class Copy(string key, bool isSet) : IChangeToken
{
    public string Key => key;

    /// <summary>True if the application sets the value; false if it fills a miss.</summary>
    public bool IsSet => isSet;

    /// <summary>Why the set did not reach the store. <c>HybridCache</c> only logs that.</summary>
    public ExceptionDispatchInfo? Failure { get; set; }

    public List<Source> Sources { get; } = new(2);

    public bool HasChanged => Sources.Exists(static source => source.HasChanged);

    public bool ActiveChangeCallbacks => false;

    public IDisposable RegisterChangeCallback(Action<object?> callback, object? state) => default(CancellationTokenRegistration);
}
