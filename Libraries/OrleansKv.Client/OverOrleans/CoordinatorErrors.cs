using OrleansKv.Client.Transport;
using OrleansKv.Coordination;

namespace OrleansKv.Client.OverOrleans;

/// <summary>Makes the exceptions of what coordinators refuse or fail at: the same that the HTTP API leads to.</summary>
internal static class CoordinatorErrors
{
    /// <summary>A coordinator's error.</summary>
    public static KvException Of(RequestError error, long ringVersion)
    {
        var code = CodeOf(error.Code);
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

    private static string CodeOf(KvErrorCode code) => code switch
    {
        KvErrorCode.InvalidArgument => KvCodes.InvalidArgument,
        KvErrorCode.PreconditionFailed => KvCodes.PreconditionFailed,
        KvErrorCode.ValueTooLarge => KvCodes.ValueTooLarge,
        KvErrorCode.TooManySiblings => KvCodes.TooManySiblings,
        KvErrorCode.BucketInUse => KvCodes.BucketInUse,
        KvErrorCode.QuorumNotMet => KvCodes.QuorumNotMet,
        KvErrorCode.DeadlineExceeded => KvCodes.DeadlineExceeded,
        KvErrorCode.StoreFull => KvCodes.StoreFull,
        KvErrorCode.Overloaded => KvCodes.Overloaded,
        KvErrorCode.PartlyDone => KvCodes.PartlyDone,
        KvErrorCode.ValueDamaged => KvCodes.ValueDamaged,
        _ => KvCodes.Internal,
    };
}
