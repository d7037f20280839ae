using System.Net;
using System.Reflection;
using OrleansKv.Access;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Client.Api.Routing;

namespace OrleansKv.Client.Api.Access;

/// <summary>A second protocol can use the access checks, the client limits and the coordinators without a web server.</summary>
public sealed class OneWayInTests
{
    private const BindingFlags Declared =
        BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static | BindingFlags.DeclaredOnly;

    private static readonly Assembly Api = typeof(AccessGate).Assembly;

    private readonly FakeCluster _cluster = new();
    private readonly ManualTime _time = new();
    private readonly List<object?> _ranWith = [];

    [Fact]
    public void Access_checks_limits_and_coordinators_reach_no_type_of_HTTP()
    {
        string?[] seam = [typeof(AccessGate).Namespace, typeof(ICoordinators).Namespace];
        Assert.Empty(HttpTypesBehind(Api.GetTypes().Where(type => seam.Contains(type.Namespace))));
        Assert.NotEmpty(HttpTypesBehind([typeof(FrontDoor)]));
    }

    [Fact]
    public async Task A_request_runs_only_with_the_right_and_its_key_goes_to_no_later_request()
    {
        _cluster.Keys = GateTests.KeyOf(new AccessGrant("b", AccessRights.Read));
        var gate = GateOf(new ClientLimits(new ApiOptions(), _time));

        Assert.Equal(DenialKind.NoKey, (await SendAsync(gate, null))?.Kind);
        Assert.Equal(DenialKind.NoKey, (await SendAsync(gate, "wrong"))?.Kind);
        Assert.Equal(DenialKind.NoRight, (await SendAsync(gate, GateTests.Secret, AccessNeed.Write))?.Kind);
        Assert.Null(await SendAsync(gate, GateTests.Secret));

        Assert.Equal([GateTests.Secret], _ranWith);
        Assert.Null(RequestContext.Get(PresentedKey.ContextName));
    }

    [Fact]
    public async Task A_client_that_has_spent_its_bytes_is_told_how_long_to_wait()
    {
        var limits = new ClientLimits(new ApiOptions { ClientBytesPerSecond = 1_024 }, _time);
        var gate = GateOf(limits);
        Assert.Null(await SendAsync(gate, null, run: budget => limits.Spend(budget, 3_072)));

        Assert.Equal(Denial.RateLimited with { RetryAfter = TimeSpan.FromSeconds(2) }, await SendAsync(gate, null));
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.Null(await SendAsync(gate, null));
        Assert.Equal([null, null], _ranWith);
    }

    private AccessGate GateOf(ClientLimits limits) => new(AccessAnswersTests.AnswersOf(_cluster, _time), limits);

    private ValueTask<Denial?> SendAsync(
        AccessGate gate, string? key, AccessNeed need = AccessNeed.Read, Action<ClientBudget?>? run = null) =>
        gate.RunAsync(new ClientRequest(key, IPAddress.Loopback, need, "b"), budget =>
        {
            _ranWith.Add(RequestContext.Get(PresentedKey.ContextName));
            run?.Invoke(budget);
            return Task.CompletedTask;
        }, CancellationToken.None);

    /// <summary>Follows fields, signatures and local variables through our own types.</summary>
    private static IEnumerable<Type> HttpTypesBehind(IEnumerable<Type> roots)
    {
        var (seen, open) = (new HashSet<Type>(), new Stack<Type?>(roots));
        while (open.TryPop(out var type))
        {
            if (type is null || !seen.Add(type)) continue;
            var members = type.Assembly == Api ? type.GetMembers(Declared) : [];
            foreach (var used in members.SelectMany(UsedBy).Concat([.. type.GenericTypeArguments, type.GetElementType(), type.BaseType]))
                open.Push(used);
        }
        return seen.Where(static type => type.Namespace?.Split('.').Intersect(["AspNetCore", "Http", "Problems"]).Any() == true);
    }

    private static IEnumerable<Type?> UsedBy(MemberInfo member) => member switch
    {
        FieldInfo field => [field.FieldType],
        MethodBase method => method.GetParameters().Select(static parameter => parameter.ParameterType)
            .Concat(method.GetMethodBody()?.LocalVariables.Select(static local => local.LocalType) ?? [])
            .Append((method as MethodInfo)?.ReturnType),
        _ => [member as Type],
    };
}
