namespace OrleansKv.Redis;

/// <summary>Linearizable records that no client can name, for Lua scripts. A singleton of the silo. Every failure is a result.</summary>
internal interface IScriptRecords
{
    /// <summary>A missing record has no value, and the revision 0.</summary>
    Task<(RequestError? Error, byte[]? Value, long Revision)> ReadAsync(string key);

    Task<RequestError?> WriteAsync(string key, byte[] value, long? ifRevision);
}
