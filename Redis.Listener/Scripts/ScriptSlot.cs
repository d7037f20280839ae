using System.Text;
using OrleansKv.Coordination;

namespace OrleansKv.Redis.Listener.Scripts;

/// <summary>
/// A linearizable record with a generation, and its newest scripts: so many, and as many KiB. The newest of all fits whatever its size.
/// Scripts that are added together share a compare-and-set. Safe for concurrent use.
/// </summary>
internal sealed class ScriptSlot(IScriptRecords records, string key, int capacity)
{
    public const int NameLength = 40;

    private const int MaxAttempts = 64;

    private readonly Lock _lock = new();
    private Content _pending = new(0, []);
    private TaskCompletionSource<RequestError?>? _next;
    private bool _isWriting;

    public async Task<(RequestError? Error, byte[]? Source)> FindAsync(string name, long generation)
    {
        var (error, bytes, _) = await records.ReadAsync(key);
        var held = Decode(bytes);
        return (error, held.Generation >= generation ? Array.Find(held.Scripts, script => script.Name == name)?.Source : null);
    }

    public Task<RequestError?> AddAsync(string name, byte[] source, long generation)
    {
        lock (_lock)
        {
            _pending = Join(new(generation, [new(name, source)]), _pending);
            if (!_isWriting) _ = Task.Run(DrainAsync);
            _isWriting = true;
            return (_next ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    private static Content Decode(byte[]? bytes)
    {
        if (bytes is null) return new(0, []);
        using var reader = new BinaryReader(new MemoryStream(bytes), Encoding.ASCII);
        var content = new Content(reader.ReadInt64(), new Script[reader.ReadInt32()]);
        foreach (ref var script in content.Scripts.AsSpan()) script = new(reader.ReadString(), reader.ReadBytes(reader.ReadInt32()));
        return content;
    }

    private static byte[] Encode(Content content)
    {
        var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes, Encoding.ASCII);
        writer.Write(content.Generation);
        writer.Write(content.Scripts.Length);
        foreach (var (name, source) in content.Scripts)
        {
            writer.Write(name);
            writer.Write(source.Length);
            writer.Write(source);
        }
        return bytes.ToArray();
    }

    private Content Join(Content added, Content held)
    {
        if (added.Generation != held.Generation) return added.Generation > held.Generation ? added : held;
        var (kept, bytes) = (new List<Script>(), 0);
        foreach (var script in added.Scripts.Concat(held.Scripts).DistinctBy(static script => script.Name).Take(capacity))
        {
            var size = kept.Count == 0 ? 0 : script.Source.Length;
            if (bytes + size > capacity * 1024) continue;
            kept.Add(script);
            bytes += size;
        }
        return added with { Scripts = [.. kept] };
    }

    private async Task DrainAsync()
    {
        while (Take() is (var added, { } done)) done.SetResult(await WriteAsync(added));
    }

    private (Content, TaskCompletionSource<RequestError?>?) Take()
    {
        lock (_lock)
        {
            var taken = (_pending, _next);
            (_isWriting, _pending, _next) = (_next is not null, new(0, []), null);
            return taken;
        }
    }

    private async Task<RequestError?> WriteAsync(Content added)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var (error, bytes, revision) = await records.ReadAsync(key);
            if (error is not null) return error;
            var held = Decode(bytes);
            if (held.Generation > added.Generation || (held.Generation == added.Generation && added.Scripts.All(held.Has))) return null;
            error = await records.WriteAsync(key, Encode(Join(added, held)), revision);
            // After a proposer's death, the next read tells what became of the write.
            if (error?.Code != KvErrorCode.PreconditionFailed && !(attempt == 0 && error?.Outcome == FailureOutcome.Unknown)) return error;
        }
        return new(KvErrorCode.Overloaded, "Too many scripts are being loaded.");
    }

    private sealed record Script(string Name, byte[] Source);

    private sealed record Content(long Generation, Script[] Scripts)
    {
        public bool Has(Script script) => Array.Exists(Scripts, held => held.Name == script.Name);
    }
}
