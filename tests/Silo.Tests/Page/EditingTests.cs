using System.Net;
using System.Net.Http.Json;
using System.Text;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Page;

/// <summary>Writing, editing and deleting keys on the live page, in a browser.</summary>
[Trait("Part", "slow")]
public sealed class EditingTests(PageBrowser browser) : IClassFixture<PageBrowser>
{
    private const string Refused = "This key has changed since you read it.";

    public static TheoryData<string, string> Kinds => new()
    {
        { "siblings", "{}" },
        { "lww", """{"conflict":"lww"}""" },
        { "strong", """{"consistency":"strong"}""" },
        { "linearizable", """{"consistency":"linearizable"}""" },
    };

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_key_is_written_edited_and_deleted_and_keeps_its_expiry(string kind, string properties)
    {
        var path = $"{await MakeAsync($"plain-{kind}", properties)}/keys/a%2Fb";
        await using var tab = await browser.OpenAsync($"data/plain-{kind}");
        await tab.TypeAsync("Open a key", "a/b\n");
        await tab.TypeAsync("Value", "grüß");
        await tab.TypeAsync("Time to live, if not the bucket's", "2h");
        await tab.ClickAsync("Save");
        await tab.SeeAsync("Saved.");
        using var written = await browser.Http.GetAsync(path);
        Assert.Equal("grüß", await written.Content.ReadAsStringAsync());

        await tab.ClickAsync("Edit");
        await tab.RetypeAsync("Value", "again");
        await tab.ClickAsync("Save");
        await tab.SeeAsync("Saved.");
        using var edited = await browser.Http.GetAsync(path);
        Assert.Equal((HttpStatusCode.OK, "again"), (edited.StatusCode, await edited.Content.ReadAsStringAsync()));
        Assert.Equal(written.Headers.GetValues("X-Kv-Expires"), edited.Headers.GetValues("X-Kv-Expires"));

        await tab.ClickAsync("Delete");
        await tab.ClickAsync("Delete for good");
        await tab.SeeAsync("This key has no value");
        Assert.Equal(HttpStatusCode.NotFound, (await browser.Http.GetAsync(path)).StatusCode);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task No_write_or_delete_takes_a_value_that_was_not_shown(string kind, string properties)
    {
        var path = $"{await MakeAsync($"raced-{kind}", properties)}/keys/k";
        await using var tab = await browser.OpenAsync($"data/raced-{kind}/k");
        await tab.TypeAsync("Value", "mine");
        await ReplaceAsync(path, "first");
        await tab.ClickAsync("Save");
        await tab.SeeAsync(Refused);
        await tab.SeeAsync("first");
        Assert.Equal(("mine", "first"), (await tab.ValueOfAsync("Value"), await browser.Http.GetStringAsync(path)));

        // A new read does not move the condition of a draft.
        await ReplaceAsync(path, "second");
        await tab.ClickAsync("Read again");
        await tab.SeeAsync("second");
        await tab.ClickAsync("Save");
        await tab.SeeAsync(Refused);
        await tab.ClickAsync("Save");
        await tab.SeeAsync("Saved.");
        Assert.Equal("mine", await browser.Http.GetStringAsync(path));

        await tab.ClickAsync("Delete");
        await ReplaceAsync(path, "third");
        await tab.ClickAsync("Delete for good");
        await tab.SeeAsync("Nothing was deleted.");
        Assert.Equal("third", await browser.Http.GetStringAsync(path));
    }

    [Theory]
    [InlineData("crlf", "\uFEFFa\r\nb", "\nc", "\uFEFFa\r\nb\r\nc")]
    [InlineData("mixed", "a\rb\nc\r\n", "", "a\rb\nc\r\n")]
    public async Task An_edit_keeps_line_breaks_and_the_media_type(string key, string before, string added, string after)
    {
        var path = $"/v1/buckets/text/keys/{key}";
        await browser.PutAsync(path, Encoding.UTF8.GetBytes(before), "text/csv");
        await using var tab = await browser.OpenAsync($"data/text/{key}");
        await tab.ClickAsync("Edit");
        await tab.TypeAsync("Value", added);
        await tab.ClickAsync("Save");
        await tab.SeeAsync("Saved.");

        using var read = await browser.Http.GetAsync(path);
        Assert.Equal(Encoding.UTF8.GetBytes(after), await read.Content.ReadAsByteArrayAsync());
        Assert.Equal("text/csv", read.Content.Headers.ContentType!.ToString());
    }

    [Fact]
    public async Task A_binary_value_is_not_erased_unasked_and_is_replaced_by_a_file()
    {
        const string path = "/v1/buckets/files/keys/k";
        using var directory = new DataDirectory();
        var file = Path.Combine(directory.Info.FullName, "new.png");
        await File.WriteAllBytesAsync(file, [0, 200, 13]);
        await browser.PutAsync(path, [0, 255], "application/x-test");
        await using var tab = await browser.OpenAsync("data/files/k");
        await tab.ClickAsync("Edit");
        await tab.ClickAsync("Save");
        await tab.SeeAsync("The value is empty. Erase the present one?");
        await tab.TypeAsync("Value", "x");
        await tab.ClickAsync("Save");
        await tab.SeeAsync("Replace all of it by this text?");
        await tab.UploadAsync("Or a file", file);
        await tab.ClickAsync("Remove the file");
        Assert.Equal("application/x-test", await tab.ValueOfAsync("Media type"));
        await tab.UploadAsync("Or a file", file);
        await tab.ClickAsync("Save");
        await tab.SeeAsync("00 c8 0d");
        await tab.SeeAsync("image/png");
    }

    [Fact]
    public async Task A_double_click_applies_an_operation_once_and_a_counter_that_has_moved_is_not_deleted()
    {
        var path = $"{await MakeAsync("counters", """{"conflict":"merge","type":"counter"}""")}/keys/k";
        await using var tab = await browser.OpenAsync("data/counters/k");
        await tab.TypeAsync("Operation", """{"increment":5}""");
        await tab.DoubleClickAsync("Apply");
        await tab.SeeAsync("Applied.");
        await tab.ClickAsync("Delete");
        (await browser.Http.PostAsJsonAsync(path, new { increment = 1 })).EnsureSuccessStatusCode();
        await tab.ClickAsync("Delete for good");
        await tab.SeeAsync("Nothing was deleted.");
        Assert.Equal("6", await browser.Http.GetStringAsync(path));

        await tab.ClickAsync("Delete");
        await tab.ClickAsync("Delete for good");
        await tab.SeeAsync("This key has no value");
    }

    [Theory]
    [InlineData("register", """{"assign":"VALUE"}""")]
    [InlineData("map", """{"update":{"color":{"assign":"VALUE"}}}""")]
    public async Task An_assignment_replaces_no_value_that_was_not_shown(string type, string operation)
    {
        var path = $"{await MakeAsync($"raced-{type}", $$"""{"conflict":"merge","type":"{{type}}"}""")}/keys/k";
        await using var tab = await browser.OpenAsync($"data/raced-{type}/k");
        await tab.TypeAsync("Operation", operation.Replace("VALUE", "mine", StringComparison.Ordinal));
        using var other = new StringContent(operation, Encoding.UTF8, "application/json");
        (await browser.Http.PostAsync(path, other)).EnsureSuccessStatusCode();
        await tab.ClickAsync("Apply");
        await tab.SeeAsync(Refused);
        Assert.Contains("VALUE", await browser.Http.GetStringAsync(path), StringComparison.Ordinal);

        await tab.ClickAsync("Apply");
        await tab.SeeAsync("Applied.");
        Assert.Contains("mine", await browser.Http.GetStringAsync(path), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("two", """{"n":2,"r":1,"w":"all"}""", "Reads wait for 1 of 2 copies, and writes for 2 of 2 copies.", true)]
    [InlineData("strict", """{"n":2,"consistency":"strong"}""", "Reads wait for 2 of 2 copies", false)]
    public async Task The_quorums_are_those_of_the_bucket(string bucket, string properties, string text, bool hasFallbacks)
    {
        await MakeAsync(bucket, properties);
        await using var tab = await browser.OpenAsync($"data/{bucket}");
        await tab.SeeAsync(hasFallbacks ? "another may count in its place" : "no other counts in its place");
        await tab.TypeAsync("Open a key", "k\n");
        await tab.SeeAsync(text);
        Assert.Equal(hasFallbacks, (await tab.TextAsync()).Contains("fallback", StringComparison.Ordinal));
    }

    private async Task<string> MakeAsync(string bucket, string properties)
    {
        var path = $"/v1/buckets/{bucket}";
        await browser.PutAsync(path, Encoding.UTF8.GetBytes(properties), "application/json");
        return path;
    }

    /// <summary>As another client would.</summary>
    private async Task ReplaceAsync(string path, string value)
    {
        using var read = await browser.Http.GetAsync(path);
        using var request = new HttpRequestMessage(HttpMethod.Put, path) { Content = new StringContent(value) };
        if (read.IsSuccessStatusCode) request.Headers.IfMatch.Add(read.Headers.ETag!);
        (await browser.Http.SendAsync(request)).EnsureSuccessStatusCode();
    }
}
