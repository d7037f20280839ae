using OrleansKv.Listing;

namespace OrleansKv.Client;

/// <summary>Which changes of a bucket to read.</summary>
public sealed record KvWatchOptions
{
    /// <summary>The value of <see cref="Since"/> that skips the keys that exist.</summary>
    public const string Now = "now";

    /// <summary>A cursor, or <see cref="Now"/>. With null, the feed begins with all keys that exist.</summary>
    public string? Since { get; init; }

    /// <summary>What the keys begin with; null: anything. Keep it the same when you resume.</summary>
    public string? Prefix { get; init; }

    /// <summary>The most changes of a page. 1 to 10,000; default 1,000.</summary>
    public int PageSize { get; init; } = ListLimits.DefaultPage;

    /// <summary>Whether the changes carry values. Those of a typed bucket always do.</summary>
    public bool WithValues { get; init; }
}

/// <summary>A page of the change feed.</summary>
/// <param name="changes">The changes.</param>
/// <param name="next">The cursor after them.</param>
/// <param name="more">Whether further changes are known already.</param>
public sealed class KvChangePage(IReadOnlyList<KvChange> changes, string next, bool more)
{
    /// <summary>The changes. There may be none although there are <see cref="More"/>.</summary>
    public IReadOnlyList<KvChange> Changes { get; } = changes;

    /// <summary>The cursor for <see cref="KvWatchOptions.Since"/>, once all changes of this page are handled.</summary>
    public string Next { get; } = next;

    /// <summary>False once the reader has caught up.</summary>
    public bool More { get; } = more;

    internal static KvChangePage Of((KvEntry Entry, bool IsDeleted)[] changes, string? since, string next, bool more) => new(
        [
            .. changes.Select((change, index) => new KvChange(change.Entry.Key, change.IsDeleted)
            {
                Siblings = change.Entry.Siblings,
                Error = change.Entry.Error,
                Cursor = index == changes.Length - 1 ? next : since,
            }),
        ],
        next, more);
}

/// <summary>The latest state of a changed key.</summary>
/// <param name="key">The key.</param>
/// <param name="isDeleted">True if it has no value now.</param>
public sealed class KvChange(string key, bool isDeleted)
{
    /// <summary>The key.</summary>
    public string Key { get; } = key;

    /// <summary>True if it has no value now.</summary>
    public bool IsDeleted { get; } = isDeleted;

    /// <summary>With <see cref="KvWatchOptions.WithValues"/>: one value, or several after concurrent writes.</summary>
    public IReadOnlyList<KvListedValue> Siblings { get; init; } = [];

    /// <summary>Not null if the value is damaged, or too large to read.</summary>
    public KvException? Error { get; init; }

    /// <summary>
    /// The <see cref="KvWatchOptions.Since"/> to resume with once this change is handled. It advances with the last change of each page.
    /// If you read by pages, it is null within the first page of all keys; <see cref="IKvClient.WatchAsync"/> always sets it.
    /// </summary>
    public string? Cursor { get; init; }

    /// <summary>The only value.</summary>
    /// <exception cref="KvException">There is an <see cref="Error"/>.</exception>
    /// <exception cref="InvalidOperationException">There is none, or there are several <see cref="Siblings"/>.</exception>
    public KvListedValue Value => Error is null && Siblings.Count == 0
        ? throw new InvalidOperationException(IsDeleted ? "The key is deleted." : $"Set {nameof(KvWatchOptions.WithValues)} to get values.")
        : Entry.Value;

    internal KvEntry Entry => new(Key, Siblings, Error);
}

/// <summary>The latest state of a changed key of a <see cref="KvBucket{T}"/>. A value that cannot be read does not end the watch.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
public sealed class KvChange<T>
{
    private readonly KvEntry<T>? _entry;

    internal KvChange(KvChange change, KvEntry<T>? entry) => (Key, Cursor, _entry) = (change.Key, change.Cursor, entry);

    /// <summary>The key.</summary>
    public string Key { get; }

    /// <summary>True if it has no value now.</summary>
    public bool IsDeleted => _entry is null;

    /// <summary>The value, or the type's default if the key is deleted. Throws <see cref="Error"/> if there is one.</summary>
    public T? Value => _entry is null ? default : _entry.Value;

    /// <inheritdoc cref="KvEntry{T}.Error"/>
    public Exception? Error => _entry?.Error;

    /// <inheritdoc cref="KvChange.Cursor"/>
    public string? Cursor { get; }
}
