using OrleansKv.Access;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;

namespace OrleansKv.Services.Access;

/// <summary>Checks access keys against this node's copy of the catalog, and changes them.</summary>
internal sealed class AccessLookup(
    NodeCatalog nodeCatalog, TimeProvider time, CoordinationOptions coordination, ClusterCatalog catalog, MemberReview review, NodeKeys own,
    AccessOptions options, ILogger<AccessLookup> logger)
{
    public const int MaxNameLength = 64;

    /// <summary>It is in force on this node before the catalog has it.</summary>
    private readonly AccessKey? _configured = own.Configured;
    private readonly AccessKey? _monitor = options.Monitor;
    private readonly Lock _lock = new();

    /// <summary>The last time that an unknown key was a reason to ask the others.</summary>
    private (long At, Task Work)? _sought;
    private bool _hasWarned;

    /// <summary>True since there has been a key. It stays so: a cluster does not fall open by what happens to its keys.</summary>
    private bool IsOn => _configured is not null || !Keys.IsEmpty;

    /// <summary>Whether keys are in force. A node that starts first asks what it has missed.</summary>
    public AccessState State =>
        !nodeCatalog.Known.IsCompleted || nodeCatalog.AwaitsImport ? AccessState.Unknown : IsOn ? AccessState.On : AccessState.Off;

    private ImmutableSortedDictionary<string, AccessKey> Keys => nodeCatalog.State.Keys;

    private DateTimeOffset Now => time.GetUtcNow();

    private DateTimeOffset Deadline => Now + coordination.RequestTimeout;

    /// <summary>What a caller may do with a text, or without one.</summary>
    public async ValueTask<AccessAnswer> CheckAsync(string? text)
    {
        await Waits.EndsWithinAsync(nodeCatalog.Known, coordination.ReplicaTimeout, time);
        if (State == AccessState.Unknown) return new AccessAnswer(AccessState.Unknown, null);
        // Requests that run in spite of a lasting doubt must not each wait for the absent nodes.
        if (!catalog.Doubt.IsLasting) await catalog.ConfirmAsync(Deadline);
        if (CheckAtOnce(text) is { } answer) return answer;
        if (catalog.Doubt.Refuse() is { } doubt) return new AccessAnswer(AccessState.On, KnownKey(text!)) { Doubt = doubt.Detail };
        await SeekAsync();
        return new AccessAnswer(AccessState.On, KnownKey(text!));
    }

    /// <summary>The answer of <see cref="CheckAsync"/> if that needs no other node; otherwise null. For use outside grains.</summary>
    public AccessAnswer? CheckAtOnce(string? text)
    {
        var state = State;
        if (state == AccessState.Unknown) return null;
        if (state == AccessState.Off || text is null) return new AccessAnswer(state, null) { IsOpenToAnyone = options.OpenToAnyone };
        // The node's own settings vouch for the configured keys.
        if (MonitorKey(text) is { } monitor) return new AccessAnswer(state, monitor);
        return KnownKey(text) is { } key && (!catalog.Doubt.IsInDoubt || key.Id == _configured?.Id) ? new AccessAnswer(state, key) : null;
    }

    /// <summary>The key with a text, if it is in force; null for any other text.</summary>
    public AccessKey? KnownKey(string text) =>
        text.Length <= AccessKeyText.MaxLength && (Keys.GetValueOrDefault(AccessKeyText.IdOf(text)) ?? _configured) is { } key
        && key.IsInForce(Now) && AccessKeyText.AreEqual(key.Hash, AccessKeyText.HashOf(text)) ? key : MonitorKey(text);

    public async Task<AccessReply> ListAsync() => ReplyOf(
        await ReadAsync(Deadline),
        [.. Keys.Values.Where(key => key.WithdrawnAt is null && !(key.ExpiresAt < Now - CatalogRules.KeyMemory))]);

    public async Task<AccessReply> AddAsync(AccessKey key)
    {
        if (Check(key) is { } problem) return ReplyOf(RequestRules.Invalid(problem));
        var (now, deadline) = (Now, Deadline);
        return ReplyOf(await ReadAsync(deadline) ?? await catalog.ChangeAsync(state => state.AddKey(key, now), deadline), key);
    }

    /// <summary>Withdraws a key for good.</summary>
    public async Task<AccessReply> WithdrawAsync(string id)
    {
        var (now, deadline) = (Now, Deadline);
        if (await ReadAsync(deadline) is { } error) return ReplyOf(error);
        if (Keys.GetValueOrDefault(id) is not { } key || key is { WithdrawnAt: not null, IsRetired: false })
            return new AccessReply(null, null, true, []);
        return ReplyOf(await catalog.ChangeAsync(state => state.WithdrawKey(id, now), deadline), Keys.GetValueOrDefault(id, key));
    }

    public async Task<AccessReply> SetLimitsAsync(string id, KeyLimits limits)
    {
        if (limits.Check() is { } problem) return ReplyOf(RequestRules.Invalid(problem));
        var (deadline, wanted) = (Deadline, limits == new KeyLimits() ? null : limits);
        if (await ReadAsync(deadline) is { } error) return ReplyOf(error);
        if (Keys.GetValueOrDefault(id) is not { WithdrawnAt: null } key) return new AccessReply(null, null, true, []);
        return ReplyOf(await catalog.ChangeAsync(state => state.LimitKey(id, wanted), deadline), key with { Limits = wanted });
    }

    /// <summary>Warns once if the key in this node's settings is not the one that works.</summary>
    public void CheckConfigured()
    {
        if (_hasWarned || _configured is not { } key || !Keys.TryGetValue(key.Id, out var known)) return;
        var other = Keys.Values.FirstOrDefault(each => each is { IsConfigured: true, WithdrawnAt: null } && each.Id != key.Id);
        if (known is { WithdrawnAt: not null, IsRetired: false }) logger.ConfiguredKeyWithdrawn(key.Id);
        else if (other is not null && nodeCatalog.State.Level < FeatureLevel.PeerProof) logger.OtherConfiguredKey(key.Id, other.Id);
        else return;
        _hasWarned = true;
    }

    public static string? Check(AccessKey key) =>
        key.Name.Length is 0 or > MaxNameLength || string.IsNullOrWhiteSpace(key.Name) || key.Name.Any(char.IsControl)
            ? $"name must be a text of 1 to {MaxNameLength} characters, none of them a control character."
            : AccessGrant.Check(key.Grants) ?? key.Limits?.Check();

    /// <summary>The configured key for monitoring, if it has this text. What the catalog says of the same text counts more.</summary>
    private AccessKey? MonitorKey(string text) =>
        _monitor is { } key && text.Length <= AccessKeyText.MaxLength && !Keys.ContainsKey(key.Id)
        && AccessKeyText.AreEqual(key.Hash, AccessKeyText.HashOf(text)) ? key : null;

    private static AccessReply ReplyOf(RequestError? error, params ImmutableArray<AccessKey> keys) =>
        error is { Code: KvErrorCode.PreconditionFailed }
            ? new(null, error.Detail, false, [])
            : new(error, null, false, error is null ? keys : []);

    /// <summary>From the first key on, members prove themselves to each other. So the catalog needs their credentials first.</summary>
    private async Task<RequestError?> ReadAsync(DateTimeOffset deadline) =>
        (await catalog.SyncAsync(deadline)).Error ?? (Keys.IsEmpty || review.IsOwnKeyNews ? await review.RunAsync(deadline) : null);

    /// <summary>The node may have missed that a key was made. All wrong keys together cause one look in an interval.</summary>
    private Task SeekAsync()
    {
        lock (_lock)
        {
            if (_sought is not var (at, _) || time.GetElapsedTime(at) > coordination.BucketRefreshInterval)
                _sought = (time.GetTimestamp(), catalog.SyncAsync(Now + coordination.ReplicaTimeout));
            return _sought.Value.Work;
        }
    }
}

/// <summary>Log messages about access keys: event ids 1800 to 1849. No text of a key is ever logged.</summary>
internal static partial class AccessLog
{
    [LoggerMessage(
        1801,
        LogLevel.Warning,
        "The configured administrator's key, {Id}, was withdrawn, and is not taken any more. Configure another one, or none")]
    public static partial void ConfiguredKeyWithdrawn(this ILogger logger, string id);

    [LoggerMessage(
        5132,
        LogLevel.Warning,
        "Kv:Access:AdminKey is the key {Id} here, but the key {Other}, configured earlier or on another node, has all rights too. "
        + "Below feature level 3, changing the setting revokes nothing: run 'kv keys remove' for the one that should not work")]
    public static partial void OtherConfiguredKey(this ILogger logger, string id, string other);

    [LoggerMessage(1802, LogLevel.Warning, "An Orleans client was cut off: it called a grain '{Type}', which is for the nodes alone")]
    public static partial void ClientCutOff(this ILogger logger, string type);
}
