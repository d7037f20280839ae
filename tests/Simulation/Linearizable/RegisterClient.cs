using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Simulation.Workloads;
using OrleansKv.Simulation.World;
using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Simulation.Linearizable;

/// <summary>A client of linearizable buckets. It shares its links, and so their faults, with the plain client of its number.</summary>
internal sealed class RegisterClient(SimulatedWorld world, RegisterSender sender, ImmutableArray<string> buckets, int number)
{
    /// <summary>Clients move on to a new name so often. The old ones lie idle, so that they are reaped.</summary>
    private static readonly TimeSpan NameTime = TimeSpan.FromSeconds(2);

    private readonly Random _random = Randomness.Stream(world.Plan.Seed, $"register client {number}");
    private readonly ClientTraits _traits = ClientTraits.Create(Randomness.Stream(world.Plan.Seed, $"register traits {number}"));
    private readonly Dictionary<ObjectKey, long> _revisions = [];
    private readonly List<RegisterCall> _repeatable = [];
    private int _started;

    public async Task RunAsync()
    {
        while (_started++ < world.Plan.Operations && !world.IsSafetyOver)
        {
            var call = _repeatable.Count > 0 && _random.Chance(0.08) ? _random.Pick(_repeatable) : Next();
            var isRepeatable = call.IdempotencyKey is not null;
            if (isRepeatable) _repeatable.Add(call);
            var retries = isRepeatable ? _traits.Retries : 0;
            do
            {
                if (isRepeatable && _random.Chance(_traits.DuplicateShare)) _ = SendAsync(call);
                await Task.WhenAny(SendAsync(call), world.DelayAsync(_traits.Patience));
            }
            while (retries-- > 0 && !call.Answers.Any());
            // Clients wake at the same moments, so that their requests race.
            var beat = 2 * world.Plan.ThinkTime.Ticks;
            if (_random.Chance(0.5)) await world.DelayAsync(TimeSpan.FromTicks(beat - (world.Now.Ticks % beat)));
        }
    }

    private RegisterCall Next()
    {
        var (bucket, newest) = (_random.Pick(buckets), (int)(world.Now / NameTime));
        return _random.Next(3) switch
        {
            0 => Count(new ObjectKey(_random.Chance(0.8) ? buckets[0] : bucket, "counter")),
            1 => Change(new ObjectKey(bucket, $"value{_random.Next(3)}"), idShare: 0.5),
            // Without idempotency keys, whose answers would keep the tombstone.
            _ => Change(new ObjectKey(bucket, $"name{(_random.Chance(0.9) ? newest : _random.Next(newest + 1))}"), idShare: 0),
        };
    }

    /// <summary>The hot key: its answers fill pages.</summary>
    private RegisterCall Count(ObjectKey key) =>
        Call(key, new KeyCall(_random.Chance(0.85) ? CallKind.Increment : CallKind.Read), idShare: 0.75);

    private RegisterCall Change(ObjectKey key, double idShare)
    {
        long? seen = _revisions.TryGetValue(key, out var revision) ? revision : null;
        var put = new KeyCall(CallKind.Put) { Value = $"c{number}-{_started}", Expires = _random.Chance(0.2) };
        var request = _random.Next(12) switch
        {
            0 => put,
            1 or 2 => put with { IfAbsent = true },
            3 or 4 => put with { IfRevision = seen },
            5 => new KeyCall(CallKind.Delete),
            6 => new KeyCall(CallKind.Delete) { IfRevision = seen },
            7 => new KeyCall(CallKind.Touch) { Expires = true },
            _ => new KeyCall(CallKind.Read),
        };
        return Call(key, request, idShare);
    }

    private RegisterCall Call(ObjectKey key, KeyCall request, double idShare)
    {
        var id = request.Kind != CallKind.Read && _random.Chance(idShare) ? $"c{number}-{_started}" : null;
        TimeSpan? ttl = request.Expires ? TimeSpan.FromSeconds(_random.Next(1, 4)) : null;
        TimeSpan? timeout = _random.Chance(_traits.OwnTimeoutShare) ? TimeSpan.FromMilliseconds(_random.Pick([20, 200, 1_000])) : null;
        return new(key, request with { Client = number })
        {
            IdempotencyKey = id,
            Ttl = ttl,
            Timeout = timeout,
            IsCommand = id is null && timeout is null && _started % 2 == 0,
            Script = (_started % 6) switch { 0 => ScriptEffort.Small, 2 => ScriptEffort.Medium, _ => null },
        };
    }

    private async Task SendAsync(RegisterCall call)
    {
        var up = world.Nodes.Where(static node => node.IsUp).ToList();
        var node = _random.Pick(up.Count > 0 ? up : [.. world.Nodes]);
        if (world.Network.Send(SimulatedClient.NameOf(number), node.Name) is not { } delay) return;
        await world.DelayAsync(delay);
        if (node.IsUp && (await sender.SendAsync(node, call)).Revision is { } revision) _revisions[call.Key] = revision;
    }
}
