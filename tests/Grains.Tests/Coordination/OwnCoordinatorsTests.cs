using OrleansKv.Cluster;
using OrleansKv.Replicas;
using OrleansKv.Storage;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

public sealed class OwnCoordinatorsTests
{
    [Fact]
    public async Task A_request_context_goes_along_with_its_own_call_and_with_no_later_one()
    {
        var store = new FaultyNodeStore(new Actor("Silo_0", 1));
        await using var kv = await KvTestCluster.StartAsync(1, stores: _ => store);
        var put = new PutRequest(new ObjectKey("b", "k"), [], null, null, null, null, null);
        // The first call of each coordinator is a message, which activates it.
        for (var i = 0; i < Environment.ProcessorCount; i++) await PutAsync(null);
        var seen = new List<object?>();
        store.BeforeWrite = (key, _) =>
        {
            if (key == put.Key) seen.Add(RequestContext.Get("note"));
            return Task.CompletedTask;
        };

        string?[] notes = ["first", null, "second", null];
        foreach (var note in notes) await PutAsync(note);

        Assert.Equal(notes, seen);

        async Task PutAsync(string? note)
        {
            if (note is not null) RequestContext.Set("note", note);
            Assert.Null((await kv.Service<ICoordinatorGrain>().PutAsync(put, CancellationToken.None)).Error);
        }
    }
}
