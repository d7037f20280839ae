using System.Runtime.InteropServices;
using OrleansKv.Redis;

namespace OrleansKv.Coordination.Consensus;

/// <summary>The registers of <see cref="RegisterRecords.Scripts"/>. Safe on any thread.</summary>
internal sealed class ScriptRecords(TimeProvider time, CoordinationOptions options, Registers registers) : IScriptRecords
{
    public async Task<(RequestError? Error, byte[]? Value, long Revision)> ReadAsync(string key)
    {
        var (error, answer, _) = await RunAsync(key, RegisterOperation.Read);
        if (answer?.Content is not { } content) return (error, null, 0);
        return ValueChecksum.Verify(content)
            ? (null, ImmutableCollectionsMarshal.AsArray(content.Value), answer.Revision)
            : (new RequestError(KvErrorCode.QuorumNotMet, "A value did not match its checksum on arrival."), null, 0);
    }

    public async Task<RequestError?> WriteAsync(string key, byte[] value, long? ifRevision)
    {
        var put = new RegisterOperation(RegisterAction.Put)
        {
            Content = ValueChecksum.Create(ImmutableCollectionsMarshal.AsImmutableArray(value), null),
            Condition = ifRevision is { } held ? new Precondition(held == 0, held == 0 ? [] : [Register.TagOf(held)]) : null,
        };
        return (await RunAsync(key, put)).Error;
    }

    private Task<RegisterResult> RunAsync(string key, RegisterOperation operation) => registers.RunAsync(
        (RegisterRecords.Scripts, key), RegisterRecords.InternalN, operation, time.GetUtcNow() + options.RequestTimeout);
}
