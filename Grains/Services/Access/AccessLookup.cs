using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Coordination;
using OrleansKv.Replicas;
using OrleansKv.Telemetry;

namespace OrleansKv.Access;

/// <summary>
/// Reads and changes the access keys. They are one object in the bucket of bucket properties, and go the same ways: each node keeps all of
/// them, is told of changes, and reads them again when its copy has grown old.
/// </summary>
internal sealed class AccessLookup(
    Peers peers, BucketCatalog catalog, BucketLookup buckets, AccessOptions options, ILogger<AccessLookup> logger)
{
    /// <summary>Where they are; no bucket has a dollar sign.</summary>
    internal static readonly ObjectKey Object = new(BucketLookup.ReservedBucket, "$access");

    /// <summary>Keys that a cluster remembers, withdrawn ones too: it reads all of them at once.</summary>
    internal const int MaxKeys = 5_000;

    private const int MaxNameLength = 64;

    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();
    private Task<RequestError?>? _reading;
    private Task? _starting;

    /// <summary>When the last reading began; null: there was none.</summary>
    private long? _readAt;

    /// <summary>When an unknown key was last a reason to read; null: never.</summary>
    private long? _soughtAt;

    /// <summary>Whether a quorum has answered since the node started.</summary>
    private volatile bool _hasRead;

    /// <summary>
    /// Whether keys are in force, as far as this node knows. One with a new store has lost its disk perhaps, and knows nothing at first.
    /// </summary>
    public AccessState State =>
        !catalog.IsAll && !_hasRead ? AccessState.Unknown : Keys.IsOn ? AccessState.On : AccessState.Off;

    /// <summary>
    /// True when it is time to read the keys again. Each node does so, also one that knows of none: it may have missed the first.
    /// </summary>
    public bool IsStale
    {
        get
        {
            lock (_lock) return !_hasRead || IsOver(_readAt);
        }
    }

    private AccessCatalog Keys => catalog.Access;

    private DateTimeOffset Now => peers.Time.GetUtcNow();

    /// <summary>What a caller may do with a text, or without one.</summary>
    public async ValueTask<AccessAnswer> CheckAsync(string? text)
    {
        if (!_hasRead && State != AccessState.Off) await StartedAsync();
        if (State != AccessState.On || text is null) return new AccessAnswer(State, null);
        if (Keys.Find(text, Now) is { } key) return new AccessAnswer(AccessState.On, key);
        if (MayBeNew()) await ReadAsync();
        return new AccessAnswer(AccessState.On, Keys.Find(text, Now));
    }

    /// <summary>The answer of <see cref="CheckAsync"/> if that needs no other node; otherwise null. For use outside grains.</summary>
    public AccessAnswer? CheckAtOnce(string? text)
    {
        var state = State;
        if (!_hasRead && state != AccessState.Off) return null;
        if (state != AccessState.On || text is null) return new AccessAnswer(state, null);
        return KnownKey(text) is { } key ? new AccessAnswer(state, key) : null;
    }

    public AccessKey? KnownKey(string text) => Keys.Find(text, Now);

    /// <summary>Reads the keys from a quorum, once for all who ask meanwhile.</summary>
    public Task<RequestError?> ReadAsync()
    {
        lock (_lock)
        {
            if (_reading is { IsCompleted: false }) return _reading;
            _readAt = peers.Time.GetTimestamp();
            return _reading = ReadAgainAsync();
        }
    }

    public async Task<AccessReply> AddAsync(AccessKey key)
    {
        if (Check(key) is { } problem) return Failed(RequestRules.Invalid(problem));
        var deadline = Now + peers.Options.RequestTimeout;
        if (await ReadFromQuorumAsync(deadline) is { } error) return Failed(error);
        var others = Keys.All;
        if (!Keys.IsOn && WhyNotFirst(key) is { } early) return Refused(early);
        if (others.Any(other => other.Id == key.Id || (other.Name == key.Name && other.IsInForce(Now))))
            return Refused($"There is a key '{key.Name}' already.");
        if (others.Length >= MaxKeys)
            return Refused($"The cluster remembers {MaxKeys} keys, as many as it can. Those that expire are forgotten 30 days later.");
        return await ChangeAsync(key, deadline);
    }

    /// <summary>Withdraws a key for good.</summary>
    public async Task<AccessReply> WithdrawAsync(string id)
    {
        var deadline = Now + peers.Options.RequestTimeout;
        if (await ReadFromQuorumAsync(deadline) is { } error) return Failed(error);
        if (Keys.All.FirstOrDefault(key => key.Id == id && key.WithdrawnAt is null) is not { } withdrawn)
            return new AccessReply(null, null, true, []);
        if (!Keys.All.Any(key => key.Id != id && IsLasting(key)))
        {
            return Refused(
                "It is the last administrator's key that does not expire: make another one first, or nobody could make any more.");
        }

        // What it was for need not be known any more.
        return await ChangeAsync(withdrawn with { Hash = "", Grants = [], WithdrawnAt = Now }, deadline);
    }

    private static bool IsLasting(AccessKey key) =>
        key is { WithdrawnAt: null, ExpiresAt: null } && key.Allows(AccessNeed.AdministerCluster, null);

    private static string? Check(AccessKey key) =>
        key.Name.Length is 0 or > MaxNameLength || string.IsNullOrWhiteSpace(key.Name) || key.Name.Any(char.IsControl)
            ? $"name must be a text of 1 to {MaxNameLength} characters, none of them a control character."
            : AccessGrant.Check(key.Grants);

    private static AccessReply Failed(RequestError error) => new(error, null, false, []);

    private static AccessReply Refused(string reason) => new(null, reason, false, []);

    /// <summary>From the first key on everybody needs one, on every node.</summary>
    private string? WhyNotFirst(AccessKey key)
    {
        if (!IsLasting(key))
        {
            return "The first key must be an administrator's, and not expire: from then on everybody needs a key, "
                + "and nobody else could make one.";
        }

        return peers.Replicas.Ring.Nodes.FirstOrDefault(node => !peers.IsReachable(node)) is { } away
            ? $"Node {away} cannot be reached, and would go on without keys. Make the first one when all nodes are there."
            : null;
    }

    private async Task<AccessReply> ChangeAsync(AccessKey changed, DateTimeOffset deadline)
    {
        var outcome = await buckets.WriteObjectAsync(Object.Key, AccessDocument.Write(Keys.With(changed, Now)), deadline);
        if (outcome.Error is not null) return Failed(outcome.Error);
        Keys.Join([changed], Now);
        await buckets.TellAllAsync(Object.Key, ring => ring.AccessChangedAsync([changed]), deadline);
        return new AccessReply(null, null, false, [changed]);
    }

    /// <summary>
    /// Completes once the node has asked the others after its start, who tell it within milliseconds what it missed. One that is cut off
    /// goes on with what it knows.
    /// </summary>
    private Task StartedAsync()
    {
        lock (_lock) return _starting ??= StartAsync();

        async Task StartAsync()
        {
            var patience = Now + peers.Options.ReplicaTimeout;
            await ReadAsync();
            while (State == AccessState.Unknown && Now < patience) await Task.Delay(Look, peers.Time);
        }
    }

    /// <summary>
    /// Whether an unknown key is worth a look: the node may have missed that it was made. All wrong keys together cause one in an interval.
    /// </summary>
    private bool MayBeNew()
    {
        lock (_lock)
        {
            if (_reading is { IsCompleted: false }) return true;
            if (!IsOver(_soughtAt)) return false;
            _soughtAt = peers.Time.GetTimestamp();
            return true;
        }
    }

    private bool IsOver(long? since) => since is not { } at || peers.Time.GetElapsedTime(at) > peers.Options.BucketRefreshInterval;

    private async Task<RequestError?> ReadAgainAsync()
    {
        var isWhole = buckets.IsWhole;
        RequestError? error;
        try
        {
            error = await ReadFromQuorumAsync(Now + peers.Options.ReplicaTimeout);
        }
        catch (Exception exception)
        {
            error = new RequestError(KvErrorCode.QuorumNotMet, $"The access keys could not be read: {exception.Reason()}");
        }

        if (error is not null && isWhole && buckets.IsWhole) logger.AccessNotRead(error.Detail);
        return error;
    }

    /// <summary>
    /// Reads the keys from a quorum. Of two changes at once the later one has replaced the other there: who knows of more writes it again.
    /// </summary>
    private async Task<RequestError?> ReadFromQuorumAsync(DateTimeOffset deadline)
    {
        var (error, stored) = await buckets.ReadObjectAsync(Object.Key, deadline);
        if (error is not null) return error;
        var read = stored is null ? [] : AccessDocument.Read(stored.Content.Value.AsSpan());
        // The node keeps what it has learnt, for a start at which it is cut off.
        if (Keys.Join(read, Now)) _ = buckets.TellAsync(peers.Node, Object.Key, ring => ring.AccessChangedAsync([.. read]), deadline);
        if (options.Key is { } configured && Keys.Find(options.AdminKey!, Now) is null) logger.ConfiguredKeyWithdrawn(configured.Id);
        var news = Keys.Beyond(read);
        if (!news.IsEmpty)
        {
            if ((await buckets.WriteObjectAsync(Object.Key, AccessDocument.Write(Keys.All), deadline)).Error is { } refusal) return refusal;
            await buckets.TellAllAsync(Object.Key, ring => ring.AccessChangedAsync(news), deadline);
        }

        _hasRead = true;
        return null;
    }
}

/// <summary>The stored form of the access keys: a list in JSON.</summary>
internal static partial class AccessDocument
{
    public static ImmutableArray<byte> Write(ImmutableArray<AccessKey> keys) =>
        ImmutableCollectionsMarshal.AsImmutableArray(JsonSerializer.SerializeToUtf8Bytes([.. keys], AccessJson.Default.AccessKeyArray));

    /// <exception cref="JsonException">The bytes are not such a list.</exception>
    public static AccessKey[] Read(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize(bytes, AccessJson.Default.AccessKeyArray)
        ?? throw new JsonException("The stored access keys are not readable.");

    [JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
    [JsonSerializable(typeof(AccessKey[]))]
    private sealed partial class AccessJson : JsonSerializerContext;
}

/// <summary>Log messages about access keys: event ids 1800 to 1849. No text of a key is ever logged.</summary>
internal static partial class AccessLog
{
    [LoggerMessage(1800, LogLevel.Warning, "The access keys could not be read again: {Reason}; the known ones stay in force")]
    public static partial void AccessNotRead(this ILogger logger, string reason);

    [LoggerMessage(
        1801,
        LogLevel.Warning,
        "The configured administrator's key, {Id}, was withdrawn, and is not taken any more. Configure another one, or none")]
    public static partial void ConfiguredKeyWithdrawn(this ILogger logger, string id);

    [LoggerMessage(1802, LogLevel.Warning, "An Orleans client was cut off: it called a grain '{Type}', which is for the nodes alone")]
    public static partial void ClientCutOff(this ILogger logger, string type);
}
