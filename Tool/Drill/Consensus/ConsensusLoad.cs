using System.Collections.Concurrent;
using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Tool.Drill.Consensus;

/// <summary>The clients of the linearizable story. Each client number makes one call at a time.</summary>
internal sealed class ConsensusLoad(CallRecorder recorder, DrillSettings settings)
{
    public const string NamePrefix = "name-";

    // The keys in use at one time. Only a few have values that expire, because expiry would excuse a lost write.
    private const int Slots = 16, Counters = 2, Expiring = 2;

    /// <summary>So many that a key is often left alone for the second that its value lives.</summary>
    private const int ExpiringKeysPerSlot = 24;

    /// <summary>A key is then left for a new one, so that general checkers can cope with its history.</summary>
    private const int CallsPerKey = 1_000;

    /// <summary>A client pauses for up to so long. That leaves the nodes some CPU, and bounds the history.</summary>
    private const int PauseMilliseconds = 100;

    private readonly int[] _calls = new int[Slots];
    private readonly ConcurrentDictionary<string, long> _revisions = new();
    private int _clients = settings.Connections;

    /// <summary>Calls from all nodes on a few shared keys, until it is stopped.</summary>
    public Task RunClientsAsync(CancellationToken stop) => Task.WhenAll(Enumerable.Range(0, settings.Connections).Select(async client =>
    {
        var random = new Random(unchecked((settings.Seed * DrillSettings.MaxConnections) + client));
        for (var number = 0; !stop.IsCancellationRequested; number++)
        {
            var slot = random.Next(Slots);
            var name = $"{slot}-{Interlocked.Increment(ref _calls[slot]) / CallsPerKey}";
            var key = slot < Counters ? $"counter-{name}"
                : slot < Counters + Expiring ? $"expiring-{name}-{random.Next(ExpiringKeysPerSlot)}"
                : $"register-{name}";
            var call = Choose(random, slot, key, $"{client}.{number}") with { Client = client };
            // With a longer timeout, all clients would spend a fault waiting for the keys that have no majority.
            var answer = await recorder.CallAsync(key, call, client % settings.Nodes, SendingOf(client / settings.Nodes), seconds: 2);
            if (answer.Revision is { } revision) _revisions[key] = revision;
            await Task.Delay(random.Next(PauseMilliseconds), CancellationToken.None);
        }
    }));

    /// <summary>All nodes try to create each name at the same moment. The names are spread evenly over the drill's time.</summary>
    public async Task RaceAsync(CancellationToken stop)
    {
        var (races, clock) = (new List<Task>(), Stopwatch.StartNew());
        for (var name = 0; name < settings.Names && !stop.IsCancellationRequested; name++)
        {
            var wait = (settings.Duration * name / settings.Names) - clock.Elapsed;
            if (wait > TimeSpan.Zero) await Task.Delay(wait, CancellationToken.None);
            for (var node = 0; node < settings.Nodes; node++)
                races.Add(recorder.CallAsync($"{NamePrefix}{name}", NewPut() with { IfAbsent = true }, node, SendingOf(name + node)));
        }

        await Task.WhenAll(races);
    }

    /// <summary>Writes so many keys through these nodes that each node of the cluster is the proposer of some.</summary>
    public Task<bool> ProbeAsync(int[] nodes, CancellationToken cancellationToken) => InsistAsync(
        Enumerable.Range(0, 12 * settings.Nodes).Select(static i => $"probe-{i}"), NewPut, nodes, cancellationToken);

    /// <summary>Reads every key, so that the history shows a lost last write too.</summary>
    public Task<bool> ReadBackAsync(int[] nodes, CancellationToken cancellationToken) => InsistAsync(
        recorder.Calls.Select(static call => call.Key).Distinct(),
        () => new KeyCall(CallKind.Read) { Client = Interlocked.Increment(ref _clients) }, nodes, cancellationToken);

    private static Sending SendingOf(int number) => (Sending)(number % 3);

    /// <summary>Calls each key until it answers. False if one has not in the time to settle.</summary>
    private async Task<bool> InsistAsync(IEnumerable<string> keys, Func<KeyCall> call, int[] nodes, CancellationToken cancellationToken)
    {
        var (clock, isInTime) = (Stopwatch.StartNew(), true);
        var atOnce = new ParallelOptions { MaxDegreeOfParallelism = 64, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(keys.Index(), atOnce, async (key, token) =>
        {
            while (isInTime
                && !CallRecorder.IsAnswered(await recorder.CallAsync(key.Item, call(), nodes[key.Index % nodes.Length], Sending.Once)))
            {
                if (clock.Elapsed > settings.SettleTime) isInTime = false;
                await Task.Delay(PauseMilliseconds, token);
            }
        });
        return isInTime;
    }

    private KeyCall NewPut()
    {
        var client = Interlocked.Increment(ref _clients);
        return new KeyCall(CallKind.Put) { Client = client, Value = $"{client}.0" };
    }

    private KeyCall Choose(Random random, int slot, string key, string value)
    {
        long? revision = _revisions.TryGetValue(key, out var seen) ? seen : null;
        var mayExpire = slot < Counters + Expiring;
        var put = new KeyCall(CallKind.Put) { Value = value, Expires = mayExpire && random.Next(2) == 0 };
        return random.Next(100) switch
        {
            < 35 => new KeyCall(CallKind.Read),
            _ when slot < Counters => new KeyCall(CallKind.Increment),
            < 50 when mayExpire => new KeyCall(CallKind.Touch) { Expires = put.Expires },
            < 70 => put with { IfRevision = revision },
            < 85 => put,
            < 94 => put with { IfAbsent = true },
            < 97 => new KeyCall(CallKind.Delete) { IfRevision = revision },
            _ => new KeyCall(CallKind.Delete),
        };
    }
}
