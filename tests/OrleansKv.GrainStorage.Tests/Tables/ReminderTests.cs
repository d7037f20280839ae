using OrleansKv.Client;

namespace OrleansKv.GrainStorage.Tables;

[Collection(TableCluster.Name)]
[Trait("Part", "long")]
public sealed class ReminderTests(TableCluster cluster) : IAsyncLifetime
{
    private static readonly GrainId Ada = GrainId.Create("user", "ada");

    private readonly Application _app = new();
    private IReminderTable _table = null!;

    public Task InitializeAsync() => (_table = cluster.Get<IReminderTable>(_app)).StartAsync();

    public Task DisposeAsync() => Task.CompletedTask;

    [Theory]
    [InlineData(0, 1)]
    [InlineData(31, 1)]
    [InlineData(32, 2)]
    public async Task A_reminder_is_replaced_with_a_new_tag_and_removed_only_with_that(int others, int keys)
    {
        var rest = await Task.WhenAll(Enumerable.Range(0, others).Select(i => AddAsync(Ada, $"{i}")));
        var (first, second) = (await AddAsync(Ada, "tea"), await AddAsync(Ada, "tea"));
        Assert.Equal(Show(second), Show((await _table.ReadRow(Ada, "tea"))!));
        Check([.. rest, second], await _table.ReadRows(Ada));
        Assert.Equal(keys, (await KeysAsync()).Count);

        Assert.False(await _table.RemoveRow(Ada, "tea", first.ETag!));
        Assert.False(await _table.RemoveRow(Ada, "Tea", second.ETag!));
        Assert.True(await _table.RemoveRow(Ada, "tea", second.ETag!));
        Assert.False(await _table.RemoveRow(Ada, "tea", second.ETag!));
        Assert.Null(await _table.ReadRow(Ada, "tea"));
        Check(rest, await _table.ReadRows(0, 0));
        Assert.Equal(Math.Min(others, 1), (await KeysAsync()).Count);
    }

    [Fact]
    public async Task Silos_that_fill_one_grain_at_once_lose_nothing_and_can_remove_it_all()
    {
        IReminderTable[] silos = [_table, cluster.Get<IReminderTable>(_app), cluster.Get<IReminderTable>(_app)];
        var all = await Task.WhenAll(Enumerable.Range(0, 45).Select(i => AddAsync(Ada, $"{i}", silos[i % 3])));
        Check(all, await _table.ReadRows(0, 0));
        foreach (var entry in (await _table.ReadRows(Ada)).Reminders)
            Assert.True(await _table.RemoveRow(Ada, entry.ReminderName, entry.ETag!));
        Check([], await _table.ReadRows(0, 0));
    }

    [Fact]
    public async Task Odd_and_long_ids_and_names_come_back_unchanged()
    {
        GrainId[] grains =
        [
            GrainId.Create("a/b", "c"), GrainId.Create("a", "b/c"), GrainId.Create("tëa", "../\0%2F?#😀" + new string('k', 5_000)),
            new(Ada.Type, new IdSpan([0xFF])), new(Ada.Type, new IdSpan([0xFE])), new(Ada.Type, new IdSpan([])),
        ];
        string[] names = ["", "../\\\0\"😀", new('n', 20_000)];
        var all = await Task.WhenAll(from grain in grains from name in names select AddAsync(grain, name));
        await Assert.ThrowsAsync<ArgumentException>(() => AddAsync(Ada, "\ud800"));
        Check(all, await _table.ReadRows(0, 0));
        foreach (var entry in all) Assert.Equal(Show(entry), Show((await _table.ReadRow(entry.GrainId, entry.ReminderName))!));
    }

    [Fact]
    public async Task A_range_leaves_out_its_beginning_includes_its_end_and_wraps_around()
    {
        var grains = Enumerable.Range(0, 40).Select(i => GrainId.Create("user", $"{i}")).OrderBy(id => id.GetUniformHashCode());
        var all = await Task.WhenAll(grains.Select(grain => AddAsync(grain, "tea")));

        await Task.WhenAll(from first in Enumerable.Range(0, 40) from count in Enumerable.Range(1, 40) select CheckAsync(first, count));
        // Alone, a narrow range lists only a part of the table.
        foreach (var first in new[] { 0, 17, 38 }) await CheckAsync(first, 4);
        Check([all[5]], await _table.ReadRows(HashOf(5) - 1, HashOf(5)));
        Check(all, await _table.ReadRows(0, uint.MaxValue));

        uint HashOf(int index) => all[index % 40].GrainId.GetUniformHashCode();

        async Task CheckAsync(int first, int count) => Assert.Equal(
            Enumerable.Range(first + 1, count).Select(HashOf).Order(),
            (await _table.ReadRows(HashOf(first), HashOf(first + count))).Reminders
                .Select(static entry => entry.GrainId.GetUniformHashCode()).Order());
    }

    [Fact]
    public async Task Reads_that_arrive_during_a_listing_share_the_next_one_and_see_all_earlier_writes()
    {
        var (old, network, requests) = (await AddAsync(Ada, "old"), new AnswerHook(), 0);
        var (listed, release) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new TaskCompletionSource());
        network.OnAnswer = (_, _) =>
        {
            Interlocked.Increment(ref requests);
            listed.TrySetResult();
            return release.Task;
        };
        var reader = cluster.Get<IReminderTable>(_app.Through(network));
        using var impatience = new CancellationTokenSource();
        var early = reader.ReadRows(0, 0);
        await listed.Task;
        var added = await AddAsync(Ada, "new");
        await _table.RemoveRow(Ada, "old", old.ETag!);

        var cancelled = reader.ReadRows(0, 0, impatience.Token);
        var late = Task.WhenAll(Enumerable.Range(0, 200).Select(_ => reader.ReadRows(0, 0)));
        await impatience.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        release.SetResult();
        await early;
        Assert.All(await late, rows => Check([added], rows));
        Assert.InRange(requests, 2, 100);
    }

    [Fact]
    public async Task A_failed_listing_fails_its_read_and_not_the_next()
    {
        var added = await AddAsync(Ada, "tea");
        var network = new AnswerHook { OnAnswer = static (_, _) => throw new InvalidOperationException() };
        var reader = cluster.Get<IReminderTable>(_app.Through(network));
        await Assert.ThrowsAnyAsync<Exception>(() => reader.ReadRows(0, 0));
        network.OnAnswer = null;
        Check([added], await reader.ReadRows(0, 0));
    }

    [Fact]
    public async Task A_write_whose_answer_is_lost_succeeds_and_does_not_undo_the_next_one()
    {
        var (network, newer) = (new AnswerHook(), new ReminderEntry());
        var other = cluster.Get<IReminderTable>(_app.Through(network));
        network.LoseAcknowledgement(async () => newer = await AddAsync(Ada, "tea"));
        await AddAsync(Ada, "tea", other);
        Check([newer], await _table.ReadRows(Ada));

        network.LoseAcknowledgement(async () => newer = await AddAsync(Ada, "tea"));
        Assert.True(await other.RemoveRow(Ada, "tea", newer.ETag!));
        Check([newer], await _table.ReadRows(Ada));
    }

    [Fact]
    public async Task The_clusters_of_a_service_share_reminders_and_other_services_do_not()
    {
        var stranger = cluster.Get<IReminderTable>(_app with { Service = $"{_app.Service}/reminders/0" });
        var (own, foreign) = (await AddAsync(Ada, "tea"), await AddAsync(Ada, "tea", stranger));
        Check([own], await cluster.Get<IReminderTable>(_app with { Cluster = "green" }).ReadRows(0, 0));
        await _table.TestOnlyClearTable();
        Check([], await _table.ReadRows(0, 0));
        Check([foreign], await stranger.ReadRows(0, 0));
    }

    [Fact]
    public async Task An_unreadable_value_is_logged_and_harms_only_its_grain()
    {
        await AddAsync(Ada, "tea");
        await cluster.Client.PutAsync(_app.Bucket, Assert.Single(await KeysAsync()), "{}"u8.ToArray());
        Check([await AddAsync(GrainId.Create("user", "alan"), "tea")], await _table.ReadRows(0, 0));
        Assert.Single(_app.Log.Entries, static entry => entry.Event.Id == 6402);
    }

    private static object Show(ReminderEntry entry) =>
        (entry.GrainId, entry.GrainId.GetUniformHashCode(), entry.ReminderName, $"{entry.StartAt:O}", entry.Period, entry.ETag);

    private static void Check(ReminderEntry[] expected, ReminderTableData read) => Assert.Equal(
        expected.OrderBy(static entry => entry.ETag).Select(Show), read.Reminders.OrderBy(static entry => entry.ETag).Select(Show));

    private ValueTask<List<string>> KeysAsync() =>
        cluster.Client.ListKeysAsync(_app.Bucket, new KvListOptions { Prefix = _app.Service }).ToListAsync();

    private async Task<ReminderEntry> AddAsync(GrainId grain, string name, IReminderTable? table = null)
    {
        var entry = new ReminderEntry { GrainId = grain, ReminderName = name, StartAt = DateTime.UtcNow, Period = TimeSpan.MaxValue };
        entry.ETag = await (table ?? _table).UpsertRow(entry);
        return entry;
    }
}
