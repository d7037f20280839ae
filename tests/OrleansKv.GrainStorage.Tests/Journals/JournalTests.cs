using System.Security.Cryptography;
using Orleans.EventSourcing;
using OrleansKv.GrainStorage.Applications;
using OrleansKv.GrainStorage.Tables;
using OrleansKv.Providers;

namespace OrleansKv.GrainStorage.Journals;

[Collection(TableCluster.Name)]
public sealed class JournalTests(TableCluster store) : IAsyncLifetime
{
    private const string Bucket = "orleans-journals";

    private readonly OrleansApp _app = new(store.ConnectionString);

    private string Partition => $"{_app.Service}/journals/notebook%2Fa";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _app.DisposeAsync();

    [Fact]
    public async Task Events_outlive_their_activation_and_any_range_of_them_is_read()
    {
        var (notebook, random, all) = (await StartAsync(), new Random(1), new List<string>());
        for (var i = 0; i < 40; i++)
        {
            string[][] calls = [.. Enumerable.Range(0, random.Next(1, 4)).Select(_ => NewNotes(all, random.Next(random.Next(1, 60))))];
            Assert.Equal(all.Count, await notebook.WriteAsync(calls));
        }

        await notebook.LeaveAsync();
        await ExpectAsync(notebook, all);
        for (var i = 0; i < 60; i++)
        {
            var from = random.Next(all.Count + 1);
            var to = random.Next(from, all.Count + 1);
            Assert.Equal(all[from..to], await notebook.RetrieveAsync(from, to));
        }

        Assert.Empty(_app.Warnings);
    }

    [Fact]
    public async Task A_confirmation_waits_for_events_that_need_several_entries()
    {
        var (notebook, all) = (await StartAsync(), Enumerable.Range(0, 12).Select(static _ => Noise(100_000)).ToList());
        Assert.Equal(12, await notebook.WriteAsync([.. all.Chunk(1)]));
        Assert.Equal(all, await notebook.RetrieveAsync(0, 12));
        Assert.Equal(20_012, await notebook.WriteAsync(NewNotes(all, 20_000)));
        await ExpectAsync(await StartAsync(), all);
    }

    [Fact]
    public async Task A_call_that_is_too_large_is_refused_and_leaves_the_grain_as_it_was()
    {
        var notebook = await StartAsync();
        var refusal = await Assert.ThrowsAnyAsync<Exception>(() => notebook.WriteAsync(["small", Noise(3 << 20)]));
        Assert.Contains("None was raised", refusal.Message, StringComparison.Ordinal);
        await notebook.WriteAsync(["next"]);
        await ExpectAsync(notebook, ["next"]);
    }

    [Fact]
    public async Task Of_two_activations_at_one_version_only_one_wins()
    {
        var (one, other, won) = (await StartAsync(), await StartAsync(), new List<string>());
        for (var round = 0; round < 20; round++)
        {
            await Task.WhenAll(one.ReadAsync(), other.ReadAsync());
            var results = await Task.WhenAll(one.TryWriteAsync($"one {round}"), other.TryWriteAsync($"other {round}"));
            Assert.NotEqual(results[0], results[1]);
            won.Add(results[0] ? $"one {round}" : $"other {round}");
        }

        await one.WriteAsync(["first"]);
        await other.WriteAsync(["second"]);
        await ExpectAsync(one, [.. won, "first", "second"]);
    }

    [Fact]
    public async Task An_event_whose_answers_are_lost_is_stored_once_and_the_grain_hears_of_the_outage()
    {
        var notebook = await StartAsync();
        _app.Network.OnAnswer = request =>
            Network.IsAppend(request) && _app.Seen.Of<ConnectionIssue>("issues").Count < 2 ? Network.Break() : Task.CompletedTask;
        Assert.True(await notebook.TryWriteAsync("once"));
        Assert.Equal(2, _app.Seen.Of<ConnectionIssue>("issues").Count);
        await ExpectAsync(await StartAsync(), ["once"]);
    }

    [Theory]
    [InlineData("plain", 0, 3)]
    [InlineData("plain", 1, 1_003)]
    [InlineData("secret", 0, 1_003)]
    [Trait("Part", "long")]
    public async Task An_activation_replays_only_what_no_true_snapshot_has(string first, int nextVersion, int replayed)
    {
        var (notebook, all) = (await StartAsync(), new List<string> { first });
        await notebook.WriteAsync([first, .. NewNotes(all, 999)]);
        await notebook.WriteAsync(NewNotes(all, 3));
        await Eventually.SoonAsync(
            async () => _app.HasLogged(6420) || (await store.Client.GetAsync(Bucket, $"{Partition}/snapshot")).IsFound, "it is decided");

        _app.Seen.Clear();
        await ExpectAsync(await StartAsync(options => options.SnapshotVersion = nextVersion), all);
        Assert.Equal((replayed, first == "secret"), (_app.Seen.Of<Note>("applied").Count, _app.HasLogged(6420)));
    }

    [Fact]
    public async Task A_clear_removes_the_events_and_an_activation_from_before_it_starts_again()
    {
        var (one, other) = (await StartAsync(), await StartAsync());
        await one.WriteAsync(NewNotes([], 1_500));
        await other.ReadAsync();
        await one.ClearAsync();
        Assert.Single(await store.Client.ListKeysAsync(Bucket, new() { Prefix = $"{Partition}@" }).ToListAsync());
        Assert.False(await other.TryWriteAsync("late"));
        await other.WriteAsync(["new"]);
        Assert.Equal(["new"], await other.RetrieveAsync(0, 1));
        await ExpectAsync(await StartAsync(), ["new"]);
    }

    [Fact]
    public async Task A_journal_that_lacks_an_entry_fails_its_grain()
    {
        var notebook = await StartAsync();
        foreach (var note in (string[])["a", "b", "c"]) await notebook.WriteAsync([note]);
        await notebook.LeaveAsync();
        await store.Client.DeleteAsync(Bucket, $"{Partition}@{2:D20}");
        var failure = await Assert.ThrowsAnyAsync<Exception>(notebook.ReadAsync);
        Assert.Contains("version 1 is followed by version 2", failure.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Part", "long")]
    public async Task A_journal_of_LogStorage_is_taken_over_also_after_a_copy_that_broke_off(bool breaksOff)
    {
        var all = new List<string>();
        await (await StartOnAsync(static silo => silo.AddLogStorageBasedLogConsistencyProvider(Notebook.Provider)))
            .WriteAsync(NewNotes(all, 10_000));
        if (breaksOff)
        {
            var appends = 0;
            _app.Network.OnRequest = request =>
                Network.IsAppend(request) && ++appends > 1 ? throw new NotSupportedException("The silo ends.") : Task.CompletedTask;
            await Assert.ThrowsAnyAsync<Exception>((await StartOnAsync(AddJournal)).ReadAsync);
            _app.Network.OnRequest = null;
            await Assert.ThrowsAnyAsync<Exception>((await StartAsync()).ReadAsync);
        }

        var notebook = await StartOnAsync(AddJournal);
        await notebook.WriteAsync(NewNotes(all, 1));
        Assert.Equal(all, await notebook.RetrieveAsync(0, all.Count));
        await ExpectAsync(await StartAsync(static options => options.SnapshotEvents = 0), all);
    }

    [Fact]
    public async Task A_grain_that_was_on_StateStorage_fails_and_does_not_pass_for_new()
    {
        await (await StartOnAsync(static silo => silo.AddStateStorageBasedLogConsistencyProvider(Notebook.Provider))).WriteAsync(["a"]);
        var failure = await Assert.ThrowsAnyAsync<Exception>((await StartOnAsync(AddJournal)).ReadAsync);
        Assert.Contains(nameof(KvJournalOptions.TakeOverLogStorage), failure.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_configuration_alone_adds_the_provider()
    {
        _app.Settings[$"Orleans:Journaling:{Notebook.Provider}:ProviderType"] = "OrleansKv";
        _app.Settings[$"Orleans:Journaling:{Notebook.Provider}:ConnectionString"] = store.ConnectionString;
        await (await _app.StartAsync(static _ => { })).Client.GetGrain<INotebook>("a").WriteAsync(["a"]);
        Assert.True((await store.Client.GetAsync(Bucket, $"{Partition}@{1:D20}")).IsFound);
    }

    private static void AddJournal(ISiloBuilder silo) => silo.AddOrleansKvJournal(Notebook.Provider);

    private static string Noise(int length) => RandomNumberGenerator.GetHexString(length);

    private static string[] NewNotes(List<string> all, int count)
    {
        string[] notes = [.. Enumerable.Range(all.Count, count).Select(static number => $"note {number}")];
        all.AddRange(notes);
        return notes;
    }

    private static async Task ExpectAsync(INotebook notebook, List<string> notes) =>
        Assert.Equal((notes.Count, Notes.DigestOf(notes)), await notebook.ReadAsync());

    /// <summary>The grain in a new cluster, so that each call gives another activation of it.</summary>
    private async Task<INotebook> StartAsync(Action<KvJournalOptions>? configure = null) =>
        (await _app.StartAsync(silo => silo.AddOrleansKvJournal(Notebook.Provider, configure))).Client.GetGrain<INotebook>("a");

    private async Task<INotebook> StartOnAsync(Action<ISiloBuilder> addProvider) =>
        (await _app.StartAsync(silo => addProvider(silo.AddOrleansKvGrainStorageAsDefault()))).Client.GetGrain<INotebook>("a");
}
