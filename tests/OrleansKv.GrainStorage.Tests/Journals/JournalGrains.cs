using Orleans.EventSourcing;
using Orleans.Providers;
using OrleansKv.GrainStorage.Applications;

namespace OrleansKv.GrainStorage.Journals;

public interface INotebook : IGrainWithStringKey
{
    /// <summary>Raises each array in a call of its own, confirms them, and returns the version.</summary>
    Task<int> WriteAsync(params string[][] calls);

    Task<bool> TryWriteAsync(string note);

    Task<(int Version, string Digest)> ReadAsync();

    Task<string[]> RetrieveAsync(int from, int to);

    Task ClearAsync();

    Task LeaveAsync();
}

[GenerateSerializer]
public record Note(string Text);

[GenerateSerializer]
public sealed record Remark(string Text) : Note(Text);

[GenerateSerializer]
public sealed class Notes
{
    /// <summary>Depends on each event and on their order.</summary>
    [Id(0)] public string Digest { get; set; } = "";

    /// <summary>Has no id, so Orleans' serializer loses it.</summary>
    [NonSerialized] private int _secrets;

    public string Text => $"{Digest}{new string('!', _secrets)}";

    public static string DigestOf(IEnumerable<string> notes)
    {
        var state = new Notes();
        foreach (var note in notes) state.Add(note);
        return state.Text;
    }

    public void Add(string note) => (Digest, _secrets) = ($"{StableHash.ComputeHash(Digest + note)}", _secrets + (note == "secret" ? 1 : 0));
}

[LogConsistencyProvider(ProviderName = Provider)]
public sealed class Notebook(Observations seen) : JournaledGrain<Notes, Note>, INotebook
{
    public const string Provider = "notes";

    public async Task<int> WriteAsync(string[][] calls)
    {
        foreach (var call in calls) RaiseEvents(call.Select(static text => text.Length % 2 == 0 ? new Note(text) : new Remark(text)));
        await ConfirmEvents();
        return Version;
    }

    public Task<bool> TryWriteAsync(string note) => RaiseConditionalEvent(new Note(note));

    public async Task<(int, string)> ReadAsync()
    {
        await RefreshNow();
        return (Version, State.Text);
    }

    public async Task<string[]> RetrieveAsync(int from, int to) =>
        [.. (await RetrieveConfirmedEvents(from, to)).Select(static note => note.Text)];

    public Task ClearAsync() => ClearLogAsync();

    public Task LeaveAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    protected override void TransitionState(Notes state, Note @event)
    {
        seen.Add("applied", @event);
        state.Add(@event.Text);
    }

    protected override void OnConnectionIssue(ConnectionIssue issue) => seen.Add("issues", issue);
}
