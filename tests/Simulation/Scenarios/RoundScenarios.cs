using OrleansKv.Coordination.Consensus;
using OrleansKv.Simulation.Linearizable;
using OrleansKv.Simulation.World;
using OrleansKv.Tool.Drill.Linearizability;
using static OrleansKv.Simulation.Scenarios.Stage;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>Traps of the proposer's rounds, and their costs.</summary>
internal static class RoundScenarios
{
    /// <summary>Stricter than linearizability, by which a write with an unknown outcome may take effect at any later time.</summary>
    /// <remarks>C has missed the delete, so that a read goes to the proposer. A quorum read fences nothing.</remarks>
    public static async Task FenceAsync(Stage stage, KeyCall probe)
    {
        await HalfAcceptAsync(stage, missesDelete: stage.C);
        await stage.DoAsync(stage.B, probe);
        stage.Isolate(stage.C);
        await stage.PassAsync(3);
        stage.Expect((await stage.DoAsync(stage.A, Read)).Value is null, "a half-accepted write appeared after a request had missed it");
    }

    public static async Task FinishAsync(Stage stage, KeyCall probe)
    {
        await HalfAcceptAsync(stage);
        stage.Isolate(stage.C);
        await stage.DoAsync(stage.A, probe);
        stage.Isolate(stage.A);
        stage.Expect((await stage.DoAsync(stage.B, Read)).Value == "half", "a half-accepted write vanished after a request had seen it");
    }

    /// <summary>The former proposer has the right bytes under an old revision.</summary>
    public static async Task SameValueAsync(Stage stage)
    {
        await stage.PauseRepairAsync();
        await stage.DoAsync(stage.A, Put("same"));
        stage.Isolate(stage.A);
        await stage.DoAsync(stage.B, Put("same"));
        stage.Isolate();
        await stage.PassAsync(3);
        await stage.DoAsync(stage.A, Read);
    }

    public static async Task FastClockAsync(Stage stage)
    {
        await stage.Sender.SendAsync(stage.A, new RegisterCall(Key, Put("lease")) { Ttl = TimeSpan.FromMinutes(1) });
        stage.A.Clock.Offset = TimeSpan.FromSeconds(59);
        stage.Expect((await stage.DoAsync(stage.A, Read)).Value == "lease", "a value expired early");
        await stage.PassAsync(1);
        stage.Expect((await stage.DoAsync(stage.A, Read)).Value is null, "a value did not expire");
        stage.A.Kill();
        await stage.DoAsync(stage.B, Read);
    }

    public static async Task OldRepeatsAsync(Stage stage)
    {
        var calls = Enumerable.Range(0, 8 * AnswerPages.PageSize)
            .Select(static i => new RegisterCall(Key, Increment) { IdempotencyKey = $"id{i}" }).ToList();
        await SendAllAsync();
        stage.A.Kill();
        await SendAllAsync();
        stage.Expect(calls.All(static call => call.Answers.Count() == 2), "a request with an idempotency key failed");

        async Task SendAllAsync()
        {
            foreach (var some in calls.Chunk(8)) await Task.WhenAll(some.Select(call => stage.Sender.SendAsync(stage.C, call)));
        }
    }

    /// <summary>Three of five replicas cannot reach each other, so each proposes by itself, with the other two.</summary>
    public static async Task ThreeProposersAsync(Stage stage)
    {
        stage.Cut(stage.A, stage.B);
        stage.Cut(stage.A, stage.C);
        stage.Cut(stage.B, stage.C);
        await stage.PassAsync(5);
        SimulatedNode[] writers = [stage.A, stage.B, stage.C];
        foreach (var node in writers) await stage.DoAsync(node, Read);
        var end = stage.World.Now + TimeSpan.FromSeconds(4);
        await Task.WhenAll(writers.Select(async node =>
        {
            var (done, longest) = (0, TimeSpan.Zero);
            for (var last = stage.World.Now; stage.World.Now < end;)
            {
                var answer = await stage.TryAsync(node, Increment);
                if (stage.World.Now - last > longest) longest = stage.World.Now - last;
                if (answer.Outcome == CallOutcome.Ok) (done, last) = (done + 1, stage.World.Now);
            }
            stage.Expect(done >= 20 && longest.TotalSeconds < 2, $"{node.Name} starved: {done} writes in 4 s, and none for {longest}");
        }));
    }

    public static async Task FailoverAsync(Stage stage)
    {
        await stage.DoAsync(stage.C, Increment);
        stage.A.Kill(isHostGone: true);
        var killed = stage.World.Now;
        await stage.DoAsync(stage.C, Increment);
        stage.Expect(stage.World.Now - killed < TimeSpan.FromSeconds(3), $"the key took no write for {stage.World.Now - killed}");
    }

    public static async Task MissingKeysAsync(Stage stage)
    {
        for (var i = 0; i < 40; i++)
            await stage.Sender.InsistAsync(stage.B, Key with { Key = $"k{i}" }, i % 2 == 0 ? Read : Put("never") with { IfRevision = 1 });
        var promises = Enumerable.Range(0, stage.World.Ring.KeyRanges).Select(static range => RegisterRecords.PromiseOf(Key.Bucket, range));
        var left = stage.World.History.Stored.Select(static stored => stored.Key)
            .Where(static key => RegisterRecords.OwnerOf(key.Bucket) == Key.Bucket).Except(promises).Count();
        stage.Expect(left == 0, $"requests for missing keys left {left} records");
    }

    public static async Task NewTermAsync(Stage stage)
    {
        await stage.PauseRepairAsync();
        await stage.DoAsync(stage.A, Put("first"));
        await stage.A.StopAsync();
        await stage.A.EnsureRunningAsync();
        await stage.PassAsync(5);
        await stage.PauseRepairAsync();
        await ExpectWritesAsync(Put("never") with { IfRevision = 1 }, "promise", "promise", "promise");
        await ExpectWritesAsync(Put("second"), "key", "key", "key");
        await ExpectWritesAsync(Read);

        async Task ExpectWritesAsync(KeyCall request, params string[] expected)
        {
            var before = stage.World.History.Stored.Count;
            await stage.DoAsync(stage.A, request);
            var written = stage.World.History.Stored.Skip(before).Select(static stored => stored.Key.Key.Split('/')[0]).ToList();
            stage.Expect(written.SequenceEqual(expected), $"for a {request.Kind} the replicas wrote: {string.Join(", ", written)}");
        }
    }

    /// <summary>Leaves A cut off, with a write that only it has accepted. The others hold a tombstone.</summary>
    private static async Task HalfAcceptAsync(Stage stage, params SimulatedNode[] missesDelete)
    {
        await stage.PauseRepairAsync();
        await stage.DoAsync(stage.A, Put("first"));
        stage.Isolate(missesDelete);
        await stage.DoAsync(stage.A, new KeyCall(CallKind.Delete));
        stage.Isolate(stage.A);
        await stage.TryAsync(stage.A, Put("half"));
    }
}
