using System.Text;
using Orleans.Storage;
using OrleansKv.Client;

namespace OrleansKv.GrainStorage;

/// <summary>What Orleans says of a storage, in a node's own silo and over HTTP.</summary>
public sealed class ContractTests(StorageCluster cluster) : IClassFixture<StorageCluster>
{
    private const string StateName = "stock";

    public static TheoryData<string> Ways => ["silo", "http", "linearizable silo", "linearizable http"];

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_grain_without_a_stored_state_gets_a_new_one_and_no_tag(string way)
    {
        var state = new GrainState<Inventory>(new Inventory { Name = "left over" }) { RecordExists = true };
        await Storage(way).ReadStateAsync(StateName, NewGrain(), state);
        Assert.Equal((false, null, null, 0), (state.RecordExists, state.ETag, state.State.Name, state.State.Count));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task What_was_written_is_read_with_the_same_tag(string way)
    {
        var (storage, grain) = (Storage(way), NewGrain());
        var written = new GrainState<Inventory>(new Inventory { Name = "Bücher 📚", Count = 3, Tags = ["a", "b"] });
        await storage.WriteStateAsync(StateName, grain, written);
        Assert.True(written.RecordExists);

        var read = await ReadAsync(storage, grain);
        Assert.Equal((true, written.ETag, "Bücher 📚", 3), (read.RecordExists, read.ETag, read.State.Name, read.State.Count));
        Assert.Equal(["a", "b"], read.State.Tags);
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Each_write_has_a_tag_of_its_own_also_of_the_same_state(string way)
    {
        var (storage, grain, state) = (Storage(way), NewGrain(), new GrainState<Inventory>(new Inventory { Count = 1 }));
        var tags = new HashSet<string?>();
        for (var i = 0; i < 5; i++)
        {
            await storage.WriteStateAsync(StateName, grain, state);
            Assert.True(tags.Add(state.ETag));
        }
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_write_or_clear_by_who_has_not_read_the_latest_state_is_refused_and_changes_nothing(string way)
    {
        var (storage, grain, latest) = (Storage(way), NewGrain(), new GrainState<Inventory>(new Inventory { Count = 1 }));
        await storage.WriteStateAsync(StateName, grain, latest);
        var old = latest.ETag;
        latest.State.Count = 2;
        await storage.WriteStateAsync(StateName, grain, latest);

        foreach (var tag in (string?[])[null, old, "made by another storage"])
        {
            var stale = new GrainState<Inventory>(new Inventory { Count = 9 }, tag) { RecordExists = true };
            var refusal = await Assert.ThrowsAsync<InconsistentStateException>(() => storage.WriteStateAsync(StateName, grain, stale));
            Assert.Equal(latest.ETag, refusal.StoredEtag);
            await Assert.ThrowsAsync<InconsistentStateException>(() => storage.ClearStateAsync(StateName, grain, stale));
            Assert.Equal((tag, 9, true), (stale.ETag, stale.State.Count, stale.RecordExists));
        }

        var read = await ReadAsync(storage, grain);
        Assert.Equal((2, latest.ETag), (read.State.Count, read.ETag));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_tag_of_a_state_that_never_was_is_refused(string way)
    {
        var state = new GrainState<Inventory>(new Inventory(), "made by another storage");
        await Assert.ThrowsAsync<InconsistentStateException>(() => Storage(way).WriteStateAsync(StateName, NewGrain(), state));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_cleared_state_is_new_and_can_be_cleared_and_written_again(string way)
    {
        var (storage, grain, state) = (Storage(way), NewGrain(), new GrainState<Inventory>(new Inventory { Count = 1 }));
        await storage.WriteStateAsync(StateName, grain, state);
        var written = state.ETag;
        for (var i = 0; i < 2; i++)
        {
            await storage.ClearStateAsync(StateName, grain, state);
            Assert.Equal((false, 0), (state.RecordExists, state.State.Count));
            Assert.NotEqual(written, state.ETag);
            var read = await ReadAsync(storage, grain);
            Assert.Equal((false, 0, state.ETag), (read.RecordExists, read.State.Count, read.ETag));
        }

        // Who still has the old state cannot bring it back, nor can who has read before there was any.
        foreach (var old in (string?[])[written, null])
        {
            var stale = new GrainState<Inventory>(new Inventory(), old);
            await Assert.ThrowsAsync<InconsistentStateException>(() => storage.WriteStateAsync(StateName, grain, stale));
        }
        state.State.Count = 5;
        await storage.WriteStateAsync(StateName, grain, state);
        Assert.Equal(5, (await ReadAsync(storage, grain)).State.Count);
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_state_that_never_was_can_be_cleared(string way)
    {
        var state = new GrainState<Inventory>(new Inventory { Count = 1 }) { RecordExists = true };
        await Storage(way).ClearStateAsync(StateName, NewGrain(), state);
        Assert.Equal((false, 0), (state.RecordExists, state.State.Count));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_state_needs_no_constructor_without_parameters(string way)
    {
        var (storage, grain, state) = (Storage(way), NewGrain(), new GrainState<Badge>());
        await storage.ReadStateAsync(StateName, grain, state);
        Assert.False(state.RecordExists);
        state.State = new Badge("ada");
        await storage.WriteStateAsync(StateName, grain, state);
        var read = new GrainState<Badge>();
        await storage.ReadStateAsync(StateName, grain, read);
        Assert.Equal("ada", read.State.Owner);
        await storage.ClearStateAsync(StateName, grain, read);
        Assert.False(read.RecordExists);
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task States_are_kept_apart_by_grain_and_name_whatever_these_contain(string way)
    {
        var storage = Storage(way);
        var unique = Guid.NewGuid().ToString("N");
        var longest = 1_024 - $"{cluster.ServiceId}/a/type/".Length;
        (string Name, GrainId Grain)[] states =
        [
            ("a", GrainId.Create("type", $"{unique}/b")), ("a/b", GrainId.Create("type", unique)),
            ("b", GrainId.Create("type", $"{unique}/a")), ("a", GrainId.Create("b", unique)),
            ("a", GrainId.Create("type", $"{unique}\0")), ("a", GrainId.Create("type", $"{unique}%00?#.. é📚")),
            ("a", GrainId.Create("type", unique.PadRight(longest, 'x'))), ("a", GrainId.Create("type", unique.PadRight(longest + 1, 'x'))),
            ("a", GrainId.Create("type", unique.PadRight(9_000, 'x'))), (new string('n', 9_000), GrainId.Create("type", unique)),
        ];
        for (var i = 0; i < states.Length; i++)
            await storage.WriteStateAsync(states[i].Name, states[i].Grain, new GrainState<Inventory>(new Inventory { Count = i }));
        for (var i = 0; i < states.Length; i++)
        {
            var read = new GrainState<Inventory>();
            await storage.ReadStateAsync(states[i].Name, states[i].Grain, read);
            Assert.Equal((true, i), (read.RecordExists, read.State.Count));
        }
    }

    [Theory]
    [Trait("Part", "slow")]
    [MemberData(nameof(Ways))]
    public async Task Many_grains_write_and_read_at_once(string way)
    {
        var storage = Storage(way);
        await Parallel.ForAsync(0, 50, async (_, _) =>
        {
            var (grain, state) = (NewGrain(), new GrainState<Inventory>(new Inventory()));
            for (var i = 1; i <= 10; i++)
            {
                state.State.Count = i;
                await storage.WriteStateAsync(StateName, grain, state);
                var read = await ReadAsync(storage, grain);
                Assert.Equal((i, state.ETag), (read.State.Count, read.ETag));
            }
        });
    }

    [Fact]
    public async Task All_ways_lead_to_the_same_states_and_a_state_is_what_the_serializer_made_of_it()
    {
        var (grain, state) = (NewGrain(), new GrainState<Inventory>(new Inventory { Name = "shared" }));
        await cluster.StorageOf("node-2").WriteStateAsync(StateName, grain, state);
        var read = await ReadAsync(cluster.OverHttp(), grain);
        Assert.Equal(("shared", state.ETag), (read.State.Name, read.ETag));

        var serviceId = cluster.ServiceId;
        var value = (await cluster.Kv.Client.GetAsync("grain-state", $"{serviceId}/{StateName}/{grain}")).Value!;
        Assert.Contains("\"Name\":\"shared\"", Encoding.UTF8.GetString(value.Bytes.Span), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_state_that_was_put_into_the_bucket_by_hand_is_read_and_replaced()
    {
        var grain = NewGrain();
        await cluster.StorageOf("node-1").ReadStateAsync(StateName, grain, new GrainState<Inventory>());
        var json = new KvPutOptions { ContentType = "application/json" };
        await cluster.Kv.Client.PutAsync("grain-state", $"{cluster.ServiceId}/{StateName}/{grain}", "{\"Count\":7}"u8.ToArray(), json);
        var state = await ReadAsync(cluster.StorageOf("node-1"), grain);
        Assert.Equal((true, 7), (state.RecordExists, state.State.Count));
        state.State.Count++;
        await cluster.StorageOf("node-1").WriteStateAsync(StateName, grain, state);
        Assert.Equal(8, (await ReadAsync(cluster.StorageOf("node-2"), grain)).State.Count);
    }

    [Theory]
    [InlineData("silo")]
    [InlineData("http")]
    [InlineData("large client")]
    public async Task A_state_that_is_too_large_for_a_strong_bucket_names_the_settings_to_raise(string way)
    {
        var storage = way == "large client" ? cluster.OverHttp(static options => options with { MaxValueBytes = 2 << 20 }) : Storage(way);
        var (grain, state) = (NewGrain(), new GrainState<Inventory>(new Inventory { Name = new string('x', 1 << 20) }));
        var refusal = await Assert.ThrowsAsync<KvException>(() => storage.WriteStateAsync(StateName, grain, state));
        foreach (var section in new[] { "KvClientOptions.", "Kv:Coordination:", "Kv:Api:" })
            Assert.Contains(section + "MaxValueBytes", refusal.Message, StringComparison.Ordinal);
        state.State.Name = new string('x', 1_000_000);
        await storage.WriteStateAsync(StateName, grain, state);
    }

    [Fact]
    public async Task The_caller_of_a_grain_on_a_node_learns_that_only_the_nodes_limit_is_too_low()
    {
        var refusal = await Assert.ThrowsAsync<OrleansException>(() => cluster.Kv.Grains.GetGrain<ICounterGrain>("big").GrowAsync(1 << 20));
        Assert.Matches("is the limit. .* raise Kv:Coordination:MaxValueBytes on every node", refusal.ToString());
    }

    private IGrainStorage Storage(string way)
    {
        var name = way.StartsWith("linearizable", StringComparison.Ordinal) ? StorageCluster.New : "Default";
        return way.EndsWith("http", StringComparison.Ordinal) ? cluster.OverHttp(name: name) : cluster.StorageOf("node-1", name);
    }

    private static GrainId NewGrain() => GrainId.Create("inventory", Guid.NewGuid().ToString("N"));

    private static async Task<GrainState<Inventory>> ReadAsync(IGrainStorage storage, GrainId grain)
    {
        var state = new GrainState<Inventory>();
        await storage.ReadStateAsync(StateName, grain, state);
        return state;
    }
}
