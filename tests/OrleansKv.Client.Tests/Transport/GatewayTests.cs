using System.Collections.Concurrent;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Client.Fixtures;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Transport;

public sealed class GatewayTests
{
    /// <summary>An Orleans client binds each key to a gateway.</summary>
    [Fact]
    public async Task Calls_take_many_keys_in_turn_so_that_all_gateways_serve_them()
    {
        var keys = new ConcurrentQueue<long>();
        var coordinator = new ScriptedCoordinator { Script = static _ => Task.FromResult(new RequestError(KvErrorCode.StoreFull, "Full.")) };
        var factory = FakeGrainFactory.For((_, key) =>
        {
            keys.Enqueue(key);
            return coordinator;
        });
        await using var client = new KvClient(new KvClientOptions { Orleans = new KvOrleansOptions(), MaxRetries = 0 }, factory);
        for (var i = 0; i < 64; i++) await Assert.ThrowsAsync<KvException>(() => client.PutAsync("b", "k", default));
        Assert.Equal(32, keys.Distinct().Count());
        Assert.All(keys.GroupBy(key => key), key => Assert.Equal(2, key.Count()));
    }

    [Fact]
    public async Task A_call_that_its_caller_cancels_while_others_are_answered_changes_no_key()
    {
        var keys = new ConcurrentQueue<long>();
        var coordinator = new ScriptedCoordinator { Script = static _ => new TaskCompletionSource<RequestError>().Task };
        var factory = FakeGrainFactory.For((_, key) =>
        {
            keys.Enqueue(key);
            return coordinator;
        });
        await using var client = new KvClient(new KvClientOptions { Orleans = new KvOrleansOptions(), MaxRetries = 0 }, factory);
        using var caller = new CancellationTokenSource();
        var cancelled = client.GetAsync("b", "k", cancellationToken: caller.Token);
        coordinator.Script = static _ => Task.FromResult(new RequestError(KvErrorCode.StoreFull, "Full."));
        await Assert.ThrowsAsync<KvException>(() => client.PutAsync("b", "k", default));
        await caller.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        for (var i = 0; i < 32; i++) await Assert.ThrowsAsync<KvException>(() => client.PutAsync("b", "k", default));
        Assert.Equal(32, keys.Distinct().Count());
    }

    [Fact]
    public async Task A_retry_takes_a_new_key_in_case_all_used_keys_lead_to_one_silent_gateway()
    {
        var (keys, frozenKeys) = (new ConcurrentQueue<long>(), new HashSet<long>());
        var full = new ScriptedCoordinator { Script = static _ => Task.FromResult(new RequestError(KvErrorCode.StoreFull, "Full.")) };
        var frozen = new ScriptedCoordinator { Script = static _ => new TaskCompletionSource<RequestError>().Task };
        var factory = FakeGrainFactory.For((_, key) =>
        {
            keys.Enqueue(key);
            return frozenKeys.Contains(key) ? frozen : full;
        });
        var options = new KvClientOptions { Orleans = new KvOrleansOptions(), MaxRetries = 1, AttemptTimeout = TimeSpan.FromSeconds(2) };
        await using var client = new KvClient(options, factory);
        while (keys.Count < 32) await Assert.ThrowsAsync<KvException>(() => client.PutAsync("b", "k", default));
        frozenKeys.UnionWith(keys);

        var refusal = await Assert.ThrowsAnyAsync<KvException>(() => client.GetAsync("b", "k"));
        Assert.Contains("Full.", refusal.Message, StringComparison.Ordinal);
    }
}
