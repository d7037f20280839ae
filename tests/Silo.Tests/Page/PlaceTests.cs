using System.Net.Http.Json;
using System.Text.Json.Nodes;

namespace OrleansKv.Silo.Page;

/// <summary>The live page keeps its user's place, acts once, and does not take old news for the present state.</summary>
[Trait("Part", "slow")]
public sealed class PlaceTests(PageBrowser browser) : IClassFixture<PageBrowser>
{
    [Fact]
    public async Task Back_returns_to_the_filter_the_length_of_the_list_and_the_link()
    {
        var puts = Enumerable.Range(0, 350).Select(static i => new { key = i < 300 ? $"in-{i}" : $"out-{i}", value = "" });
        (await browser.Http.PostAsJsonAsync("/v1/buckets/long/keys", new { puts })).EnsureSuccessStatusCode();
        await using var tab = await browser.OpenAsync("data/long", width: 360);
        await tab.SeeAsync("Size");
        await tab.TypeAsync("Only keys that begin with", "in\n");
        await tab.ClickAsync("More keys");
        await tab.UntilAsync("document.querySelectorAll('.names a').length >= 200");
        var last = await tab.Page.EvaluateExpressionAsync<string>("[...document.querySelectorAll('.names a')].at(-1).textContent");
        await tab.ClickAsync(last);
        await tab.SeeAsync("The value is empty.");

        await tab.Page.GoBackAsync();
        await tab.SeeFocusAsync(last);
        await tab.UntilAsync("scrollY > 0 && document.activeElement.getBoundingClientRect().bottom <= innerHeight");
        Assert.Equal("in", await tab.ValueOfAsync("Only keys that begin with"));
        Assert.DoesNotContain("out-", await tab.TextAsync());

        await tab.Page.ReloadAsync();
        await tab.SeeFocusAsync(last);
    }

    [Fact]
    public async Task A_draft_is_still_there_after_a_look_at_another_view()
    {
        await using var tab = await browser.OpenAsync("data/drafts/k");
        await tab.TypeAsync("Value", "half a thought");
        await tab.ClickAsync("Nodes");
        await tab.SeeAsync("Replicas behind");
        await tab.Page.GoBackAsync();
        Assert.Equal("half a thought", await tab.ValueOfAsync("Value"));
    }

    [Fact]
    public async Task A_write_that_is_under_way_cannot_be_sent_again_after_a_look_at_another_view()
    {
        await browser.PutAsync("/v1/buckets/slow", """{"conflict":"merge","type":"counter"}"""u8.ToArray(), "application/json");
        var mayGo = new TaskCompletionSource();
        await using var tab = await browser.OpenAsync("data/slow/k", prepare: async page =>
        {
            await page.SetRequestInterceptionAsync(true);
            page.Request += async (_, call) =>
            {
                if (call.Request.Method == HttpMethod.Post) await mayGo.Task;
                await call.Request.ContinueAsync();
            };
        });
        await tab.TypeAsync("Operation", """{"increment":1}""");
        await tab.ClickAsync("Apply");
        await tab.ClickAsync("Nodes");
        await tab.SeeAsync("Replicas behind");
        await tab.Page.GoBackAsync();
        await tab.SeeAsync("Reading …");
        mayGo.SetResult();
        await tab.SeeAsync("Applied.");
        Assert.Equal(("", "1"), (await tab.ValueOfAsync("Operation"), await browser.Http.GetStringAsync("/v1/buckets/slow/keys/k")));
    }

    [Fact]
    public async Task A_double_click_stages_one_plan_and_does_not_answer_a_question()
    {
        await using var tab = await browser.OpenAsync("plans");
        await tab.ChooseAsync("Change", "weight");
        await tab.ChooseAsync("Node", "node-1");
        await tab.TypeAsync("Weight", "2");
        await tab.DoubleClickAsync("Show what it does");
        await tab.SeeAsync("node-1 gets weight 2");
        var plans = (await browser.Http.GetFromJsonAsync<JsonNode>("/v1/cluster/plans"))!["plans"]!.AsArray();
        Assert.Equal("staged", $"{Assert.Single(plans)!["status"]}");

        await tab.ClickAsync("Ring");
        await tab.DoubleClickAsync("node-1");
        await tab.SeeAsync("node-1 holds ");
    }

    [Fact]
    public async Task The_focus_stays_on_a_button_that_was_busy_and_goes_into_a_question()
    {
        await browser.PutAsync("/v1/buckets/focus/keys/k", "one"u8.ToArray(), "text/plain");
        await using var tab = await browser.OpenAsync("data/focus/k");
        await tab.SeeAsync("Replicas");
        await browser.PutAsync("/v1/buckets/focus/keys/k", "two"u8.ToArray(), "text/plain");
        await tab.EnterAsync("Read again");
        await tab.SeeAsync("Concurrent writes left 2 values.");
        await tab.SeeFocusAsync("Read again");
        await tab.ClickAsync("Delete");
        await tab.SeeFocusAsync("Go back");
    }

    [Fact]
    public async Task The_focus_follows_its_node_when_a_refresh_changes_the_order()
    {
        await using var tab = await browser.OpenAsync("nodes");
        await tab.ClickAsync("State");
        await tab.Page.FocusAsync("a[href='#/nodes/node-2']");
        await browser.ControlAsync("node-3", "kill");
        try
        {
            await tab.UntilAsync("document.querySelector('tbody a').textContent === 'node-3'");
            Assert.Equal("node-2", await tab.Page.EvaluateExpressionAsync<string>("document.activeElement.textContent"));
        }
        finally
        {
            await browser.ControlAsync("node-3", "restart");
        }
    }

    [Fact]
    public async Task While_its_requests_hang_it_does_not_say_that_all_is_well()
    {
        var hangs = false;
        await using var tab = await browser.OpenAsync(prepare: async page =>
        {
            await page.SetRequestInterceptionAsync(true);
            page.Request += async (_, call) =>
            {
                if (!Volatile.Read(ref hangs)) await call.Request.ContinueAsync();
            };
        });
        await tab.SeeAsync("All is well");
        Volatile.Write(ref hangs, true);
        await tab.SeeAsync("The cluster has not answered for some seconds.");
        Assert.DoesNotContain("all is well", await tab.TextAsync(), StringComparison.OrdinalIgnoreCase);
        Volatile.Write(ref hangs, false);
        await tab.SeeAsync("All is well");
    }
}
