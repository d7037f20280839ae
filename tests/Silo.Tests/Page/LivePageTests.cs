using System.Net;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using PuppeteerSharp;

namespace OrleansKv.Silo.Page;

/// <summary>The live page of a running cluster, in a browser.</summary>
[Trait("Part", "slow")]
public sealed class LivePageTests(PageBrowser browser) : IClassFixture<PageBrowser>
{
    [Fact]
    public async Task A_node_that_was_killed_is_seen_to_be_down_and_then_to_be_back()
    {
        await using var tab = await browser.OpenAsync();
        await tab.SeeAsync("Nodes up");
        await browser.ControlAsync("node-2", "kill");
        await tab.SeeAsync("node-2 is down.");
        await tab.ClickAsync("Nodes");
        await tab.ClickAsync("node-2");
        await tab.SeeAsync("node-2 down");
        await browser.ControlAsync("node-2", "restart");
        await tab.SeeAsync("node-2 up");
    }

    [Fact]
    [Trait("Part", "real")]
    public async Task Siblings_are_seen_side_by_side_and_a_merged_value_takes_their_place()
    {
        const string path = "/v1/buckets/page/keys/cart";
        await browser.PutAsync(path, "milk"u8.ToArray(), "text/plain");
        await browser.PutAsync(path, "bread"u8.ToArray(), "text/plain");

        await using var tab = await browser.OpenAsync("data/page/cart");
        await tab.SeeAsync("Concurrent writes left 2 values.");
        var text = await tab.TextAsync();
        Assert.Contains("milk", text);
        Assert.Contains("bread", text);
        for (var i = 0; i < 2; i++) await tab.ClickAsync("Save it in their place");
        await tab.SeeAsync("The value is empty. Erase all 2 values?");
        Assert.Equal(HttpStatusCode.MultipleChoices, (await browser.Http.GetAsync(path)).StatusCode);
        await tab.TypeAsync("Value", "milk, bread");
        await tab.TypeAsync("Media type", "text/plain");
        await tab.ClickAsync("Save it in their place");
        await tab.SeeAsync("The key has one value now.");
        // The page looks at the replicas once, and the save has waited for only two of them.
        await Eventually.SoonAsync(
            async () =>
            {
                if ((await tab.TextAsync()).Contains("All 3 home replicas hold the same.", StringComparison.Ordinal)) return true;
                await tab.ClickAsync("Read again");
                return false;
            },
            "the page shows three equal replicas");
        Assert.Equal("milk, bread", await browser.Http.GetStringAsync(path));
    }

    [Fact]
    public async Task An_empty_value_and_eviction_are_saved_once_they_are_confirmed()
    {
        const string bucket = "/v1/buckets/erased", path = $"{bucket}/keys/cart";
        await browser.PutAsync(bucket, """{"conflict":"siblings"}"""u8.ToArray(), "application/json");
        foreach (var item in new byte[] { 65, 66 }) await browser.PutAsync(path, [item], "text/plain");
        await using (var tab = await browser.OpenAsync("data/erased/cart"))
        {
            await tab.ClickAsync("Save it in their place");
            await tab.ClickAsync("Erase them");
            await tab.SeeAsync("The key has one value now.");
            Assert.Empty(await browser.Http.GetStringAsync(path));
        }

        await browser.PutAsync("/v1/buckets/evicting", """{"conflict":"lww"}"""u8.ToArray(), "application/json");
        await using var editor = await browser.OpenAsync("data/evicting");
        // The button is drawn anew when the properties arrive above it.
        await editor.SeeAsync("Size");
        await editor.ClickAsync("Change properties");
        await editor.TypeAsync("Quota, such as 10GB", "1MB");
        await editor.ChooseAsync("At the quota", "true");
        await editor.ClickAsync("Save");
        await editor.SeeAsync("Erase the values that exceed the quota?");
        await editor.ClickAsync("Save and evict");
        await editor.SeeAsync("Change properties");
        Assert.Contains("\"evict\":true", await browser.Http.GetStringAsync("/v1/buckets/evicting"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Buckets_show_their_size_and_quota()
    {
        await browser.PutAsync("/v1/buckets/sized", """{"quota":"100kB","w":"all"}"""u8.ToArray(), "application/json");
        await browser.PutAsync("/v1/buckets/sized/keys/k", new byte[42_000], "text/plain");
        foreach (var view in new[] { "data", "data/sized" })
        {
            await using var tab = await browser.OpenAsync(view);
            await tab.SeeAsync("42 kB");
            await tab.SeeAsync("100 kB, 42% used");
        }
    }

    [Fact]
    public async Task A_change_of_properties_keeps_what_somebody_else_has_changed()
    {
        await using var tab = await browser.OpenAsync("data/edited");
        await tab.SeeAsync("Copies of each key");
        await tab.ClickAsync("Change properties");
        await tab.TypeAsync("Time to live, such as 30m", "7h");
        await tab.ChooseAsync("Change feed", "true");
        await browser.PutAsync("/v1/buckets/edited", """{"n":2,"quota":1000}"""u8.ToArray(), "application/json");
        await tab.ClickAsync("Save");
        await tab.SeeAsync("Somebody else has changed the properties");
        await tab.ClickAsync("Save");
        await tab.SeeAsync("Change properties");
        Assert.EndsWith("""ttl":"7h","changes":true,"quota":1000}""", await browser.Http.GetStringAsync("/v1/buckets/edited"));
        await tab.ClickAsync("Overview");
        await tab.SeeAsync("edited (n=2)");
        await browser.PutAsync("/v1/buckets/edited", "{}"u8.ToArray(), "application/json");
    }

    [Fact]
    public async Task Keys_come_and_go_by_themselves_in_a_bucket_with_a_change_feed()
    {
        await browser.PutAsync("/v1/buckets/live", """{"changes":true}"""u8.ToArray(), "application/json");
        await browser.PutAsync("/v1/buckets/live/keys/first", [1], "text/plain");
        await using var tab = await browser.OpenAsync("data/live");
        await tab.SeeAsync("Changes live");
        await browser.PutAsync("/v1/buckets/live/keys/%3Cb%3Esecond", [1], "text/plain");
        await tab.SeeAsync("2 keys in all");
        await tab.SeeAsync("<b>second");
        (await browser.Http.DeleteAsync("/v1/buckets/live/keys/first")).EnsureSuccessStatusCode();
        await tab.SeeAsync("1 key in all");
        await tab.SeeAsync("deleted");
    }

    [Fact]
    public async Task A_prefix_is_deleted_and_a_bucket_dropped_once_its_name_is_typed()
    {
        foreach (var key in new[] { "old-1", "new-1" }) await browser.PutAsync($"/v1/buckets/doomed/keys/{key}", [1], "text/plain");
        await using (var filtered = await browser.OpenAsync("data/doomed"))
        {
            await filtered.SeeAsync("Copies of each key");
            await filtered.TypeAsync("Only keys that begin with", "old\n");
            await filtered.ClickAsync("Delete these keys");
            await filtered.TypeAsync("Type the name of the bucket", "doomed\n");
            await filtered.SeeAsync("Deleted the keys that begin with old. All nodes have removed their copies.");
        }
        await using var tab = await browser.OpenAsync("data/doomed");
        await tab.SeeAsync("1 key in all");
        await tab.ClickAsync("Drop the bucket");
        await tab.TypeAsync("Type the name of the bucket", "doom\n");
        await tab.TypeAsync("Type the name of the bucket", "ed");
        await tab.ClickAsync("Delete for good");
        await tab.SeeAsync("This bucket has no keys.");
    }

    [Fact]
    public async Task A_linearizable_key_is_shown_with_its_revision()
    {
        await Eventually.TrueAsync(
            async () => (await browser.Http.PutAsJsonAsync("/v1/buckets/names", new { consistency = "linearizable" })).IsSuccessStatusCode,
            "all nodes are up");
        await browser.PutAsync("/v1/buckets/names/keys/ada", "user-17"u8.ToArray(), "text/plain");
        using var read = await browser.Http.GetAsync("/v1/buckets/names/keys/ada");

        await using var tab = await browser.OpenAsync("data/names");
        await tab.SeeAsync("are ordered by consensus");
        await tab.ClickAsync("ada");
        await tab.SeeAsync(read.Headers.GetValues("X-Kv-Revision").Single());
        await tab.SeeAsync("Written");
    }

    [Fact]
    public async Task A_sibling_that_is_kept_stays_as_it_is()
    {
        const string path = "/v1/buckets/page/keys/binary";
        byte[] value = [0, 255, 13, 10, 128];
        await browser.PutAsync($"{path}?ttl=1d", value, "application/x-test");
        await using var tab = await browser.OpenAsync("data/page/binary");
        await tab.SeeAsync("00 ff 0d 0a 80");
        await browser.PutAsync($"{path}?ttl=1h", value, "application/x-test");
        await tab.ClickAsync("Read again");
        await tab.ClickAsync("Keep this one");
        await tab.SeeAsync("The key has one value now.");

        using var response = await browser.Http.GetAsync(path);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        Assert.Equal(value, await response.Content.ReadAsByteArrayAsync());
        Assert.Equal("application/x-test", response.Content.Headers.ContentType!.ToString());
        var expiry = DateTimeOffset.Parse(response.Headers.GetValues("X-Kv-Expires").Single(), null);
        Assert.InRange(expiry - DateTimeOffset.UtcNow, TimeSpan.FromHours(23), TimeSpan.FromHours(24));
    }

    [Fact]
    public async Task A_node_joins_by_a_plan_that_is_seen_before_it_is_committed()
    {
        await using var tab = await browser.OpenAsync("plans");
        await tab.ChooseAsync("Change", "weight");
        await tab.ChooseAsync("Node", "node-1");
        await tab.TypeAsync("Weight", "2");
        await tab.ClickAsync("Show what it does");
        await tab.SeeAsync("node-1 gets weight 2");
        await tab.ClickAsync("Throw away");
        await tab.SeeAsync("cancelled");

        await browser.ControlAsync("node-9", "start");
        await tab.ChooseAsync("Node", "node-9");
        await tab.ClickAsync("Show what it does");
        await tab.SeeAsync("node-9 joins staged");
        await tab.SeeAsync("Replicas that move");
        await tab.ClickAsync("Commit");
        await tab.SeeAsync("done");
        await tab.ClickAsync("Ring");
        await tab.ClickAsync("node-9");
        await tab.SeeAsync("node-9 holds ");
    }

    [Fact]
    public async Task What_looks_like_markup_is_text()
    {
        const string text = "<img src=x onerror=document.title='broken'>";
        await browser.PutAsync($"/v1/buckets/markup/keys/{Uri.EscapeDataString(text)}", Encoding.UTF8.GetBytes(text + " too"), "text/html");
        await using var tab = await browser.OpenAsync("data");
        await tab.ClickAsync("markup");
        await tab.ClickAsync(text);
        await tab.SeeAsync(text + " too");
        Assert.Equal(0, await tab.Page.EvaluateExpressionAsync<int>("document.querySelectorAll('main img').length"));
        Assert.Equal(text + " – OrleansKv", await tab.Page.EvaluateExpressionAsync<string>("document.title"));
    }

    [Fact]
    public async Task An_access_key_is_asked_for_and_kept_for_the_tab_alone()
    {
        await using var tab = await browser.OpenAsync(isGuarded: true);
        await tab.TypeAsync("Key", "wrong");
        await tab.ClickAsync("Use this key");
        await tab.SeeAsync("The cluster does not take the key");
        await tab.ClickAsync("Not now");
        await tab.SeeAsync("An access key is needed.");
        await tab.ClickAsync("Enter an access key");
        await tab.TypeAsync("Key", PageBrowser.AccessKey);
        await tab.ClickAsync("Use this key");
        await tab.SeeAsync("Nodes up");
        await tab.Page.ReloadAsync();
        await tab.SeeAsync("Nodes up");
        Assert.Equal("{}", await tab.Page.EvaluateExpressionAsync<string>("JSON.stringify({ ...localStorage }) + document.cookie"));
        await tab.ClickAsync("Forget the access key");
        await tab.SeeAsync("This cluster asks for an access key.");
    }

    [Fact]
    public async Task Views_are_reached_with_the_keyboard_alone()
    {
        await using var tab = await browser.OpenAsync();
        await tab.SeeAsync("Nodes up");
        await tab.EnterAsync("Nodes");
        await tab.SeeAsync("Replicas behind");
        await tab.EnterAsync("node-1");
        await tab.SeeAsync("Load and disk");
    }

    [Theory]
    [InlineData("", "Nodes up")]
    [InlineData("top", "Busiest is")]
    [InlineData("nodes", "node-3")]
    [InlineData("nodes/node-1", "Load and disk")]
    [InlineData("ring", "node-3")]
    [InlineData("data", "Open a bucket")]
    [InlineData("data/narrow", "keys in all")]
    [InlineData("data/narrow/a", "Replicas")]
    [InlineData("plans", "New plan")]
    public async Task A_view_fits_a_narrow_screen(string view, string text)
    {
        await browser.PutAsync("/v1/buckets/narrow/keys/a", Encoding.UTF8.GetBytes(new string('a', 500)), "text/plain");
        await browser.PutAsync($"/v1/buckets/narrow/keys/{new string('k', 500)}", "b"u8.ToArray(), "text/plain");
        await using var tab = await browser.OpenAsync(view, width: 360);
        await tab.SeeAsync(text);
        Assert.Equal(360, await tab.Page.EvaluateExpressionAsync<int>("document.documentElement.scrollWidth"));
    }

    [Fact]
    public async Task Two_hundred_nodes_can_be_searched()
    {
        var nodes = JsonNode.Parse(await browser.Http.GetStringAsync("/v1/cluster/nodes"))!;
        var many = Enumerable.Range(1, 200).Select(number =>
        {
            var node = nodes["nodes"]![0]!.DeepClone();
            node["node"] = $"many-{number}";
            return node;
        });
        nodes["nodes"] = new JsonArray([.. many]);

        await using var tab = await browser.OpenAsync("nodes", prepare: async page =>
        {
            await page.SetRequestInterceptionAsync(true);
            page.Request += async (_, call) =>
            {
                if (call.Request.Url.EndsWith("/v1/cluster/nodes", StringComparison.Ordinal))
                    await call.Request.RespondAsync(new ResponseData { ContentType = "application/json", Body = nodes.ToJsonString() });
                else
                    await call.Request.ContinueAsync();
            };
        });
        await tab.SeeAsync("many-200");
        await tab.TypeAsync("Show nodes whose name, zone or state has", "many-19");
        await tab.SeeAsync("11 of 200 nodes");
    }
}
