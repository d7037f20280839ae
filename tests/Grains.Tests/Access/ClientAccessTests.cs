using System.Reflection;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.Core.Internal;
using OrleansKv.AntiEntropy;
using OrleansKv.Audit;
using OrleansKv.Changes;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Deletions;
using OrleansKv.Hosting;
using OrleansKv.Listing;
using OrleansKv.Logging;
using OrleansKv.Membership;
using OrleansKv.Partitions;
using OrleansKv.Reaping;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Semantics;
using OrleansKv.Services.Access.Clients;
using OrleansKv.Traffic;
using OrleansKv.Usage;

namespace OrleansKv.Access;

/// <summary>What a client that is connected to the gateways can call, on real silos with access keys.</summary>
public sealed class ClientAccessTests : IAsyncLifetime
{
    private static readonly ObjectKey Key = new("b", "k");

    /// <summary>Grains that each node has one of. Those of neither this kind nor another are a replica of a key range.</summary>
    private static readonly Type[] OfNodes =
    [
        typeof(IGossipGrain), typeof(INodeListGrain), typeof(IReapGrain), typeof(IAntiEntropyGrain), typeof(IRingGrain),
        typeof(IRingAgreementGrain), typeof(ISweepGrain), typeof(IJournalGrain), typeof(INodeUsageGrain),
        typeof(INodeAuditGrain), typeof(INodeTrafficGrain), typeof(IEvictionGrain),
    ];

    private static readonly GrainId Replica = GrainId.Create("keyrange", "0@Silo_0");

    /// <summary>The event of a client that was cut off.</summary>
    private const int CutOff = 1802;

    /// <summary>What is to become of a call that was let in, in Orleans' request context.</summary>
    private const string Fate = "test.fate";

    private const string Ends = "It ends where the grain would begin.";
    private const string IsHeld = "It is held until its client gives it up.";

    private readonly Dictionary<string, string> _keys = new(StringComparer.Ordinal);
    private readonly TaskCompletionSource _held = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _givenUp = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly LoggedEvents _events = new();
    private int _nodesAsked;
    private bool _hasReachedRing;
    private KvTestCluster _kv = null!;

    public async Task InitializeAsync()
    {
        _kv = await KvTestCluster.StartAsync(2, configureSilo: (_, silo) =>
        {
            silo.AddIncomingGrainCallFilter(SeeAsync);
            silo.Services.AddSingleton<ILoggerProvider>(_events);
        });
        await AddAsync("root", new AccessGrant(null, AccessRights.Administer));
        foreach (var (right, grant) in NeedTable.SingleRights) await AddAsync(right, grant);
    }

    public async Task DisposeAsync() => await _kv.DisposeAsync();

    [Fact]
    public async Task Every_method_of_a_grain_asks_a_client_for_what_the_documentation_says()
    {
        var table = NeedTable.Read("## Grain calls");
        var methods = typeof(IAccessGrain).Assembly.GetTypes()
            .Where(static type => type.IsInterface && type.IsAssignableTo(typeof(IGrain)))
            .SelectMany(static type => type.GetMethods())
            // It has no answer, and so nothing that could be refused.
            .Where(static method => method.GetCustomAttribute<OneWayAttribute>() is null).ToList();
        Assert.Equal(
            table.Select(static row => $"{row.Key}: {row.Value}"),
            methods.Where(static method => method.GetCustomAttribute<AllowClientsAttribute>() is not null)
                .Select(static method => $"{NameOf(method)}: {NeedTable.Words[method.GetCustomAttribute<AllowClientsAttribute>()!.Need]}")
                .Order(StringComparer.Ordinal));

        var wrong = new List<string>();
        var closed = _kv.ServiceOf<ClosedGrains>("Silo_0");
        foreach (var method in methods)
        {
            if (!IsOpen(method.DeclaringType!))
            {
                var isListed = table.ContainsKey(NameOf(method));
                if (isListed || !closed.Refuses(GrainOf(method.DeclaringType!).GetGrainId().Type.AsSpan())) wrong.Add($"{NameOf(method)}: open");
                continue;
            }

            var need = table.GetValueOrDefault(NameOf(method));
            await TryAsync(method, "no key", null, need == "nothing");
            await TryAsync(method, "a wrong key", AccessKeyText.Create(), need == "nothing");
            foreach (var right in NeedTable.SingleRights.Keys)
                await TryAsync(method, right, _keys[right], need is not null && NeedTable.LetsIn(need, right));
        }

        Assert.Empty(wrong);

        async Task TryAsync(MethodInfo method, string caller, string? key, bool isLetIn)
        {
            if (await IsLetInAsync(method, key) != isLetIn)
                wrong.Add($"{NameOf(method)} with {caller}: {(isLetIn ? "refused" : "let in")}");
        }
    }

    [Fact]
    public async Task A_key_that_may_only_write_learns_nothing_of_what_others_wrote()
    {
        Use(_keys["write"]);
        var written = await PutAsync(null);
        Assert.Equal((null, null, null), (written.Error, written.Context, written.ETag));
        Assert.True((await Assert.ThrowsAsync<AccessRefusedException>(() => PutAsync(new Precondition(true, [])))).IsKnown);
        Assert.Null(await IncrementAsync(withValue: false));
        Assert.True((await Assert.ThrowsAsync<AccessRefusedException>(() => IncrementAsync(withValue: true))).IsKnown);
        Use(_keys["root"]);
        Assert.True((await Assert.ThrowsAsync<AccessRefusedException>(() => PutAsync(null))).IsKnown);
        Use(null);
        Assert.False((await Assert.ThrowsAsync<AccessRefusedException>(() => PutAsync(null))).IsKnown);

        Use(_keys["read"]);
        var read = await _kv.Grains.GetGrain<ICoordinatorGrain>(0).GetAsync(new GetRequest(Key, null, null), CancellationToken.None);
        Assert.NotNull(read.ETag);
        Assert.Empty(await BucketsAsync());
        Use(_keys["list"]);
        Assert.Equal(["b"], await BucketsAsync());
    }

    [Fact]
    public async Task A_key_gets_the_sizes_of_only_those_buckets_that_it_may_list()
    {
        Use(_keys["list"]);
        Assert.Equal("b", Assert.Single((await _kv.Cluster.GetUsageAsync(["b", "hidden"])).Buckets).Bucket);
        await Assert.ThrowsAsync<AccessRefusedException>(async () => await _kv.Cluster.GetUsageAsync("hidden"));
    }

    [Fact]
    public async Task Buckets_that_a_key_may_not_see_are_passed_over_all_at_once()
    {
        Use(null);
        var inside = _kv.ServiceOf<IGrainFactory>("Silo_0").GetGrain<ICoordinatorGrain>(0);
        for (var i = 0; i < 8; i++)
        {
            var put = new PutRequest(new ObjectKey($"hidden-{i}", "k"), [1], null, null, null, null, null);
            Assert.Null((await inside.PutAsync(put, CancellationToken.None)).Error);
        }

        Use(_keys["read"]);
        _nodesAsked = 0;
        Assert.Empty((await _kv.Grains.GetGrain<IListingGrain>(0).ListBucketsAsync(null, 1, CancellationToken.None)).Names);
        Assert.Equal(2, _nodesAsked);
    }

    [Fact]
    public async Task What_Orleans_adds_to_every_grain_is_for_nobody()
    {
        foreach (var key in new[] { null, _keys["read"], _keys["root"] })
        {
            Use(key);
            var coordinator = _kv.Grains.GetGrain<ICoordinatorGrain>(0).AsReference<IGrainManagementExtension>();
            await Assert.ThrowsAsync<AccessRefusedException>(() => coordinator.DeactivateOnIdle().AsTask());
            await Assert.ThrowsAsync<AccessRefusedException>(() => coordinator.MigrateOnIdle().AsTask());
        }
    }

    [Fact]
    public async Task A_client_that_calls_a_grain_of_the_nodes_is_cut_off()
    {
        Use(_keys["root"]);
        RequestContext.Set(Fate, Ends);
        _ = Record.ExceptionAsync(async () => await _kv.Grains.GetGrain<IRingGrain>("Silo_0").GetTokensAsync());
        await Eventually.TrueAsync(() => Task.FromResult(_events.Ids.ContainsKey(CutOff)), "the client is cut off");
        Assert.False(_hasReachedRing);
    }

    [Fact]
    public void Grains_of_Orleans_that_steer_silos_are_closed()
    {
        var closed = _kv.ServiceOf<ClosedGrains>("Silo_0");
        var types = new[] { "management", "sys.svc.manifest", "sys.svc.silo-control", "worker" };
        Assert.Equal(["management", "sys.svc.silo-control"], types.Where(type => closed.Refuses(Encoding.UTF8.GetBytes(type))));
    }

    [Fact]
    public async Task A_client_can_give_up_a_call()
    {
        Use(_keys["read"]);
        RequestContext.Set(Fate, IsHeld);
        using var patience = new CancellationTokenSource();
        var read = _kv.Grains.GetGrain<ICoordinatorGrain>(0).GetAsync(new GetRequest(Key, null, null), patience.Token).AsTask();
        await _held.Task.WaitAsync(TimeSpan.FromSeconds(30));
        await patience.CancelAsync();
        await _givenUp.Task.WaitAsync(TimeSpan.FromSeconds(30));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => read);
    }

    [Fact]
    public async Task Only_a_key_that_may_monitor_sees_the_nodes()
    {
        foreach (var (right, key) in _keys)
        {
            Use(key);
            var view = await _kv.Grains.GetGrain<IClusterGrain>(0).GetClusterAsync();
            var mayMonitor = right is "root" or "administer the cluster" or "monitor";
            Assert.Equal((right, mayMonitor, mayMonitor), (right, view.Nodes.Length > 0, view.AnsweredBy.Length > 0));
            // Whoever may administer a bucket needs them.
            Assert.NotNull(view.Defaults);
        }
    }

    [Fact]
    public async Task Grains_of_an_application_are_called_as_before()
    {
        Use(null);
        Assert.NotEmpty(await _kv.Grains.GetGrain<IWorkerGrain>(0).GetSiloAsync());
    }

    /// <summary>Whether the grain that has this interface is open to clients.</summary>
    private static bool IsOpen(Type type) => typeof(RingGrain).Assembly.GetTypes()
        .Any(grain => grain.IsClass && grain.IsAssignableTo(type) && grain.IsAssignableTo(typeof(IOpenToClients)));

    private static string NameOf(MethodInfo method) => $"{method.DeclaringType!.Name}.{method.Name}";

    /// <summary>Stands in front of the product's check.</summary>
    private async Task SeeAsync(IIncomingGrainCallContext context)
    {
        var method = context.InterfaceMethod;
        if (method.DeclaringType == typeof(INodeListGrain)) Interlocked.Increment(ref _nodesAsked);
        // It goes to another activation of a stateless worker than the call itself, so that only its arrival can be seen.
        if (method.DeclaringType!.Name == "IGrainCallCancellationExtension") _givenUp.TrySetResult();
        var fate = RequestContext.Get(Fate) as string;
        if (fate == Ends)
        {
            _hasReachedRing |= method.DeclaringType == typeof(IRingGrain);
            await context.TargetContext.ActivationServices.GetRequiredService<ClientCallCheck>().InvokeAsync(new EndingCall(context));
            return;
        }

        if (fate == IsHeld && method.DeclaringType == typeof(ICoordinatorGrain))
        {
            _held.TrySetResult();
            await _givenUp.Task.WaitAsync(TimeSpan.FromSeconds(30));
        }

        await context.Invoke();
    }

    /// <summary>Calls a method with as good as nothing.</summary>
    private async Task<bool> IsLetInAsync(MethodInfo method, string? key)
    {
        var grain = GrainOf(method.DeclaringType!);
        Use(key);
        RequestContext.Set(Fate, Ends);
        var answer = method.Invoke(grain, [.. method.GetParameters().Select(static parameter => ArgumentOf(parameter.ParameterType))])!;
        var task = answer as Task ?? (Task)answer.GetType().GetMethod(nameof(ValueTask.AsTask))!.Invoke(answer, null)!;
        return await Record.ExceptionAsync(() => task) switch
        {
            AccessRefusedException => false,
            InvalidOperationException { Message: EndingCall.Message } => true,
            var other => throw new InvalidOperationException($"{NameOf(method)} was neither refused nor let in.", other),
        };
    }

    private IAddressable GrainOf(Type type) => type.IsAssignableTo(typeof(IGrainWithIntegerKey)) ? _kv.Grains.GetGrain(type, 0)
        : OfNodes.Contains(type) ? _kv.Grains.GetGrain(type, "Silo_0")
        : _kv.Grains.GetGrain(Replica, GrainInterfaceType.Create(type.GetCustomAttribute<AliasAttribute>()!.Alias));

    private static object? ArgumentOf(Type type) =>
        type == typeof(string) ? "b"
        : type == typeof(ObjectKey) ? Key
        : type == typeof(GetRequest) ? new GetRequest(Key, null, null)
        : type == typeof(PutRequest) ? new PutRequest(Key, [1], null, null, null, null, null)
        : type == typeof(BulkRequest) ? new BulkRequest("b", [])
        : type == typeof(DeleteRequest) ? new DeleteRequest(Key, null, null, null, null)
        : type == typeof(TouchRequest) ? new TouchRequest(Key, TimeSpan.FromHours(1))
        : type == typeof(DataUpdate) ? new DataUpdate(Key, DataOperation.Increment(1))
        : type == typeof(DataDelete) ? new DataDelete(Key)
        : type == typeof(DataRead) ? new DataRead(Key)
        : type == typeof(KeyListRequest) ? new KeyListRequest("b")
        : type == typeof(AppendRequest) ? new AppendRequest("b", "p", [new([1])])
        : type == typeof(TrimRequest) ? new TrimRequest("b", "p")
        : type == typeof(WaitRequest) ? new WaitRequest(new("b"), TimeSpan.Zero)
        : type.IsValueType ? Activator.CreateInstance(type)
        : null;

    private static void Use(string? key)
    {
        if (key is null) RequestContext.Remove(PresentedKey.ContextName);
        else RequestContext.Set(PresentedKey.ContextName, key);
    }

    private Task<PutResult> PutAsync(Precondition? precondition) => _kv.Grains.GetGrain<ICoordinatorGrain>(0).PutAsync(
        new PutRequest(Key, [.. Encoding.UTF8.GetBytes("x")], null, null, precondition, null, null), CancellationToken.None).AsTask();

    /// <summary>In a bucket that has no counters: what it is about is who may try.</summary>
    private async Task<DataValue?> IncrementAsync(bool withValue)
    {
        var update = new DataUpdate(Key, DataOperation.Increment(1), WithValue: withValue);
        return (await _kv.Grains.GetGrain<IDataGrain>(0).UpdateAsync(update, CancellationToken.None)).Value;
    }

    private async Task<IEnumerable<string>> BucketsAsync() =>
        (await _kv.Grains.GetGrain<IListingGrain>(0).ListBucketsAsync(null, null, CancellationToken.None)).Names;

    private async Task AddAsync(string name, AccessGrant grant)
    {
        var (key, text) = AccessTests.New(name, grant);
        Assert.Null((await _kv.ServiceOf<IGrainFactory>("Silo_0").GetGrain<IAccessGrain>(0).AddAsync(key)).Refusal);
        _keys[name] = text;
    }
}
