using OrleansKv.Coordination.Quorums;

namespace OrleansKv.Coordination;

/// <summary>What plain requests do with values that merge by themselves: they read them as JSON and delete them.</summary>
internal sealed partial class CoordinatorGrain
{
    private async Task<GetResult> GetDataAsync(GetRequest request, DataTarget target) =>
        DataGrain.CheckKey(request.Key) is { } badKey ? Failed(badKey) : _data.ResultOf(await _data.ReadAsync(target));

    private async Task<PutResult> WriteDataAsync(DataTarget target, PutRequest request, bool isDelete)
    {
        var type = EnumText.Of(target.Bucket.Type!.Value);
        var are = $"The values of the bucket are of the type '{type}'";
        if (!isDelete) return Refused(RequestRules.Invalid($"{are}: they are changed by operations, not written as a whole."));
        if (request.Context is not null || request.Precondition is not null)
            return Refused(RequestRules.Invalid($"{are}, which takes no context and no condition: what is added meanwhile stays."));
        if (DataGrain.CheckKey(target.Key) is { } badKey) return Refused(badKey);
        return await _data.DeleteAsync(target, request.KeyOfRetries, request.MayBeRetry) is { } error
            ? Refused(error)
            : new PutResult(null, null, null) { RingVersion = RingVersion };
    }
}
