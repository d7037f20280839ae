using Microsoft.Extensions.Caching.Hybrid;

namespace OrleansKv.Caching.Hybrid;

/// <summary>Tells <see cref="LocalCopies"/> of each value that this server makes. <see cref="ContextOverload"/> derives from it.</summary>
internal class WatchedHybridCache(HybridCache inner, LocalCopies copies) : HybridCache
{
    public HybridCache Inner => inner;

    public override ValueTask<T> GetOrCreateAsync<TState, T>(
        string key, TState state, Func<TState, CancellationToken, ValueTask<T>> factory, HybridCacheEntryOptions? options = null,
        IEnumerable<string>? tags = null, CancellationToken cancellationToken = default) => inner.GetOrCreateAsync(
        key, (Copies: copies, key, tags, state, factory),
        static (call, token) =>
        {
            if (call.key is not null) call.Copies.BeginOwn(call.key, call.tags);
            return call.factory(call.state, token);
        },
        options, tags, cancellationToken);

    public override async ValueTask SetAsync<T>(
        string key, T value, HybridCacheEntryOptions? options = null, IEnumerable<string>? tags = null,
        CancellationToken cancellationToken = default)
    {
        // A read in flight must not put the old value back.
        copies.EvictKey(key);
        var copy = copies.BeginOwn(key, tags, isSet: true);
        await inner.SetAsync(key, value, options, tags, cancellationToken);
        if (copy.Failure is not { } failure) return;
        copies.EvictKey(key);
        failure.Throw();
    }

    public override ValueTask RemoveAsync(string key, CancellationToken cancellationToken = default) =>
        inner.RemoveAsync(key, cancellationToken);

    public override ValueTask RemoveByTagAsync(string tag, CancellationToken cancellationToken = default) =>
        inner.RemoveByTagAsync(tag, cancellationToken);

    /// <summary>Makes a factory with a context begin its copy, like one without.</summary>
    public Func<TState, TContext, CancellationToken, ValueTask<T>> Track<TState, TContext, T>(
        string? key, Func<TState, TContext, CancellationToken, ValueTask<T>> factory, IEnumerable<string>? tags) =>
        (state, context, token) =>
        {
            if (key is not null) copies.BeginOwn(key, tags);
            return factory(state, context, token);
        };
}
