using System.Net;
using OrleansKv.Access;
using OrleansKv.Admission.Gate;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Api.Access;

public sealed class ClientLimitsTests
{
    private readonly ManualTime _time = new();

    [Fact]
    public void A_client_may_send_so_many_requests_in_a_second_and_is_told_how_long_to_wait_for_more()
    {
        var limits = new ClientLimits(10, 0, _time);
        var client = limits.BudgetOf("key", null);
        for (var i = 0; i < 10; i++) Assert.Null(limits.WaitOf(client));
        Assert.Equal(TimeSpan.FromMilliseconds(100), limits.WaitOf(client));
        Assert.Null(limits.WaitOf(limits.BudgetOf("other", null)));
        _time.Advance(TimeSpan.FromMilliseconds(100));
        Assert.Null(limits.WaitOf(client));
        Assert.NotNull(limits.WaitOf(client));
        _time.Advance(TimeSpan.FromHours(1));
        for (var i = 0; i < 10; i++) Assert.Null(limits.WaitOf(client));
        Assert.NotNull(limits.WaitOf(client));
    }

    [Fact]
    public void Addresses_without_a_key_are_told_apart_as_networks()
    {
        var limits = new ClientLimits(10, 0, _time);
        Assert.Same(Of("127.0.0.1"), Of("::ffff:127.0.0.1"));
        Assert.NotSame(Of("127.0.0.1"), Of("127.0.0.2"));
        Assert.Same(Of("fd00::1"), Of("fd00::2"));
        Assert.NotSame(Of("fd00::1"), Of("fd00:0:0:1::1"));

        ClientBudget Of(string address) => limits.BudgetOf(null, IPAddress.Parse(address));
    }

    [Fact]
    public void However_many_clients_come_so_many_are_remembered()
    {
        var limits = new ClientLimits(1, 0, _time);
        _time.Advance(TimeSpan.FromSeconds(2));
        for (var i = 0; i < ClientLimits.MaxClients; i++) limits.WaitOf(Of(i));
        Assert.Same(Of(-1), Of(-2));
        // Who has a key never shares with strangers.
        Assert.NotSame(Of(-1), limits.BudgetOf("key", new IPAddress(0)));
        Assert.NotSame(limits.BudgetOf("other", null), limits.BudgetOf("key", null));
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.NotSame(Of(-1), Of(-2));

        ClientBudget Of(int address) => limits.BudgetOf(null, new IPAddress((uint)address));
    }

    [Fact]
    public async Task Who_tries_keys_does_so_at_the_expense_of_the_address_and_nodes_are_not_asked_beyond_it()
    {
        await using var host = await ApiHost.StartAsync(new ApiOptions { ClientRequestsPerSecond = 1 }, time: _time);
        host.Cluster.Keys = GateTests.KeyOf(new AccessGrant("b", AccessRights.Read));
        Assert.Equal(HttpStatusCode.NotFound, await TryAsync(GateTests.Secret));
        var (tried, answer) = (0, HttpStatusCode.Unauthorized);
        while (answer == HttpStatusCode.Unauthorized) answer = await TryAsync($"wrong-{++tried}");
        Assert.Equal(HttpStatusCode.TooManyRequests, answer);
        Assert.DoesNotContain($"wrong-{tried}", host.Cluster.ShownKeys);
        Assert.Equal(HttpStatusCode.NotFound, await TryAsync(GateTests.Secret));

        async Task<HttpStatusCode> TryAsync(string key)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, "/v1/buckets/b/keys/k");
            request.Headers.Authorization = new("Bearer", key);
            return (await host.Client.SendAsync(request)).StatusCode;
        }
    }

    [Fact]
    public async Task Bytes_are_counted_as_they_are_sent_however_they_come()
    {
        await using var host = await ApiHost.StartAsync(new ApiOptions { ClientBytesPerSecond = 1_024 });
        using var put = new HttpRequestMessage(HttpMethod.Put, "/v1/buckets/b/keys/small") { Content = new ByteArrayContent(new byte[10]) };
        put.Headers.TransferEncodingChunked = true;
        Assert.Equal(HttpStatusCode.NoContent, (await host.Client.SendAsync(put)).StatusCode);

        for (var i = 0; i < 2; i++)
        {
            var sibling = new PutRequest(new ObjectKey("b", "siblings"), [.. new byte[51_200]], null, null, null, null, null);
            Assert.Null((await host.Cluster.PutAsync(sibling, CancellationToken.None)).Error);
        }
        using var head = new HttpRequestMessage(HttpMethod.Head, "/v1/buckets/b/keys/siblings");
        Assert.Equal(HttpStatusCode.MultipleChoices, (await host.Client.SendAsync(head)).StatusCode);
        Assert.Equal(HttpStatusCode.MultipleChoices, (await host.Client.GetAsync("/v1/buckets/b/keys/siblings")).StatusCode);
        using var waits = await host.Client.GetAsync("/v1/buckets/b/keys/small");
        Assert.Equal(HttpStatusCode.TooManyRequests, waits.StatusCode);
        Assert.InRange(waits.Headers.RetryAfter!.Delta!.Value.TotalSeconds, 50, 100);
    }

    [Fact]
    public async Task Too_many_requests_are_answered_429_and_too_many_bytes_too()
    {
        await using var host = await ApiHost.StartAsync(new ApiOptions { ClientRequestsPerSecond = 1 }, time: _time);
        Assert.Equal(HttpStatusCode.NotFound, (await host.Client.GetAsync("/v1/buckets/b/keys/k")).StatusCode);
        using var refused = await host.Client.GetAsync("/v1/buckets/b/keys/k");
        Assert.Equal((HttpStatusCode.TooManyRequests, TimeSpan.FromSeconds(1)), (refused.StatusCode, refused.Headers.RetryAfter!.Delta));
        Assert.Contains("too-many-requests", await refused.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.OK, (await host.Client.GetAsync("/health/live")).StatusCode);

        await using var other = await ApiHost.StartAsync(new ApiOptions { ClientBytesPerSecond = 1_024 });
        Assert.Equal(HttpStatusCode.NoContent, (await other.Client.PutAsync("/v1/buckets/b/keys/k", new ByteArrayContent(new byte[102_400]))).StatusCode);
        using var waits = await other.Client.GetAsync("/v1/buckets/b/keys/k");
        Assert.Equal(HttpStatusCode.TooManyRequests, waits.StatusCode);
        Assert.InRange(waits.Headers.RetryAfter!.Delta!.Value.TotalSeconds, 50, 100);
    }
}
