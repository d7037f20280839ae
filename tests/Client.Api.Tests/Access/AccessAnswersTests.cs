using OrleansKv.Access;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Fakes;

namespace OrleansKv.Client.Api.Access;

public sealed class AccessAnswersTests
{
    private readonly FakeCluster _cluster = new();
    private readonly ManualTime _time = new();
    private readonly AccessAnswers _answers;

    public AccessAnswersTests() => _answers = AnswersOf(_cluster, _time);

    [Fact]
    public async Task The_last_answer_stands_until_there_is_a_newer_one()
    {
        Assert.Equal(AccessState.Off, await StateAsync());
        foreach (var fault in new Func<ValueTask<AccessAnswer>>[] { static () => throw new TimeoutException(), NotKnown })
        {
            _cluster.AccessFault = fault;
            _time.Advance(TimeSpan.FromHours(1));
            Assert.Equal(AccessState.Off, await StateAsync());
        }

        _cluster.AccessFault = null;
        _cluster.Keys = GateTests.KeyOf(new AccessGrant("b", AccessRights.Read));
        _time.Advance(TimeSpan.FromHours(1));
        Assert.Equal(AccessState.On, await StateAsync());

        static ValueTask<AccessAnswer> NotKnown() => new(new AccessAnswer(AccessState.Unknown, null));
    }

    [Fact]
    public async Task Requests_do_not_wait_for_a_newer_answer()
    {
        await StateAsync();
        var later = new TaskCompletionSource<AccessAnswer>();
        _cluster.AccessFault = () => new(later.Task);
        _time.Advance(TimeSpan.FromSeconds(2));
        for (var i = 0; i < 3; i++) Assert.True(_answers.FindAsync(null, CancellationToken.None).IsCompletedSuccessfully);
        Assert.Equal(2, _cluster.ShownKeys.Count);
        later.SetResult(new AccessAnswer(AccessState.On, null));
        Assert.Equal(AccessState.On, await StateAsync());
    }

    [Fact]
    public async Task After_a_pause_they_wait_for_a_moment_because_much_may_have_changed()
    {
        await StateAsync();
        var never = new TaskCompletionSource<AccessAnswer>();
        _cluster.AccessFault = () => new(never.Task);
        _time.Advance(TimeSpan.FromMinutes(1));
        var waits = StateAsync();
        Assert.False(waits.IsCompleted);
        _time.Advance(TimeSpan.FromMilliseconds(100));
        Assert.Equal(AccessState.Off, await waits);
    }

    [Fact]
    public async Task However_many_wrong_keys_come_a_good_one_stays_known()
    {
        _cluster.Keys = GateTests.KeyOf(new AccessGrant("b", AccessRights.Read));
        Assert.NotNull((await _answers.FindAsync(GateTests.Secret, CancellationToken.None)).Key);
        for (var i = 0; i < 10_001; i++) Assert.Null((await _answers.FindAsync($"wrong-{i}", CancellationToken.None)).Key);
        _cluster.AccessFault = static () => throw new TimeoutException();
        Assert.NotNull((await _answers.FindAsync(GateTests.Secret, CancellationToken.None)).Key);
    }

    [Fact]
    public async Task Where_no_key_is_needed_nobodys_is_shown_to_the_nodes()
    {
        Assert.Equal(AccessState.Off, (await _answers.FindAsync("for-something-else", CancellationToken.None)).State);
        Assert.Null(Assert.Single(_cluster.ShownKeys));
    }

    internal static AccessAnswers AnswersOf(FakeCluster cluster, TimeProvider time)
    {
        var grains = new ClusterGrains(FakeGrainFactory.For((_, _) => cluster), new Lanes(1, TimeSpan.Zero, time));
        return new AccessAnswers(new OwnCoordinator(grains), time);
    }

    private async Task<AccessState> StateAsync() => (await _answers.FindAsync(null, CancellationToken.None)).State;
}
