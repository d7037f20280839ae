using System.Collections.Concurrent;
using System.Text;

namespace OrleansKv.Benchmarks.Sick;

/// <summary>Gives each command a connection of its own, so that a slow one holds up no other.</summary>
internal sealed class RedisConnections : IDisposable
{
    public const int Port = 6379;

    // By process: connections to one that was killed are of no use.
    private readonly ConcurrentDictionary<int, ConcurrentStack<StreamReader>> _idle = [];

    /// <summary>Returns the text of the reply, or null for nil.</summary>
    /// <exception cref="IOException">The reply is an error.</exception>
    public async Task<string?> CallAsync(Host host, string command, CancellationToken token)
    {
        var idle = _idle.GetOrAdd(host.Server.Id, static _ => []);
        if (!idle.TryPop(out var reader)) reader = new StreamReader(await host.ConnectAsync(Port, token));
        try
        {
            await reader.BaseStream.WriteAsync(Encoding.ASCII.GetBytes($"{command}\r\n"), token);
            var reply = await reader.ReadLineAsync(token) switch
            {
                "$-1" => null,
                ['$', ..] => await reader.ReadLineAsync(token) ?? throw new EndOfStreamException(),
                ['+' or ':', .. var text] => text,
                var other => throw new IOException(other ?? "The connection was closed."),
            };
            idle.Push(reader);
            return reply;
        }
        catch
        {
            reader.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        foreach (var reader in _idle.Values.SelectMany(static idle => idle)) reader.Dispose();
    }
}
