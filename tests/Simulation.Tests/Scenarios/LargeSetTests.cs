using System.Collections.Immutable;
using System.Text.Json;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>A set whose reads and deletes take several steps. Slow links make them outlast the time of a request.</summary>
public sealed class LargeSetTests
{
    private static readonly ObjectKey Key = new("b", "k");
    private static readonly ImmutableArray<string> Elements = [.. Enumerable.Range(0, 10_000).Select(static i => $"{i:D5}")];

    [Fact]
    public Task A_delete_goes_on_past_its_first_deadline_and_leaves_what_is_added_from_then_on() => Scenario.RunAsync(3, kv =>
    {
        Fill(kv, Elements);
        SlowDown(kv, milliseconds: 200);
        var delete = kv.Nodes[0].Process!.Run(() => kv.Nodes[0].Data.DeleteAsync(new(Key), default).AsTask());
        kv.Pass(5);
        Change(kv, DataOperation.ChangeSet([Elements[^1], "new"], []));
        Assert.False(delete.IsCompleted);
        kv.Run(() => delete);
        Assert.Null(delete.GetAwaiter().GetResult().Error);
        Assert.Equal<string>([Elements[^1], "new"], Read(kv, new(Key)).Value!.Elements);
    });

    [Fact]
    public Task A_delete_with_little_time_gets_further_with_each_attempt() => Scenario.RunAsync(3, kv =>
    {
        Fill(kv, Elements[..3_000]);
        SlowDown(kv, milliseconds: 200);
        var delete = new DataDelete(Key, Timeout: TimeSpan.FromSeconds(2));
        var errors = Enumerable.Range(0, 4).Select(_ => kv.At(0, node => node.Data.DeleteAsync(delete, default)).Error).ToList();
        Assert.Equal((true, false), (errors[0] is not null, errors[^1] is not null));
        Assert.True(Read(kv, new(Key)) is { Error: null, Value: null });
    });

    [Fact]
    public Task A_read_goes_on_while_it_makes_progress_unless_it_names_a_timeout() => Scenario.RunAsync(3, kv =>
    {
        Fill(kv, [.. Elements, .. Elements.Select(static element => $"{element}!")]);
        SlowDown(kv, milliseconds: 300);
        Assert.Equal(2 * Elements.Length, Read(kv, new(Key)).Value?.Elements.Length);
        Assert.NotNull(Read(kv, new(Key, Timeout: TimeSpan.FromSeconds(5))).Error);
    });

    [Fact]
    public Task Pages_pass_over_what_a_stale_replica_still_lists() => Scenario.RunAsync(3, kv =>
    {
        Fill(kv, Elements[..1_000]);
        var links = kv.LinksAround(static node => node == 2);
        links.ForEach(static link => link.Cut());
        Change(kv, DataOperation.ChangeSet([], Elements[3..997]));
        links.ForEach(static link => link.Mend());

        var found = new List<string>();
        while (ReadPage(found.LastOrDefault()) is [_, ..] page) found.AddRange(page);
        Assert.Equal([.. Elements[..3], .. Elements[997..1_000]], found);

        string[]? ReadPage(string? after) => JsonSerializer.Deserialize<string[]>(kv.At(0, node => node.Data.ReadPartAsync(
            new GetRequest(Key, 3, null), new([]) { Limit = 2, After = after }, default)).Siblings[0].Content.Value.AsSpan());
    });

    private static void Fill(Scenario kv, ImmutableArray<string> elements)
    {
        kv.MakeBucket(Key.Bucket, Scenario.Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Set });
        foreach (var some in elements.Chunk(1_000)) Change(kv, DataOperation.ChangeSet([.. some], []));
        kv.Pass(1);
    }

    private static void SlowDown(Scenario kv, int milliseconds)
    {
        foreach (var link in Enumerable.Range(0, 3).SelectMany(each => kv.LinksAround(node => node == each)))
            link.ExtraDelay = TimeSpan.FromMilliseconds(milliseconds);
    }

    private static void Change(Scenario kv, DataOperation operation) =>
        Assert.Null(kv.At(0, node => node.Data.UpdateAsync(new(Key, operation), default)).Error);

    private static DataResult Read(Scenario kv, DataRead read) => kv.At(0, node => node.Data.ReadAsync(read, default));
}
