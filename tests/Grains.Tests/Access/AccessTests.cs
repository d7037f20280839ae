using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Catalog;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Membership;
using OrleansKv.Replicas;
using OrleansKv.Services.Access;

namespace OrleansKv.Access;

/// <summary>Access keys, on three real silos: how they are made, and spread.</summary>
public sealed class AccessTests
{
    private static readonly AccessGrant Admin = new(null, AccessRights.Administer);

    [Fact]
    public async Task A_key_is_known_everywhere_at_once_and_a_node_that_was_away_learns_what_was_withdrawn()
    {
        // A node restarts with an empty store, and needs something to prove itself with.
        await using var kv = await KvTestCluster.StartAsync(3, static options => options with { Access = options.Access.WithPeerKey() });
        kv.EntersByNode = "Silo_0";
        Assert.All(await CheckAllAsync(kv, null), static answer => Assert.Equal(AccessState.Off, answer.State));

        // Nobody could make another one.
        var (ends, reads) = (New("ends", Admin), New("reads", new AccessGrant("b", AccessRights.Read)));
        Assert.NotNull((await AccessOf(kv).AddAsync(ends.Key with { ExpiresAt = DateTimeOffset.UtcNow.AddDays(1) })).Refusal);
        Assert.NotNull((await AccessOf(kv).AddAsync(reads.Key)).Refusal);

        var root = New("root", Admin);
        Assert.Null((await AccessOf(kv).AddAsync(root.Key)).Refusal);
        Assert.Null((await AccessOf(kv).AddAsync(reads.Key)).Refusal);
        Assert.All(await CheckAllAsync(kv, reads.Text), static answer => Assert.Equal(("reads", ""), (answer.Key?.Name, answer.Key?.Hash)));
        Assert.All(
            await CheckAllAsync(kv, AccessKeyText.Create()),
            static answer => Assert.Equal((AccessState.On, null), (answer.State, answer.Key)));
        await CheckOwnCallsAsync(kv.ServiceOf<ICoordinatorGrain>("Silo_0"), reads.Text);
        Assert.NotNull((await AccessOf(kv).AddAsync(New("reads", Admin).Key)).Refusal);
        Assert.NotNull((await AccessOf(kv).WithdrawAsync(root.Key.Id)).Refusal);
        Assert.True((await AccessOf(kv).WithdrawAsync("unknown")).IsUnknown);

        await kv.KillAsync("Silo_2");
        Assert.Null((await AccessOf(kv).WithdrawAsync(reads.Key.Id)).Refusal);
        await kv.RestartAsync("Silo_2");
        Assert.All(await CheckAllAsync(kv, reads.Text), static answer => Assert.Equal((AccessState.On, null), (answer.State, answer.Key)));
        Assert.Equal(["root"], (await AccessOf(kv).ListAsync()).Keys.Select(static key => key.Name));
    }

    [Fact]
    public async Task A_call_of_the_own_node_with_a_key_is_checked_and_takes_no_message_like_one_without()
    {
        var messages = 0;
        await using var kv = await KvTestCluster.StartAsync(1, configureSilo: (_, silo) => silo.AddIncomingGrainCallFilter(call =>
        {
            if (call.Grain is ICoordinatorGrain) Interlocked.Increment(ref messages);
            return call.Invoke();
        }));
        kv.EntersByNode = "Silo_0";
        var writes = New("writes", new AccessGrant("b", AccessRights.Write));
        foreach (var key in new[] { New("root", Admin).Key, writes.Key }) Assert.Null((await AccessOf(kv).AddAsync(key)).Refusal);
        var (own, put) = (kv.Service<ICoordinatorGrain>(), new PutRequest(new("b", "k"), [], null, null, null, null, null));
        // The first call of each coordinator is a message, which activates it.
        for (var i = 0; i < Environment.ProcessorCount; i++) await own.PutAsync(put with { Key = new("b", $"{i}") }, default);
        Assert.NotEqual(0, Interlocked.Exchange(ref messages, 0));

        RequestContext.Set(PresentedKey.ContextName, writes.Text);
        Assert.True(await own.PutAsync(put, default) is { Error: null, Context: null, ETag: null });
        await RefusedAsync(own.PutAsync(put with { Key = new("other", "k") }, default));
        await RefusedAsync(own.PutAsync(put with { Precondition = new(true, []) }, default));
        await RefusedAsync(own.GetAsync(new GetRequest(put.Key, null, null), default));
        await RefusedAsync(own.DeleteAsync(new DeleteRequest(put.Key, null, null, null, null), default));
        RequestContext.Set(PresentedKey.ContextName, AccessKeyText.Create());
        await RefusedAsync(own.PutAsync(put, default), isKnown: false);
        Assert.Equal(0, messages);

        static async Task RefusedAsync<T>(ValueTask<T> call, bool isKnown = true) =>
            Assert.Equal(isKnown, (await Assert.ThrowsAsync<AccessRefusedException>(call.AsTask)).IsKnown);
    }

    [Fact]
    public async Task A_key_that_one_node_is_started_with_is_in_force_on_all()
    {
        var (text, isConfigured) = (new string('s', 32), false);
        await using var kv = await KvTestCluster.StartAsync(
            3, configureSilo: (_, silo) =>
            {
                if (isConfigured) silo.Services.AddSingleton(new AccessOptions { AdminKey = text });
            });
        kv.EntersByNode = "Silo_0";
        await kv.KillAsync("Silo_2");
        isConfigured = true;
        await kv.RestartAsync("Silo_2");
        await Eventually.TrueAsync(
            async () => (await CheckAllAsync(kv, text)).All(static answer => answer.Key?.Allows(AccessNeed.AdministerCluster, null) is true),
            "all nodes know it");
    }

    [Fact]
    public async Task A_node_that_missed_the_first_key_finds_it_by_itself()
    {
        await using var kv = await StartWithDeafNodeAsync(deafToGossip: false);
        Assert.Null((await AccessOf(kv).AddAsync(New("root", Admin).Key)).Error);
        await Eventually.TrueAsync(
            () => Task.FromResult(kv.ServiceOf<AccessLookup>("Silo_2").State == AccessState.On), "it asks clients for a key");
        kv.EntersByNode = null;
        await Assert.ThrowsAsync<AccessRefusedException>(() => kv.GetAsync(new ObjectKey("b", "k")));
    }

    [Fact]
    public async Task A_new_key_works_at_once_where_it_was_missed_and_wrong_keys_cause_one_look_in_an_interval()
    {
        await using var kv = await StartWithDeafNodeAsync(deafToGossip: true);
        var (made, late, deaf) = (New("made", Admin), New("late", Admin), kv.ServiceOf<IGrainFactory>("Silo_2").GetGrain<IAccessGrain>(0));
        Assert.Null((await AccessOf(kv).AddAsync(New("root", Admin).Key)).Error);
        Assert.Single((await deaf.ListAsync()).Keys);
        Assert.Null((await AccessOf(kv).AddAsync(made.Key)).Error);
        Assert.Equal("made", (await deaf.CheckAsync(new PresentedKey(made.Text))).Key?.Name);
        Assert.Null((await AccessOf(kv).AddAsync(late.Key)).Error);
        Assert.Null((await deaf.CheckAsync(new PresentedKey(late.Text))).Key);
    }

    [Fact]
    public async Task A_key_is_found_by_its_text_alone_and_only_while_it_is_in_force()
    {
        await using var kv = await KvTestCluster.StartAsync(1);
        kv.EntersByNode = "Silo_0";
        var ((root, text), past, lookup) = (New("root", Admin), New("past", Admin), kv.Service<AccessLookup>());
        foreach (var key in new[] { root, past.Key with { ExpiresAt = DateTimeOffset.UtcNow.AddMinutes(-1) } })
            Assert.Single((await AccessOf(kv).AddAsync(key)).Keys);
        Assert.NotNull(lookup.KnownKey(text));
        Assert.All(
            [past.Text, text[..^1] + (text[^1] == '0' ? '1' : '0'), AccessKeyText.Create(), root.Id],
            other => Assert.Null(lookup.KnownKey(other)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Part", "long")]
    public async Task A_node_with_a_new_store_is_not_available_until_it_has_heard_of_the_keys(bool isConfigured)
    {
        var (text, isStarted) = (new string('s', 32), false);
        await using var kv = await KvTestCluster.StartAsync(
            2,
            static options => options with
            {
                Coordination = options.Coordination with { ReplicaTimeout = TimeSpan.FromSeconds(1) },
            },
            configureSilo: (_, silo) =>
            {
                if (isConfigured && isStarted) silo.Services.AddSingleton(new AccessOptions { AdminKey = text });
            });
        isStarted = true;
        foreach (var node in new[] { "Silo_0", "Silo_1" }) await kv.KillUnseenAsync(node);
        await kv.StartUnseenAsync("Silo_0");
        kv.EntersByNode = "Silo_0";
        // Clients try it again, here or at another node.
        await Assert.ThrowsAsync<SiloUnavailableException>(TryAsync);
        await kv.StartUnseenAsync("Silo_1");
        await Eventually.TrueAsync(async () => await Record.ExceptionAsync(TryAsync) is null, "most nodes are there");

        async Task TryAsync()
        {
            // With a key a call is checked as one from outside, also here.
            RequestContext.Set(PresentedKey.ContextName, text);
            await kv.GetAsync(new ObjectKey("b", "k"), timeout: TimeSpan.FromSeconds(1));
        }
    }

    /// <summary>Calls within the node that bring a key are checked as those from outside, also once its coordinators can be called without a message.</summary>
    private static async Task CheckOwnCallsAsync(ICoordinatorGrain own, string reads)
    {
        var (get, put) = (new GetRequest(new("b", "k"), null, null), new PutRequest(new("b", "k"), [], null, null, null, null, null));
        for (var i = 0; i <= Environment.ProcessorCount; i++) Assert.Null((await own.PutAsync(put, CancellationToken.None)).Error);
        RequestContext.Set(PresentedKey.ContextName, reads);
        Assert.Null((await own.GetAsync(get, CancellationToken.None)).Error);
        RequestContext.Set(PresentedKey.ContextName, reads);
        await Assert.ThrowsAsync<AccessRefusedException>(() => own.PutAsync(put, CancellationToken.None).AsTask());
        RequestContext.Clear();
    }

    /// <summary>
    /// Nobody can tell Silo_2 of a change. It can still ask, but only Silo_0: it would not wait for a second answer, and a late one could
    /// bring the next change.
    /// </summary>
    private static async Task<KvTestCluster> StartWithDeafNodeAsync(bool deafToGossip)
    {
        var isDeaf = false;
        var kv = await KvTestCluster.StartAsync(
            3,
            static options => options with { Coordination = options.Coordination with { BucketRefreshInterval = TimeSpan.FromHours(1) } },
            configureSilo: (node, silo) => silo.AddIncomingGrainCallFilter(call =>
                isDeaf && (call.Grain is IGossipGrain
                    ? deafToGossip
                    : node == "Silo_2" && call.MethodName is "SyncAsync" or "AcceptAsync" or "PromiseAsync")
                    ? throw new IOException("The call was lost.")
                    : call.Invoke())
                .AddOutgoingGrainCallFilter(call =>
                    isDeaf && node == "Silo_2" && $"{call.TargetId.Key}" == "Silo_1"
                    && call.InterfaceMethod.DeclaringType == typeof(ICatalogGrain)
                        ? throw new IOException("The call was lost.")
                        : call.Invoke()));
        (isDeaf, kv.EntersByNode) = (true, "Silo_0");
        return kv;
    }

    private static Task<AccessAnswer[]> CheckAllAsync(KvTestCluster kv, string? text)
    {
        var presented = text is null ? null : new PresentedKey(text);
        return Task.WhenAll(Enumerable.Range(0, 3)
            .Select(i => kv.ServiceOf<IGrainFactory>($"Silo_{i}").GetGrain<IAccessGrain>(0).CheckAsync(presented).AsTask()));
    }

    private static IAccessGrain AccessOf(KvTestCluster kv) => kv.Grains.GetGrain<IAccessGrain>(0);

    internal static (AccessKey Key, string Text) New(string name, params AccessGrant[] grants)
    {
        var text = AccessKeyText.Create();
        return (new AccessKey(AccessKeyText.IdOf(text), name, AccessKeyText.HashOf(text), DateTimeOffset.UtcNow, null, [.. grants]), text);
    }
}
