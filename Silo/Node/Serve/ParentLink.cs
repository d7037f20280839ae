using OrleansKv.Ring;
using OrleansKv.Silo.Nodes;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Serve;

/// <summary>
/// What the process that started a node tells it: a word a line on the standard input, each answered with <see cref="Done"/> on the standard output. The end of the input stops the node, so that it does not
/// outlive that process.
/// </summary>
internal sealed class ParentLink(IServiceProvider services, SeverableNetwork network, TextReader input, TextWriter output)
{
    /// <summary>Cuts the node off from the others.</summary>
    public const string Cut = "cut";

    /// <summary>Mends that.</summary>
    public const string Heal = "heal";

    /// <summary>Is answered when client requests may enter through the node.</summary>
    public const string Ready = "ready";

    /// <summary>The answer; also said once when the node has started.</summary>
    public const string Done = "done";

    private const string Removed = "removed ";

    /// <summary>The version of the ring that has removed the node, when it says so instead of <see cref="Done"/>; null for any other line.</summary>
    public static long? RemovalIn(string? line) =>
        line?.StartsWith(Removed, StringComparison.Ordinal) == true && long.TryParse(line.AsSpan(Removed.Length), CultureInfo.InvariantCulture, out var version) ? version : null;

    /// <summary>Says that the node does not start because it was removed from the cluster, if that is so.</summary>
    public async Task TellRemovalAsync()
    {
        var node = services.GetRequiredService<ILocalSiloDetails>().Name;
        if (RemovedNode.Find(services.GetRequiredService<CurrentRing>().Snapshot, node) is { } removed)
            await output.WriteLineAsync(string.Create(CultureInfo.InvariantCulture, $"{Removed}{removed.Version}"));
    }

    /// <summary>Answers once the node has started. Returns when the input ends, also if that happens during the start.</summary>
    public async Task RunAsync(Task started)
    {
        var next = ReadWordAsync();
        if (await Task.WhenAny(started, next) == next && await next is null) return;
        await started;
        await output.WriteLineAsync(Done);
        for (; await next is { } word; next = ReadWordAsync())
        {
            if (word == Cut) network.Cut();
            if (word == Heal) network.Heal();
            if (word == Ready) await NodeReadiness.WaitAsync(services, services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping);
            await output.WriteLineAsync(Done);
        }
        network.Heal();
    }

    /// <summary>A read of the console blocks its thread, even an asynchronous one. The pool has too few threads for that.</summary>
    private Task<string?> ReadWordAsync() =>
        Task.Factory.StartNew(input.ReadLine, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
