using OrleansKv.Client.Fixtures;
using OrleansKv.Client.Http.Documents;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Linearizable;

/// <summary>Revisions, outcomes, retries and updates against a real cluster.</summary>
[Collection(ClientClusters.Name)]
public sealed partial class LinearizableTests(ClientCluster cluster) : IClassFixture<ClientCluster>, IAsyncLifetime
{
    private const string Bucket = "linearizable";
    private static readonly byte[] One = [1], Two = [2];

    private readonly string _key = Guid.NewGuid().ToString("N");
    private readonly KvClient _other = cluster.Client(Way.Orleans);
    private readonly FaultyHandler _network = new();

    public static TheoryData<Way> Ways => [Way.Http, Way.Orleans];

    public async Task InitializeAsync() =>
        await _other.PutBucketAsync(Bucket, await _other.GetBucketAsync(Bucket) with { Consistency = KvConsistency.Linearizable });

    public async Task DisposeAsync() => await _other.DisposeAsync();

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Revisions_rise_and_a_repeat_gets_the_first_one(Way way)
    {
        await using var client = cluster.Client(way);
        async Task<long?[]> WriteAsync() =>
        [
            (await client.PutAsync(Bucket, _key, One, new() { IdempotencyKey = new string('p', 64) })).Revision,
            (await client.TouchAsync(Bucket, _key, TimeSpan.FromHours(1), new() { IdempotencyKey = "t" }))!.Revision,
            (await client.DeleteAsync(Bucket, _key, new() { IdempotencyKey = "d" })).Revision,
            (await client.IncrementAsync(Bucket, _key, 7, new() { Id = "i" })).Revision,
        ];
        var revisions = await WriteAsync();
        Assert.All(revisions.Zip(revisions.Skip(1)), static pair => Assert.True(pair.First < pair.Second));
        Assert.Equal(revisions, await WriteAsync());
        var read = await client.GetJsonAsync(Bucket, _key, ClientJson.Default.Int64);
        Assert.Equal((7, revisions[^1]), (read.Value, read.Revision));

        var stale = new KvPutOptions { Condition = KvCondition.HasRevision(revisions[0]!.Value) };
        await FailsAsync(KvCodes.PreconditionFailed, FailureOutcome.NotDone, client.PutAsync(Bucket, _key, One, stale));
        await IsInvalidAsync(client.PutAsync(Bucket, _key, One, new() { IdempotencyKey = new string('p', 65) }));
        await IsInvalidAsync(client.PutAsync(Bucket, _key, One, new() { IdempotencyKey = "" }));
    }

    [Fact]
    public async Task The_first_put_of_a_client_is_retried_and_does_not_undo_a_later_write()
    {
        await using var client = Faulty(Fault.AnswerIsLost);
        _network.Meanwhile.Enqueue(() => _other.PutAsync(Bucket, _key, Two));
        var written = await client.PutAsync(Bucket, _key, One);
        var read = await _other.GetAsync(Bucket, _key);
        Assert.Equal(Two, read.Value!.Bytes.ToArray());
        Assert.True(written.Revision < read.Revision);
    }

    [Fact]
    public async Task A_put_to_another_kind_of_bucket_is_not_retried()
    {
        await using var client = Faulty(Fault.AnswerIsLost);
        await FailsAsync(KvCodes.ClusterUnavailable, FailureOutcome.Unknown, client.PutAsync("plain", _key, One));
        var read = await _other.GetAsync("plain", _key);
        Assert.Equal((1, null), (read.Siblings.Length, read.Revision));
    }

    [Fact]
    public async Task A_lost_answer_changes_neither_the_winner_nor_the_loser()
    {
        await using var client = Faulty(Fault.AnswerIsLost, Fault.None, Fault.AnswerIsLost);
        var create = new KvPutOptions { Condition = KvCondition.Absent };
        await client.PutAsync(Bucket, _key, One, create);
        await FailsAsync(KvCodes.PreconditionFailed, FailureOutcome.NotDone, client.PutAsync(Bucket, _key, One, create));
    }

    [Theory]
    [InlineData(Fault.NoConnection, FailureOutcome.NotDone)]
    [InlineData(Fault.AnswerIsLost, FailureOutcome.Unknown)]
    public async Task The_outcome_covers_all_attempts(Fault first, FailureOutcome outcome)
    {
        await using var client = Faulty(first, Fault.NoConnection);
        await FailsAsync(KvCodes.ClusterUnavailable, outcome, client.IncrementAsync(Bucket, _key));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Concurrent_increments_and_updates_get_each_number_once(Way way)
    {
        await using var client = cluster.Client(way);
        var numbers = await Task.WhenAll(Enumerable.Range(0, 16).Select(async i => i % 2 == 0
            ? await client.IncrementAndGetAsync(Bucket, _key)
            : (await client.UpdateJsonAsync(Bucket, _key, static old => old + 1, ClientJson.Default.Int64)).Value));
        Assert.Equal(Enumerable.Range(1, 16).Select(static i => (long)i), numbers.Order());
    }

    [Fact]
    public async Task An_update_applies_once_after_a_conflict_and_a_lost_answer_and_keeps_type_and_expiry()
    {
        await _other.PutAsync(Bucket, _key, One);
        await using var client = Faulty(Fault.None, Fault.None, Fault.None, Fault.AnswerIsLost);
        _network.Meanwhile.Enqueue(() => _other.PutAsync(Bucket, _key, Two, new() { ContentType = "a/b", Ttl = TimeSpan.FromHours(1) }));
        await client.UpdateAsync(Bucket, _key, static old => [.. old!, 3]);
        var read = await _other.GetAsync(Bucket, _key);
        Assert.Equal(("0203", "a/b"), (Convert.ToHexString(read.Value!.Bytes.Span), read.Value.ContentType));
        Assert.InRange((read.Value.ExpiresAt - read.ReadAt)!.Value.TotalMinutes, 59, 61);
        await _other.UpdateAsync(Bucket, _key, static old => old);
        Assert.Equal(read.Value.ExpiresAt, (await _other.GetAsync(Bucket, _key)).Value!.ExpiresAt);

        _network.Expect(Fault.RequestIsLost, Fault.RequestIsLost);
        await FailsAsync(KvCodes.ClusterUnavailable, FailureOutcome.NotDone, client.UpdateAsync(Bucket, _key, static _ => null));
        await client.UpdateAsync(Bucket, _key, static _ => null);
        Assert.False((await _other.GetAsync(Bucket, _key)).IsFound);
    }

    [Fact]
    public async Task Updates_and_locks_refuse_other_buckets()
    {
        await IsInvalidAsync(_other.UpdateAsync("plain", _key, static _ => One));
        await IsInvalidAsync(_other.LockAsync("plain", _key));
        Assert.False((await _other.GetAsync("plain", _key)).IsFound);
    }

    private static Task IsInvalidAsync(Task call) => FailsAsync(KvCodes.InvalidArgument, FailureOutcome.NotDone, call);

    private static async Task FailsAsync(string code, FailureOutcome outcome, Task call)
    {
        var failure = await Assert.ThrowsAsync<KvException>(() => call);
        Assert.Equal((code, outcome), (failure.Code, failure.Outcome));
    }

    private KvClient Faulty(params Fault[] faults)
    {
        _network.Expect(faults);
        return new(new KvClientOptions { Endpoints = [cluster.Urls.Values.First()], CreateHttpHandler = () => _network, MaxRetries = 1 });
    }
}
