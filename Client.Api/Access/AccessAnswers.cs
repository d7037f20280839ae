using System.Collections.Concurrent;
using OrleansKv.Access;
using OrleansKv.Admission.Gate;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Time;

namespace OrleansKv.Client.Api.Access;

/// <summary>
/// What the cluster says of access keys. With a key a request costs a hash and a look here. The last answer stands until there is a newer
/// one, which is asked for while requests go on: the nodes check each call themselves.
/// </summary>
internal sealed class AccessAnswers(ICoordinators coordinators, TimeProvider time, DoorAccessSettings? own = null) : IAccessAnswers
{
    /// <summary>How old an answer grows before a newer one is asked for: so soon a withdrawn key is noticed.</summary>
    private static readonly TimeSpan Fresh = TimeSpan.FromSeconds(1);

    /// <summary>After a pause of so long much may have changed: requests wait for the newer answer then, but only for a moment.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(100);

    /// <summary>Twice as many keys as a cluster remembers.</summary>
    private const int MaxKeys = 10_000;

    /// <summary>Keys that are in force, by their hashes. Wrong ones are not remembered, and so push out none of these.</summary>
    private readonly ConcurrentDictionary<string, Known> _keys = new(StringComparer.Ordinal);

    /// <summary>What a caller without a key is told; null: nothing yet.</summary>
    private volatile Known? _anyone;

    /// <summary>The key with a text, if it is known here to be in force.</summary>
    public AccessKey? KeyOf(string? text) =>
        text is not null && _anyone is { Answer.State: AccessState.On } && _keys.TryGetValue(AccessKeyText.HashOf(text), out var known)
            ? known.Answer.Key
            : null;

    /// <summary>What the caller with a key may do.</summary>
    /// <param name="text">The key; null: the caller has none.</param>
    /// <param name="cancellationToken">Ends the wait for the cluster.</param>
    public async ValueTask<AccessAnswer> FindAsync(string? text, CancellationToken cancellationToken)
    {
        var anyone = await LatestAsync(_anyone, "", null, cancellationToken);
        // Where none is needed, what a request brings is for something else, and no business of the nodes.
        if (anyone.State != AccessState.On || text is null)
            return anyone;
        // The secret itself is not kept.
        var hash = AccessKeyText.HashOf(text);
        return await LatestAsync(_keys.GetValueOrDefault(hash), hash, text, cancellationToken);
    }

    /// <summary>Forgets all: the keys have changed.</summary>
    public void Forget()
    {
        _keys.Clear();
        _anyone = null;
    }

    private async ValueTask<AccessAnswer> LatestAsync(Known? known, string hash, string? text, CancellationToken cancellationToken)
    {
        if (known is null)
            return await AskAsync(hash, text, cancellationToken);
        var age = time.GetElapsedTime(known.At);
        if (age < Fresh)
            return known.Answer;
        var newer = known.Renew(() => TryAskAsync(hash, text), time);
        if (age > Pause)
            await ((Task)newer).WaitAsync(Moment, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return newer.IsCompletedSuccessfully && newer.Result is { } answer ? answer : known.Answer;
    }

    /// <summary>A newer answer; null when there is none.</summary>
    private async Task<AccessAnswer?> TryAskAsync(string hash, string? text)
    {
        try
        {
            return await AskAsync(hash, text, CancellationToken.None) is { State: not AccessState.Unknown } answer ? answer : null;
        }
        catch (Exception)
        {
            // Requests that need the cluster fail alike, and say so.
            return null;
        }
    }

    private async Task<AccessAnswer> AskAsync(string hash, string? text, CancellationToken cancellationToken)
    {
        var at = time.GetTimestamp();
        var presented = text is null ? null : new PresentedKey(text);
        var answer = await coordinators.AskAsync(
            (IAccessGrain access, CancellationToken _) => access.CheckAsync(presented), cancellationToken);
        if (coordinators is GatewayCoordinators && time is ClusterClock clock)
            clock.Follow(answer.Clock, at);
        if (answer.State == AccessState.Unknown)
            return answer;
        if (own is { OpenToAnyone: true })
            answer = answer with { IsOpenToAnyone = true };
        if (text is null)
        {
            _anyone = new Known(answer, at);
        }
        else if (answer.Key is null || answer.Doubt is not null)
        {
            _keys.TryRemove(hash, out _);
        }
        else
        {
            if (_keys.Count >= MaxKeys)
                _keys.Clear();
            _keys[hash] = new Known(answer, at);
        }
        return answer;
    }

    private sealed class Known(AccessAnswer answer, long at)
    {
        private readonly Lock _lock = new();
        private Task<AccessAnswer?>? _newer;
        private long _askedAt;

        public AccessAnswer Answer => answer;

        /// <summary>When it was asked for.</summary>
        public long At => at;

        /// <summary>The newer answer, which one request asks for, and the others share; again and again until there is one.</summary>
        public Task<AccessAnswer?> Renew(Func<Task<AccessAnswer?>> ask, TimeProvider time)
        {
            lock (_lock)
            {
                if (_newer is null || (_newer.IsCompleted && time.GetElapsedTime(_askedAt) >= Fresh))
                {
                    _askedAt = time.GetTimestamp();
                    _newer = ask();
                }
                return _newer;
            }
        }
    }
}
