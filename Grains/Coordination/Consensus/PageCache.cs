using System.Collections.Concurrent;
using OrleansKv.Admission.Memory;
using OrleansKv.Redis.Commands.Pages;

namespace OrleansKv.Coordination.Consensus;

/// <summary>The pages that a node has used lately, and the bounds of its work on large collections. Safe on any thread.</summary>
internal sealed class PageCache : IDisposable
{
    /// <summary>An operation that holds more than this of pages gets more time, and takes one of <see cref="LargeReads"/>.</summary>
    public const int SmallReadBytes = 4 << 20;

    private const int EntryBytes = 128;

    /// <summary>For each of two generations. A page that is used moves to the younger, and the older is dropped whole.</summary>
    /// <remarks>A sorted set of a million short members takes about 60 MB.</remarks>
    private readonly long _maxBytes = ProcessMemory.Limit(128 << 20);
    private readonly Lock _lock = new();
    private volatile ConcurrentDictionary<(ObjectKey Owner, PageId Id), byte[]> _young = new(), _old = new();
    private long _bytes;

    public SemaphoreSlim LargeReads { get; } = new(2);

    /// <summary>The same for the listener's commands on several keys, which also hold what they write.</summary>
    public SemaphoreSlim LargeRuns { get; } = new(1);

    public SemaphoreSlim Sweeps { get; } = new(4);

    public byte[]? Find(ObjectKey owner, PageId id)
    {
        if (_young.TryGetValue((owner, id), out var page)) return page;
        if (_old.TryRemove((owner, id), out page)) Add(owner, id, page);
        return page;
    }

    public void Add(ObjectKey owner, PageId id, byte[] page)
    {
        if (page.Length > _maxBytes / 64) return;
        lock (_lock)
        {
            if (!_young.TryAdd((owner, id), page) || (_bytes += page.Length + EntryBytes + (2 * owner.Key.Length)) <= _maxBytes) return;
            (_old, _young, _bytes) = (_young, new(), 0);
        }
    }

    public PageSource SourceOf(ObjectKey owner) => new(id => Find(owner, id));

    public void Dispose()
    {
        LargeReads.Dispose();
        LargeRuns.Dispose();
        Sweeps.Dispose();
    }
}
