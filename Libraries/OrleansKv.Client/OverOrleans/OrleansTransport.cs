using System.Collections.Immutable;
using OrleansKv.Access;
using OrleansKv.Client.Hosting;
using OrleansKv.Client.Routing;
using OrleansKv.Client.Transport;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Listing;
using OrleansKv.Membership;
using OrleansKv.Primitives.Telemetry;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Client.OverOrleans;

/// <summary>Calls the grains: through the application's client, at the address that is empty, or through that of a node, at the node's name.</summary>
/// <param name="grains">The application's client; null when it has none for the nodes' cluster.</param>
/// <param name="nodes">Clients of single nodes, or null.</param>
/// <param name="owned">The same where the library keeps them; needed without the application's client.</param>
/// <param name="accessKey">The access key that goes with each call; null: none.</param>
internal sealed partial class OrleansTransport(
    IGrainFactory? grains, IKvNodeClients? nodes, NodeClientHosts? owned, string? accessKey = null) : IKvTransport
{
    private const string AnyNode = "";

    private readonly GatewayKeys _keys = new();

    public bool KnowsNodes => nodes is not null;

    public ImmutableArray<string> Endpoints { get; } = grains is null ? owned!.Nodes : [AnyNode];

    public string? AddressOf(string node) => nodes?.Find(node) is null ? null : node;

    public async Task<KvGetResult> GetAsync(string address, ObjectKey key, KvGetOptions options, CancellationToken cancellationToken)
    {
        var request = new GetRequest(key, options.R, options.Timeout, options.Sloppy);
        var part = options.IsPartial
            ? new DataPart([.. options.Field ?? []], options.Element, options.IsCount) { Limit = options.Limit, After = options.After }
            : null;
        var result = await (part is null
            ? CallAsync<ICoordinatorGrain, GetResult>(address, grain => grain.GetAsync(request, cancellationToken), cancellationToken)
            : CallAsync<IDataGrain, GetResult>(
                address, grain => grain.ReadPartAsync(request, part, cancellationToken), cancellationToken));
        if (result.Error is { } error)
            throw CoordinatorErrors.Of(error, result.RingVersion);
        ImmutableArray<KvValue> siblings = result.Siblings.IsDefault ? [] : [.. result.Siblings.Select(ValueOf)];
        return new KvGetResult(siblings, result.Context, result.ETag)
        {
            RingVersion = result.RingVersion,
            ReadAt = result.ReadAt,
            Revision = result.Revision,
        };
    }

    public async Task<KvWriteResult> PutAsync(string address, ObjectKey key, ImmutableArray<byte> value, KvPutOptions options, CancellationToken cancellationToken)
    {
        var request = new PutRequest(
            key, value, options.ContentType, options.Context, PreconditionOf(options.Condition), options.W, options.Timeout, options.Sloppy,
            options.Ttl)
        {
            IdempotencyKey = options.IdempotencyKey,
            IsKeyNew = options.IsKeyNew,
        };
        return ResultOf(await CallAsync<ICoordinatorGrain, PutResult>(address, grain => grain.PutAsync(request, cancellationToken), cancellationToken));
    }

    public async Task<KvWriteResult> DeleteAsync(string address, ObjectKey key, KvDeleteOptions options, CancellationToken cancellationToken)
    {
        var request = new DeleteRequest(key, options.Context, PreconditionOf(options.Condition), options.W, options.Timeout, options.Sloppy)
        {
            IdempotencyKey = options.IdempotencyKey,
            IsKeyNew = options.IsKeyNew,
        };
        return ResultOf(await CallAsync<ICoordinatorGrain, PutResult>(address, grain => grain.DeleteAsync(request, cancellationToken), cancellationToken));
    }

    public async Task<KvWriteResult?> TouchAsync(string address, ObjectKey key, TimeSpan ttl, KvTouchOptions options, CancellationToken cancellationToken)
    {
        var request = new TouchRequest(key, ttl, options.W, options.Timeout, options.Sloppy)
        {
            IdempotencyKey = options.IdempotencyKey,
        };
        var result = ResultOf(await CallAsync<ICoordinatorGrain, PutResult>(address, grain => grain.TouchAsync(request, cancellationToken), cancellationToken));
        return result.ETag is null ? null : result;
    }

    public async Task<KvUpdateResult> UpdateAsync(
        string address, ObjectKey key, KvOperation operation, KvUpdateOptions options, CancellationToken cancellationToken)
    {
        var request = new DataUpdate(
            key, OperationOf(operation), options.Id, options.W, options.Timeout, options.Sloppy, options.ReturnValue)
        {
            IsIdNew = options.IsKeyNew,
        };
        var result = await CallAsync<IDataGrain, DataResult>(
            address, grain => grain.SendAsync(request with { Ttl = options.Ttl }, cancellationToken), cancellationToken);
        if (result.Error is { } error)
            throw CoordinatorErrors.Of(error, result.RingVersion);
        return result.Value is { } value
            ? new KvUpdateResult(DataText.ValueOf(value))
            {
                RingVersion = result.RingVersion,
                Revision = result.Revision,
                ExpiresAt = value.ExpiresAt is { } expiry ? ExpiryTime.Of(expiry) : null,
            }
            : new KvUpdateResult { RingVersion = result.RingVersion };
    }

    public async Task<BucketProperties> GetBucketAsync(string address, string bucket, CancellationToken cancellationToken) =>
        PropertiesOf(await CallAsync<ICoordinatorGrain, BucketResult>(address, grain => grain.GetBucketAsync(bucket, cancellationToken), cancellationToken));

    public async Task<BucketProperties> PutBucketAsync(
        string address, string bucket, BucketProperties properties, CancellationToken cancellationToken)
    {
        var result = await CallAsync(
            address, (ICoordinatorGrain grain) => grain.PutBucketAsync(bucket, properties, cancellationToken), cancellationToken);
        return PropertiesOf(BucketCalls.Check(result, properties));
    }

    public async Task<BucketProperties> PatchBucketAsync(
        string address, string bucket, BucketChange change, CancellationToken cancellationToken)
    {
        var changed = await CallAsync(
            address, (ICoordinatorGrain grain) => grain.ChangeBucketAsync(bucket, change, cancellationToken), cancellationToken);
        return PropertiesOf(changed.Result);
    }

    public async Task<ListPage> ListBucketsAsync(string address, string? after, CancellationToken cancellationToken) =>
        PageOf(await CallAsync<IListingGrain, NamePage>(address, grain => grain.ListBucketsAsync(after, null, cancellationToken), cancellationToken));

    public async Task<KvPage<KvEntry>> ListValuesAsync(
        string address, string bucket, KvListOptions options, string? after, CancellationToken cancellationToken)
    {
        var request = await AwaitPageAsync(address, bucket, options, after, cancellationToken);
        var page = await CallAsync<IListingGrain, ValuePage>(
            address, grain => grain.ListValuesAsync(request, cancellationToken), cancellationToken);
        var error = page.Error is null ? null : CoordinatorErrors.Of(page.Error, 0);
        // With a token, the error is that of the listed key alone.
        if (error is not null && page.Next is null) throw error;
        return new([.. page.Keys.Select(listed => new KvEntry(listed.Key, [.. listed.Versions.Select(Listed)], error))], page.Next);
    }

    public async Task<ListPage> ListKeysAsync(string address, string bucket, KvListOptions options, string? after, CancellationToken cancellationToken)
    {
        var request = await AwaitPageAsync(address, bucket, options, after, cancellationToken);
        return PageOf(await CallAsync<IListingGrain, NamePage>(address, grain => grain.ListKeysAsync(request, cancellationToken), cancellationToken));
    }

    public async Task<RingTable> GetRingAsync(string address, CancellationToken cancellationToken)
    {
        var view = await CallAsync<IClusterGrain, RingView>(address, static grain => grain.GetRingAsync(), cancellationToken);
        return RingTable.Of(view.Version, view.N, [.. view.Ranges.Select(static range => range.PreferenceList)]);
    }

    public ValueTask DisposeAsync() => owned?.DisposeAsync() ?? default;

    private async Task<TResult> CallAsync<TGrain, TResult>(
        string address, Func<TGrain, ValueTask<TResult>> call, CancellationToken cancellationToken) where TGrain : IGrainWithIntegerKey
    {
        _keys.BeginSilence();
        try
        {
            var result = await CallAsync<TGrain, TResult>(address, (_, grain) => call(grain), cancellationToken);
            _keys.EndSilence();
            return result;
        }
        catch (Exception exception) when (exception is OperationCanceledException or { InnerException: TimeoutException })
        {
            _keys.LeaveLongSilence();
            throw;
        }
    }

    private async Task<TResult> CallAsync<TGrain, TResult>(
        string address, Func<IGrainFactory, TGrain, ValueTask<TResult>> call, CancellationToken cancellationToken)
        where TGrain : IGrainWithIntegerKey
    {
        // A node's client may have gone since the address was chosen, or not be connected yet: any other serves as well.
        var node = address == AnyNode ? null : nodes!.Find(address);
        if (node is null && grains is null)
            node = await owned!.AnyAsync(cancellationToken) ?? throw KvErrors.NotSent("no gateway could be connected to.", null);
        var grain = GrainAt<TGrain>(node);
        TraceParent.Send();
        if (accessKey is not null)
            RequestContext.Set(PresentedKey.ContextName, accessKey);
        try
        {
            return await call(node ?? grains!, grain).AsTask().WaitAsync(cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            throw;
        }
        catch (AccessRefusedException exception)
        {
            throw KvErrors.Refused(exception.IsKnown, exception.Message, exception);
        }
        catch (Exception exception) when (exception is OrleansException or TimeoutException or OperationCanceledException)
        {
            throw KvErrors.Broken(exception.Message, exception);
        }
        catch (Exception exception)
        {
            throw KvErrors.Internal($"The coordinator failed: {exception.Message}", exception);
        }
    }

    private TGrain GrainAt<TGrain>(IGrainFactory? node) where TGrain : IGrainWithIntegerKey
    {
        try
        {
            return node is not null ? node.GetGrain<TGrain>(0) : grains!.GetGrain<TGrain>(_keys.Next());
        }
        catch (Exception exception) when (exception is ArgumentException or InvalidOperationException)
        {
            // How Orleans says that no silo known to this client hosts the grain: the cluster is starting, or not connected yet.
            throw KvErrors.NotSent(exception.Message, exception);
        }
    }

    private static KvWriteResult ResultOf(PutResult result) => result.Error is { } error
        ? throw CoordinatorErrors.Of(error, result.RingVersion)
        : new KvWriteResult(result.Context, result.ETag) { RingVersion = result.RingVersion, Revision = result.Revision };

    private static BucketProperties PropertiesOf(BucketResult result) => result switch
    {
        { Error: { } error } => throw CoordinatorErrors.Of(error, 0),
        { Properties: { } properties } => properties,
        _ => throw KvErrors.Internal("The coordinator answered with neither properties nor an error.", null),
    };

    private static KvListedValue Listed(ValueContent content) => new(content.Value.AsMemory(), content.ContentType, ExpiryOf(content));

    private static ListPage PageOf(NamePage page) => page.Error is { } error ? throw CoordinatorErrors.Of(error, 0) : new ListPage(page.Names, page.Next);

    private static DataOperation OperationOf(KvOperation operation) => operation.Type switch
    {
        DataType.Counter => DataOperation.Increment(operation.Amount),
        DataType.Register => DataOperation.Assign(operation.Json!),
        DataType.Set => DataOperation.ChangeSet(operation.Added, operation.Removed),
        _ => DataOperation.ChangeMap(
            [
                .. operation.Fields.Where(static field => field.Value is not null)
                    .Select(static field => new FieldOperation(field.Key, OperationOf(field.Value!))),
            ],
            [.. operation.Fields.Where(static field => field.Value is null).Select(static field => field.Key)]),
    };

    private static Precondition? PreconditionOf(KvCondition? condition) => condition is null ? null : new Precondition(condition.MustBeAbsent, condition.ETags);

    private static KvValue ValueOf(VersionedValue version)
    {
        var content = version.Content;
        return new KvValue(
            content.Value.AsMemory(),
            content.ContentType ?? KvValue.DefaultContentType,
            // To the second, as HTTP tells it.
            DateTimeOffset.FromUnixTimeSeconds(version.Written.Time.ToUnixTimeSeconds()),
            ExpiryOf(content))
        {
            WrittenAt = version.Written.Time,
        };
    }

    private static DateTimeOffset? ExpiryOf(ValueContent content) =>
        content.ExpiresAt is { } expiry ? ExpiryTime.Of(expiry) : null;
}

/// <summary>Makes the exceptions of what coordinators refuse or fail at: the same that the HTTP API leads to.</summary>
internal static class CoordinatorErrors
{
    public static KvException Of(RequestError error, long ringVersion)
    {
        var code = Enum.IsDefined(error.Code) ? EnumText.Of(error.Code) : KvCodes.Internal;
        var status = KvErrors.StatusOf(code);
        var replicas = error.Replicas.IsDefault ? [] : error.Replicas;
        return new(status, code, error.Detail)
        {
            Needed = error.Needed,
            Got = error.Got,
            Replicas = replicas,
            RingVersion = ringVersion,
            IsCertainlyUndone = error.Outcome is { } outcome ? outcome == FailureOutcome.NotDone : KvErrors.IsUndone(code, replicas.Length),
            IsOfPlainBucket = error.Outcome is null && !replicas.IsEmpty,
            MayPass = KvErrors.MayPassLater(status, code, replicas.Length),
        };
    }
}
