using OrleansKv.Client.Transport;
using OrleansKv.Coordination;

namespace OrleansKv.Client.OverOrleans;

/// <summary>Makes the exceptions of what coordinators refuse or fail at: the same that the HTTP API leads to.</summary>
internal static class CoordinatorErrors
{
    /// <summary>A coordinator's error.</summary>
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
            IsCertainlyUndone = KvErrors.IsUndone(code, replicas.Length),
            MayPass = KvErrors.MayPassLater(status, code, replicas.Length),
        };
    }
}
