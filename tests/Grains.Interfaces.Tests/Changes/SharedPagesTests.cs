namespace OrleansKv.Changes;

public sealed class SharedPagesTests
{
    private readonly ManualTime _time = new();
    private readonly List<(ChangesRequest Request, TaskCompletionSource<ChangePage> Answer, CancellationToken Token)> _requests = [];
    private readonly SharedPages _shared;

    public SharedPagesTests() => _shared = new(_time) { MaxFollowers = 100 };

    [Fact]
    public async Task Readers_with_one_cursor_share_one_request()
    {
        var readers = Enumerable.Range(0, 50).Select(_ => ReadAsync("c0")).ToList();
        Assert.Equal(49, _shared.Followers);

        Assert.Single(_requests).Answer.SetResult(PageOf("c1", "tea"));

        Assert.All(await Task.WhenAll(readers), static page => Assert.Equal(("c1", "tea"), (page.Next, page.Changes[0].Key)));
        Assert.Equal(0, _shared.Followers);
    }

    [Fact]
    public void Readers_share_nothing_across_cursors_scopes_and_queries_or_without_a_wait()
    {
        Task[] readers =
        [
            ReadAsync("c0"), ReadAsync("c1"), ReadAsync("c0", scope: "other"), ReadAsync("c0", seconds: 0), ReadAsync("c0", prefix: "p"),
            ReadAsync(ChangesRequest.Now), ReadAsync(ChangesRequest.Now),
        ];
        Assert.Equal(readers.Length, _requests.Count);
    }

    [Fact]
    public void Readers_beyond_the_limit_make_requests_of_their_own()
    {
        for (var i = 0; i < 103; i++) _ = ReadAsync("c0");
        Assert.Equal((100, 3), (_shared.Followers, _requests.Count));
    }

    [Fact]
    public async Task A_reader_that_comes_a_moment_late_gets_the_page_and_hears_that_there_may_be_more()
    {
        Task[] early = [ReadAsync("c0"), ReadAsync("c0")];
        _requests[0].Answer.SetResult(PageOf("c1", "tea"));
        await Task.WhenAll(early);

        Assert.Equal(("c1", true), await ReadAsync("c0") is var late ? (late.Next, late.More) : default);
        Task[] next = [ReadAsync("c1"), ReadAsync("c1")];
        Assert.False((await ReadAsync("c0")).More);
        _requests[1].Answer.SetResult(PageOf("c2", "milk"));
        await Task.WhenAll(next);
        Assert.False((await ReadAsync("c0")).More);

        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.False(ReadAsync("c0").IsCompleted);
    }

    [Fact]
    public async Task A_page_that_nobody_shared_is_not_kept()
    {
        var only = ReadAsync("c0");
        _requests[0].Answer.SetResult(PageOf("c1", "tea"));
        await only;
        Assert.False(ReadAsync("c0").IsCompleted);
    }

    [Fact]
    public async Task The_request_ends_with_its_last_reader_and_not_with_its_first()
    {
        using CancellationTokenSource first = new(), second = new();
        var (leader, follower) = (ReadAsync("c0", token: first.Token), ReadAsync("c0", token: second.Token));

        await first.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => leader);
        Assert.False(_requests[0].Token.IsCancellationRequested);

        await second.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => follower);
        Assert.True(_requests[0].Token.IsCancellationRequested);
    }

    [Fact]
    public async Task A_reader_waits_its_own_time_whether_the_shared_request_is_shorter_or_longer()
    {
        var (leader, patient) = (ReadAsync("c0", seconds: 5), ReadAsync("c0", seconds: 30));
        _ = ReadAsync("c0", seconds: 2);
        _time.Advance(TimeSpan.FromSeconds(1.5));
        await Eventually.TrueAsync(() => Task.FromResult(_requests.Count == 2), "the hasty reader asks by itself");
        Assert.InRange(_requests[1].Request.Wait.TotalSeconds, 0.1, 1);

        _time.Advance(TimeSpan.FromSeconds(3.5));
        _requests[0].Answer.SetResult(PageOf("c1"));
        Assert.Equal("c1", (await leader).Next);
        await Eventually.TrueAsync(() => Task.FromResult(_requests.Count == 3), "the patient reader asks again");
        Assert.Equal(("c1", 25, false), (_requests[2].Request.Since, _requests[2].Request.Wait.TotalSeconds, patient.IsCompleted));
    }

    [Fact]
    public async Task A_failure_reaches_all_readers_and_is_not_kept()
    {
        Task[] readers = [ReadAsync("c0"), ReadAsync("c0")];
        _requests[0].Answer.SetException(new TimeoutException());
        foreach (var reader in readers) await Assert.ThrowsAsync<TimeoutException>(() => reader);
        Assert.False(ReadAsync("c0").IsCompleted);
    }

    private static ChangePage PageOf(string next, params string[] keys) =>
        new(null, [.. keys.Select(static key => new Change(key, IsDeleted: false, []))], next, More: false);

    private Task<ChangePage> ReadAsync(
        string since, double seconds = 10, string scope = "", string? prefix = null, CancellationToken token = default) =>
        _shared.ReadAsync(scope, "b", new(since, prefix, Wait: TimeSpan.FromSeconds(seconds)), (request, cancellation) =>
        {
            var answer = new TaskCompletionSource<ChangePage>();
            _requests.Add((request, answer, cancellation));
            return answer.Task;
        }, token);
}
