using System.Buffers.Text;
using System.Security.Cryptography;
using OrleansKv.DataTypes;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>What plain requests do with values that merge by themselves: they read them as JSON and delete them.</summary>
public sealed partial class CoordinatorGrain
{
    private const int TagBytes = 12;

    private async Task<GetResult> GetDataAsync(GetRequest request, DataTarget target)
    {
        if (DataGrain.CheckKey(request.Key) is { } badKey) return Failed(badKey);
        var (error, value) = await _data.ReadAsync(target);
        if (error is not null) return Failed(error);
        CoordinationMetrics.ReadFound(value is null ? 0 : 1);
        if (value is null) return new GetResult(null, [], null, null) { RingVersion = RingVersion };
        var json = ImmutableArray.Create(DataText.ValueOf(value));
        // A value has many parts, each written at a time of its own: who asks by the time gets it anew.
        var now = new HybridTimestamp(_peers.Time.GetUtcNow().ToUnixTimeMilliseconds() << HybridTimestamp.LogicalBits);
        var version = new VersionedValue(default, now, ValueChecksum.Create(json, DataText.MediaType));
        var tag = Base64Url.EncodeToString(SHA256.HashData(json.AsSpan()).AsSpan(0, TagBytes));
        return new GetResult(null, [version], null, tag) { RingVersion = RingVersion };
    }

    private async Task<PutResult> WriteDataAsync(DataTarget target, bool isPut, bool isConditional)
    {
        var type = OperationPlan.NameOf(target.Bucket.Type!.Value);
        var are = $"The values of the bucket are of the type '{type}'";
        if (isPut) return Refused(RequestRules.Invalid($"{are}: they are changed by operations, not written as a whole."));
        if (isConditional)
            return Refused(RequestRules.Invalid($"{are}, which takes no context and no condition: what is added meanwhile stays."));
        if (DataGrain.CheckKey(target.Key) is { } badKey) return Refused(badKey);
        return await _data.DeleteAsync(target, id: null) is { } error
            ? Refused(error)
            : new PutResult(null, null, null) { RingVersion = RingVersion };
    }
}
