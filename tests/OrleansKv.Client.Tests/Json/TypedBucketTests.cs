using System.Text;
using System.Text.Json;
using OrleansKv.Client.Fixtures;
using OrleansKv.Client.Json.Values;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;

namespace OrleansKv.Client.Json;

/// <summary>Typed buckets and listings with values, in each kind of bucket and over both transports.</summary>
[Collection(ClientClusters.Name)]
public sealed class TypedBucketTests(ClientCluster cluster) : IClassFixture<ClientCluster>
{
    private readonly string _bucket = Guid.NewGuid().ToString("N");

    public static TheoryData<Way> Ways => [Way.Http, Way.Orleans];

    public static IEnumerable<object[]> Kinds(string kinds) =>
        from way in Enum.GetValues<Way>() from kind in kinds.Split(' ') select new object[] { way, kind };

    [Theory]
    [MemberData(nameof(Kinds), "new strong lww merge linearizable register")]
    public async Task The_second_value_replaces_the_first(Way way, string kind)
    {
        await using var client = await OpenAsync(way, kind);
        var (carts, properties) = (client.Bucket<Cart>(_bucket), await client.GetBucketAsync(_bucket));
        Assert.Null(await carts.GetAsync("k"));
        await carts.SetAsync("k", new("milk"));
        await carts.SetAsync("k", new("tea"));
        Assert.Equal(new("tea"), await carts.GetAsync("k"));
        Assert.Equal("""{"Item":"tea"}""", await StoredAsync(client));
        var (key, cart) = await carts.ListAsync().SingleAsync();
        Assert.Equal(("k", "tea"), (key, cart.Item));
        await carts.DeleteAsync("k");
        Assert.False((await carts.FindAsync("k")).IsFound);
        await carts.SetAsync("k", new("jam"));
        Assert.Equal(new("jam"), await carts.GetAsync("k"));
        Assert.Equal(properties, await client.GetBucketAsync(_bucket));
    }

    [Theory]
    [MemberData(nameof(Kinds), "new strong lww merge linearizable")]
    public async Task Concurrent_updates_all_count_and_concurrent_sets_leave_one_value(Way way, string kind)
    {
        await using var client = await OpenAsync(way, kind);
        await using var other = cluster.Client(way);
        var (numbers, all) = (new[] { client.Bucket<int>(_bucket), other.Bucket<int>(_bucket) }, Enumerable.Range(1, 8).ToArray());
        Assert.Equal(all, (await Task.WhenAll(all.Select(i => numbers[i % 2].UpdateAsync("k", static n => n + 1)))).Order());
        Assert.Equal("8", await StoredAsync(client));
        await Task.WhenAll(all.Select(n => numbers[n % 2].SetAsync("k", n)));
        Assert.Single((await client.GetAsync(_bucket, "k")).Siblings);
    }

    [Theory]
    [MemberData(nameof(Kinds), "new lww linearizable")]
    public async Task An_update_keeps_the_expiry_unless_it_gives_one_and_null_deletes(Way way, string kind)
    {
        await using var client = await OpenAsync(way, kind);
        await client.PutBucketAsync(_bucket, await client.GetBucketAsync(_bucket) with { Ttl = TimeSpan.FromDays(2) });
        var carts = client.Bucket<Cart>(_bucket);
        await carts.UpdateAsync("k", static _ => new("a"));
        Assert.True(await ExpiryAsync() > DateTimeOffset.UtcNow.AddDays(1));
        await carts.SetAsync("k", new("b"), TimeSpan.FromHours(1));
        var expiry = await ExpiryAsync();
        Assert.True(expiry < DateTimeOffset.UtcNow.AddDays(1));
        await carts.UpdateAsync("k", static _ => new("c"));
        Assert.Equal(expiry, await ExpiryAsync());
        await carts.UpdateAsync("k", static _ => new("d"), TimeSpan.Zero);
        await carts.UpdateAsync("k", static _ => new("e"));
        Assert.Null(await ExpiryAsync());
        for (var i = 0; i < 2; i++) await carts.UpdateAsync("k", static _ => null);
        Assert.False((await carts.FindAsync("k")).IsFound);

        async Task<DateTimeOffset?> ExpiryAsync() => (await client.GetAsync(_bucket, "k")).Value!.ExpiresAt;
    }

    [Fact]
    public async Task To_keep_an_expiry_a_put_needs_the_present_entity_tag()
    {
        await using var client = cluster.Client(Way.Http);
        foreach (var (condition, status) in new[] { (null, 400), (KvCondition.Present, 400), (KvCondition.Matches("old"), 412) })
        {
            var keep = new KvPutOptions { Ttl = TimeSpan.MinValue, Condition = condition };
            Assert.Equal(status, (await Assert.ThrowsAsync<KvException>(() => client.PutAsync(_bucket, "k", default, keep))).Status);
        }
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Siblings_stay_until_they_are_merged_or_replaced(Way way)
    {
        await using var client = cluster.Client(way);
        var type = TestJson.Default.StringArray;
        var plain = client.Bucket(_bucket, type);
        foreach (var item in new[] { "a", "c", "a", "b" })
        {
            await client.PutJsonAsync(_bucket, "k", [item], type);
            var later = DateTimeOffset.UtcNow.AddMilliseconds(1);
            SpinWait.SpinUntil(() => DateTimeOffset.UtcNow > later);
        }
        await SaysAsync<InvalidOperationException>("Bucket<T>", () => client.GetJsonAsync(_bucket, "k", type));
        await SaysAsync<InvalidOperationException>("WithMerge", () => plain.UpdateAsync("k", static _ => []));
        Assert.Equal(["b"], (await plain.GetAsync("k"))!);
        Assert.Equal(4, (await client.ListValuesAsync(_bucket).SingleAsync()).Siblings.Count);

        var merging = plain.WithMerge(static values => [.. values.SelectMany(static value => value)]);
        Assert.Equal(["c", "a", "b"], (await merging.ListAsync().SingleAsync()).Value);
        await merging.UpdateAsync("k", static items => [.. items!, "d"]);
        Assert.Equal("""["c","a","b","d"]""", await StoredAsync(client));
        await client.PutAsync(_bucket, "k", "no JSON"u8.ToArray());
        await plain.SetAsync("k", []);
        Assert.Equal("[]", await StoredAsync(client));
    }

    [Theory]
    [MemberData(nameof(Kinds), "counter set map register")]
    public async Task A_call_on_the_wrong_type_of_bucket_names_the_type(Way way, string kind)
    {
        await using var client = await OpenAsync(way, kind);
        var (operation, json) = kind switch
        {
            "counter" => (KvOperation.Increment(), "1"),
            "set" => (KvOperation.Add("a"), """["a"]"""),
            "map" => (KvOperation.UpdateMap(static map => map.Increment("n")), """{"n":1}"""),
            _ => (KvOperation.Assign("a"), "\"a\""),
        };
        await client.UpdateAsync(_bucket, "k", operation);
        var (any, carts) = (client.Bucket<JsonElement>(_bucket), client.Bucket<Cart>(_bucket));
        Assert.Equal(json, (await any.ListAsync().SingleAsync()).Value.GetRawText());

        List<Func<Task>> calls =
        [
            () => any.UpdateAsync("k", static value => value),
            () => client.UpdateAsync(_bucket, "k", static bytes => bytes),
            () => client.TryLockAsync(_bucket, "k"),
            () => client.TouchAsync(_bucket, "k", TimeSpan.FromHours(1)),
        ];
        if (kind != "register") calls.Add(() => carts.SetAsync("k", new("a")));
        foreach (var key in kind == "register" ? ["k"] : new[] { "k", "missing" })
        {
            // Programs of earlier releases catch a JsonException for a stored value of another type.
            Func<string, Func<Task>, Task> says = key == "k" ? SaysAsync<JsonException> : SaysAsync<KvException>;
            if (kind != "counter") await says($"'{kind}'", () => client.GetCounterAsync(_bucket, key));
            if (kind != "set") await says($"'{kind}'", () => client.GetSetAsync(_bucket, key));
            if (kind != "counter") calls.Add(() => client.IncrementAsync(_bucket, key));
            if (kind is "counter" or "set") calls.AddRange(() => carts.GetAsync(key), () => carts.ListPageAsync());
        }
        foreach (var call in calls) await SaysAsync<KvException>($"'{kind}'", call);
        await SaysAsync<JsonException>($"'{kind}'", () => client.GetJsonAsync(_bucket, "k", TestJson.Default.StringArrayArray));
    }

    [Theory]
    [MemberData(nameof(Kinds), "new linearizable")]
    public async Task A_bucket_without_a_type_says_so_unless_the_value_fits(Way way, string kind)
    {
        await using var client = await OpenAsync(way, kind);
        await client.Bucket<int>(_bucket).SetAsync("k", 7);
        Assert.Equal(7, await client.GetCounterAsync(_bucket, "k"));
        await SaysAsync<JsonException>("has no type", () => client.GetSetAsync(_bucket, "k"));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_listing_resumes_in_another_client_and_goes_on_after_a_bad_value(Way way)
    {
        await using var client = cluster.Client(way);
        await using var other = cluster.Client(way == Way.Http ? Way.Orleans : Way.Http);
        var numbers = client.Bucket<int>(_bucket);
        for (var i = 0; i < 7; i++) await numbers.SetAsync($"é/{i}", i);
        await client.PutAsync(_bucket, "bad", "x"u8.ToArray(), new() { ContentType = "text/plain", Ttl = TimeSpan.FromHours(1) });

        var options = new KvListOptions { Prefix = "é/", PageSize = 3, After = "" };
        var first = await numbers.ListPageAsync(options);
        Assert.InRange(first.Items.Count, 1, 3);
        options = options with { After = first.Next };
        var rest = await other.Bucket<int>(_bucket).ListAsync(options).ToListAsync();
        Assert.Equal(Enumerable.Range(0, 7), first.Items.Concat(rest).Select(static entry => entry.Value).Order());
        Assert.Equal(rest.Select(static entry => entry.Key), await other.ListKeysAsync(_bucket, options).ToListAsync());
        await SaysAsync<KvException>("token", () => numbers.ListPageAsync(options with { Prefix = null }));
        await SaysAsync<KvException>("token", () => client.ListKeysPageAsync(_bucket, new() { After = "no token" }));

        var all = await numbers.ListAsync().ToDictionaryAsync(static entry => entry.Key);
        Assert.Equal(8, all.Count);
        Assert.Same(all["bad"].Error, Assert.Throws<JsonException>(() => all["bad"].Value));
        var listed = (await client.ListValuesAsync(_bucket, new() { Prefix = "b" }).SingleAsync()).Value;
        Assert.Equal(("text/plain", (await client.GetAsync(_bucket, "bad")).Value!.ExpiresAt), (listed.ContentType, listed.ExpiresAt));
    }

    [Fact]
    public async Task Serializer_options_apply_and_the_default_ones_take_any_case_and_fields()
    {
        await using var client = cluster.Client(Way.Http);
        await client.Bucket<Cart>(_bucket, new JsonSerializerOptions(JsonSerializerDefaults.Web)).SetAsync("k", new("tea"));
        Assert.Equal("""{"item":"tea"}""", await StoredAsync(client));
        Assert.Equal(new("tea"), await client.Bucket<Cart>(_bucket).GetAsync("k"));
        await client.Bucket<(int, string)>(_bucket).SetAsync("k", (1, "a"));
        Assert.Equal((1, "a"), await client.Bucket<(int, string)>(_bucket).GetAsync("k"));
        await Assert.ThrowsAsync<ArgumentNullException>(() => client.Bucket<Cart>(_bucket).SetAsync("k", null!));
        Assert.Throws<KvException>(() => client.Bucket<Cart>("a b"));
    }

    [Theory]
    [MemberData(nameof(Kinds), "new lww linearizable")]
    public async Task Updates_keep_the_items_of_a_get_only_list_and_unknown_fields_and_a_set_replaces_all(Way way, string kind)
    {
        await using var client = await OpenAsync(way, kind);
        var baskets = client.Bucket<Basket>(_bucket);
        await client.PutAsync(_bucket, "k", """{"Items":[],"Coupon":7}"""u8.ToArray());
        foreach (var item in new[] { "a", "b", "c" }) await baskets.UpdateAsync("k", basket => basket!.With(item));
        Assert.Equal("""{"Items":["a","b","c"],"Coupon":7}""", await StoredAsync(client));
        Assert.Equal(["a", "b", "c"], (await baskets.ListAsync().SingleAsync()).Value.Items);

        await SaysAsync<InvalidOperationException>("JsonDerivedType", () => baskets.SetAsync("k", new GiftBasket()));
        await SaysAsync<InvalidOperationException>("JsonDerivedType", () => baskets.UpdateAsync("k", static _ => new GiftBasket()));
        await baskets.SetAsync("k", (await baskets.GetAsync("k"))!);
        Assert.Equal("""{"Items":["a","b","c"]}""", await StoredAsync(client));
    }

    [Fact]
    public async Task A_transaction_and_a_json_update_keep_unknown_fields_of_what_they_read()
    {
        await using var client = await OpenAsync(Way.Http, "linearizable");
        var baskets = client.Bucket<Basket>(_bucket);
        await client.PutAsync(_bucket, "old", """{"Items":["a"],"Coupon":7}"""u8.ToArray());
        await client.UpdateJsonAsync(_bucket, "old", static basket => basket!.With("b"), baskets.Type);
        await client.TransactAsync(async tx =>
        {
            tx.Set(baskets, "k", (await tx.GetAsync(baskets, "old"))!.With("c"));
            tx.Set(baskets, "k", new Basket().With($"{(await tx.GetManyAsync(baskets, ["k"]))[0]!.Items.Count}"));
        });
        Assert.Equal("""{"Items":["3"],"Coupon":7}""", await StoredAsync(client));
        await client.TransactAsync(async tx =>
        {
            await tx.GetAsync(baskets, "k");
            tx.Delete(baskets, "k");
            tx.Set(baskets, "k", new Basket());
        });
        Assert.Equal("""{"Items":[]}""", await StoredAsync(client));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_merge_keeps_the_unknown_fields_of_all_siblings(bool isResolver)
    {
        await using var client = cluster.Client(Way.Http);
        var baskets = client.Bucket<Basket>(_bucket).WithMerge(Join);
        await client.PutAsync(_bucket, "k", """{"Items":["a"],"Coupon":7}"""u8.ToArray());
        await client.PutAsync(_bucket, "k", """{"Items":["b"],"Note":8}"""u8.ToArray());
        if (isResolver) await client.GetJsonAsync(_bucket, "k", baskets.Type, Join);
        else await baskets.UpdateAsync("k", static basket => basket);
        var expected = JsonElement.Parse("""{"Items":["a","b"],"Coupon":7,"Note":8}""");
        Assert.True(JsonElement.DeepEquals(expected, JsonElement.Parse(await StoredAsync(client))));

        static Basket Join(IReadOnlyList<Basket?> all) =>
            all.SelectMany(static basket => basket!.Items).Order().Aggregate(new Basket(), static (basket, item) => basket.With(item));
    }

    [Fact]
    public async Task Properties_are_read_every_five_seconds_and_a_set_can_do_without_them()
    {
        var (transport, time) = (new FakeTransport("a"), new ManualTime());
        await using var client = new FakeTransportClient(new() { MaxRetries = 0 }, transport, null, time, static () => 0);
        transport.Answer = (_, _) => transport.Tried.Count == 1 ? throw new KvException(KvCodes.QuorumNotMet) : Task.FromResult(0L);
        foreach (var (pause, reads) in new[] { (0, 1), (4_999, 1), (1, 2), (4_999, 2) })
        {
            time.Advance(TimeSpan.FromMilliseconds(pause));
            await client.Bucket<int>("b").SetAsync("k", 1);
            Assert.Equal(reads, transport.BucketReads);
        }
        transport.Answer = static (_, _) => throw new KvException(KvCodes.QuorumNotMet);
        var failure = await Assert.ThrowsAsync<KvException>(() => client.Bucket<int>("b").SetAsync("k", 1));
        Assert.Equal(FailureOutcome.NotDone, failure.Outcome);
    }

    [Fact]
    public async Task Writes_of_one_key_wait_for_each_other_but_at_most_five_seconds()
    {
        var (transport, time, answer) = (new FakeTransport("a"), new ManualTime(), new TaskCompletionSource<long>());
        await using var client = new FakeTransportClient(new(), transport, null, time, static () => 0);
        transport.Answer = (_, _) => transport.Tried.Count == 1 ? answer.Task : Task.FromResult(0L);
        var (first, second) = (UpdateAsync("k"), UpdateAsync("k"));
        time.Advance(TimeSpan.FromMilliseconds(4_999));
        await UpdateAsync("other");
        Assert.False(second.IsCompleted);
        var third = UpdateAsync("k");
        time.Advance(TimeSpan.FromMilliseconds(1));
        await Task.WhenAll(second, third);
        answer.SetResult(0);
        await first;

        Task UpdateAsync(string key) => client.Bucket<int>("b").UpdateAsync(key, static _ => 1).WaitAsync(TimeSpan.FromSeconds(30));
    }

    [Fact]
    public async Task Stored_state_that_the_type_cannot_take_fails_a_read_an_update_and_its_entry_of_a_listing()
    {
        await using var client = cluster.Client(Way.Http);
        var prices = client.Bucket<Offer>(_bucket);
        await client.PutAsync(_bucket, "k", """{"Price":1.5}"""u8.ToArray());
        await SaysAsync<LostStateException>("$.Price", () => prices.GetAsync("k"));
        await SaysAsync<LostStateException>("$.Price", () => prices.UpdateAsync("k", static offer => offer));
        Assert.IsType<LostStateException>((await prices.ListAsync().SingleAsync()).Error);
        Assert.Equal("""{"Price":1.5}""", await StoredAsync(client));
        await prices.SetAsync("k", new());
        Assert.Equal(0, (await prices.GetAsync("k"))!.Price);
    }

    private static async Task SaysAsync<TException>(string text, Func<Task> call) where TException : Exception =>
        Assert.Contains(text, (await Assert.ThrowsAsync<TException>(call)).Message, StringComparison.Ordinal);

    private async Task<string> StoredAsync(KvClient client) =>
        Encoding.UTF8.GetString((await client.GetAsync(_bucket, "k")).Value!.Bytes.Span);

    private async Task<KvClient> OpenAsync(Way way, string kind)
    {
        if (kind == "new") return cluster.Client(way);
        await using var admin = cluster.Client(way);
        var found = await admin.GetBucketAsync(_bucket);
        await admin.PutBucketAsync(_bucket, kind switch
        {
            "strong" => found with { Consistency = KvConsistency.Strong },
            "linearizable" => found with { Consistency = KvConsistency.Linearizable },
            "lww" => found with { Conflict = KvConflict.LastWriteWins },
            "merge" => found with { Conflict = KvConflict.Merge },
            _ => found with { Conflict = KvConflict.Merge, Type = Enum.Parse<DataType>(kind, ignoreCase: true) },
        });
        return cluster.Client(way);
    }

    private sealed record Cart(string Item);

    private sealed class Offer
    {
        private long _cents;

        public decimal Price => _cents / 100m;

        public void Raise() => _cents++;
    }

    private class Basket
    {
        public List<string> Items { get; } = [];

        public Basket With(string item)
        {
            Items.Add(item);
            return this;
        }
    }

    private sealed class GiftBasket : Basket;
}
