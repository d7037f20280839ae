using System.Net.Http.Json;
using System.Text.Json.Nodes;

namespace OrleansKv.Silo.Page;

/// <summary>The live page of a cluster with access keys, in a browser.</summary>
[Trait("Part", "slow")]
public sealed class RightsTests(KeyedPageBrowser browser) : IClassFixture<KeyedPageBrowser>
{
    private string AdminKey => browser.Http.DefaultRequestHeaders.Authorization!.Parameter!;

    [Theory]
    [InlineData("data/shop/k", "a secret value")]
    [InlineData("nodes", "node-2")]
    public async Task A_late_sign_in_shows_the_view_and_a_sign_out_clears_it(string view, string text)
    {
        await browser.PutAsync("/v1/buckets/shop", """{"conflict":"lww"}"""u8.ToArray(), "application/json");
        await browser.PutAsync("/v1/buckets/shop/keys/k", "a secret value"u8.ToArray(), "text/plain");
        await using var tab = await browser.OpenAsync(view);
        await tab.ClickAsync("Not now");
        await tab.ClickAsync("Enter an access key");
        await tab.TypeAsync("Key", $"{AdminKey}\n");
        await tab.SeeAsync(text);

        await tab.ClickAsync("Forget the access key");
        await tab.SeeAsync("This cluster asks for an access key.");
        Assert.DoesNotContain(text, await tab.Page.GetContentAsync());
    }

    [Fact]
    public async Task A_draft_does_not_outlive_its_key()
    {
        await using var tab = await browser.OpenAsync("data/shop/new");
        await tab.TypeAsync("Key", $"{AdminKey}\n");
        await tab.TypeAsync("Value", "a secret draft");
        await tab.ClickAsync("Forget the access key");
        await tab.TypeAsync("Key", $"{AdminKey}\n");
        Assert.Equal("", await tab.ValueOfAsync("Value"));
    }

    [Fact]
    public async Task What_a_revoked_key_has_read_is_not_shown_to_the_next_one()
    {
        var (first, next) = (await MakeReaderAsync("first", "private"), await MakeReaderAsync("next", "public"));
        await browser.PutAsync("/v1/buckets/private/keys/k", "a secret value"u8.ToArray(), "text/plain");
        await using var tab = await browser.OpenAsync("data/private/k");
        await tab.TypeAsync("Key", $"{first["key"]}\n");
        await tab.SeeAsync("a secret value");

        (await browser.Http.DeleteAsync($"/v1/keys/{first["id"]}")).EnsureSuccessStatusCode();
        await tab.SeeAsync("The cluster does not take the key that you gave");
        await tab.TypeAsync("Key", $"{next["key"]}\n");
        await tab.SeeAsync("lacks the right 'read'");
        Assert.DoesNotContain("a secret value", await tab.Page.GetContentAsync());
    }

    [Fact]
    public async Task A_key_with_few_rights_is_told_which_one_it_lacks_and_can_be_changed_for_another()
    {
        var key = (await MakeReaderAsync("reader", "few"))["key"];
        await browser.PutAsync("/v1/buckets/few/keys/k", "old"u8.ToArray(), "text/plain");

        await using var tab = await browser.OpenAsync();
        await tab.TypeAsync("Key", $"{key}\n");
        await tab.SeeAsync("lacks the right 'monitor'");
        Assert.DoesNotContain("no news", await tab.TextAsync());
        await tab.ClickAsync("Top");
        await tab.SeeAsync("lacks the right to administer the cluster");
        await tab.ClickAsync("Data");
        await tab.SeeAsync("none on which the access key has the right 'list'");
        await tab.TypeAsync("Open a bucket by its name", "few\n");
        await tab.SeeAsync("lacks the right 'list' on the bucket 'few'");
        await tab.TypeAsync("Open a key", "k\n");
        await tab.ClickAsync("Delete");
        await tab.ClickAsync("Delete for good");
        await tab.SeeAsync("lacks the right 'delete'");
        await tab.ClickAsync("Edit");
        await tab.RetypeAsync("Value", "new");
        await tab.ClickAsync("Save");
        await tab.SeeAsync("lacks the right 'write'");

        await tab.ClickAsync("Use another key");
        await tab.TypeAsync("Key", $"{AdminKey}\n");
        await tab.SeeAsync("all is well");
        await tab.ClickAsync("Save");
        await tab.SeeAsync("Saved.");
        Assert.Equal("new", await browser.Http.GetStringAsync("/v1/buckets/few/keys/k"));
    }

    private async Task<JsonNode> MakeReaderAsync(string name, string buckets)
    {
        var grant = new { buckets, rights = new[] { "read" } };
        using var made = await browser.Http.PostAsJsonAsync("/v1/keys", new { name, grants = new[] { grant } });
        return (await made.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonNode>())!;
    }
}
