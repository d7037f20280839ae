using System.Net;
using OrleansKv.Access;
using OrleansKv.Admission.Gate;
using OrleansKv.Client.Api.Fakes;

namespace OrleansKv.Client.Api.Access;

/// <summary>A second protocol can use the access checks and the client limits without a web server.</summary>
public sealed class OneWayInTests
{
    private readonly FakeCluster _cluster = new();
    private readonly ManualTime _time = new();
    private readonly List<object?> _ranWith = [];

    [Fact]
    public async Task A_request_runs_only_with_the_right_and_its_key_goes_to_no_later_request()
    {
        _cluster.Keys = GateTests.KeyOf(new AccessGrant("b", AccessRights.Read));
        var gate = GateOf(new ClientLimits(0, 0, _time));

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
        var limits = new ClientLimits(0, 1_024, _time);
        var gate = GateOf(limits);
        Assert.Null(await SendAsync(gate, null, run: budget => limits.Spend(budget, 3_072)));

        Assert.Equal(Denial.RateLimited with { RetryAfter = TimeSpan.FromSeconds(2) }, await SendAsync(gate, null));
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.Null(await SendAsync(gate, null));
        Assert.Equal([null, null], _ranWith);
    }

    [Theory]
    [InlineData(true, AccessRights.Read | AccessRights.Delete, "a")]
    [InlineData(true, AccessRights.Read, "a", "b")]
    [InlineData(false, AccessRights.Read | AccessRights.Delete, "a", "b")]
    [InlineData(true, AccessRights.None, "c")]
    [InlineData(false, AccessRights.Read)]
    public void A_key_needs_every_right_on_every_bucket(bool isGranted, AccessRights rights, params string[] buckets)
    {
        var key = new AccessKey(
            "", "", "", default, null, [new("a", AccessRights.Read | AccessRights.Delete), new("b", AccessRights.Read)]);
        var denial = new Permission(AccessNeed.Key, buckets, rights).Check(AccessState.On, key);
        Assert.Equal(isGranted ? null : DenialKind.NoRight, denial?.Kind);
    }

    [Theory]
    [InlineData(AccessNeed.ReadAndWrite, "the right 'write' on the bucket 'a'", "a")]
    [InlineData(AccessNeed.Read, "the right 'read' on the bucket 'b'", "a", "b")]
    [InlineData(AccessNeed.AdministerAndDelete, "the rights 'delete' and 'administer' on the bucket 'a'", "a")]
    [InlineData(AccessNeed.Bucket, "any right on the bucket 'b'", "b")]
    [InlineData(AccessNeed.Monitor, "the right 'monitor' (--monitor)")]
    [InlineData(AccessNeed.AdministerCluster, "the right to administer the cluster (--admin)")]
    public void A_refusal_names_the_missing_right(AccessNeed need, string missing, params string[] buckets)
    {
        var key = new AccessKey("", "", "", default, null, [new("a", AccessRights.Read)]);
        Assert.Equal($"The access key lacks {missing}.", new Permission(need, buckets).Check(AccessState.On, key)!.Detail);
    }

    private AccessGate GateOf(ClientLimits limits) => new(AccessAnswersTests.AnswersOf(_cluster, _time), limits);

    private ValueTask<Denial?> SendAsync(
        AccessGate gate, string? key, AccessNeed need = AccessNeed.Read, Action<ClientBudget?>? run = null) =>
        gate.RunAsync(new ClientRequest(key, IPAddress.Loopback, new(need, "b")), admitted =>
        {
            _ranWith.Add(RequestContext.Get(PresentedKey.ContextName));
            run?.Invoke(admitted.Budget);
            return Task.CompletedTask;
        }, CancellationToken.None);
}
