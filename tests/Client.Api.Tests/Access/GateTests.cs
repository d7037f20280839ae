using System.Collections.Immutable;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.OpenApi;
using OrleansKv.Access;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Client.Api.Routing;

namespace OrleansKv.Client.Api.Access;

public sealed class GateTests : ApiTest
{
    internal const string Secret = "a-secret-that-is-32-letters-long";

    [Fact]
    public async Task Who_has_no_key_in_force_is_told_the_same_whatever_is_wrong_with_it()
    {
        Cluster.Keys = KeyOf(new AccessGrant("b", AccessRights.Read));
        var said = new List<string>();
        foreach (var header in new[] { "", "Bearer", "Bearer wrong-but-long-enough-to-be-a-key", $"Basic {Secret}", $"Bearer {new string('x', 300)}" })
        {
            var response = await GetAsync(Object("k"), ("Authorization", header));
            Assert.Equal("Bearer", response.Headers.WwwAuthenticate.ToString());
            said.Add(await ProblemAsync(response, HttpStatusCode.Unauthorized, "unauthorized"));
        }

        Assert.Single(said.Distinct());
        Assert.Empty(Cluster.Requests);
        Assert.Equal(HttpStatusCode.NotFound, (await GetAsync(Object("k"), ("Authorization", $"bearer {Secret}"))).StatusCode);
        await ProblemAsync(await GetAsync(Object("k", "c"), ("Authorization", $"Bearer {Secret}")), HttpStatusCode.Forbidden, "forbidden");
        Assert.DoesNotContain(Host.Log.Entries, static entry => entry.Message.Contains(Secret, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Every_route_asks_for_what_the_documentation_says()
    {
        var table = NeedTable.Read("## Routes");
        using var json = new MemoryStream(await Client.GetByteArrayAsync("/openapi/v1.json"));
        var document = (await OpenApiDocument.LoadAsync(json, "json")).Document!;
        var routes = document.Paths.SelectMany(static path => path.Value.Operations!.Keys.Select(method => $"{method} {path.Key}"));
        Assert.Equal(table.Keys, routes.Order(StringComparer.Ordinal));

        var wrong = new List<string>();
        foreach (var (route, need) in table)
        {
            await TryAsync(route, null, AccessKeyText.Create(), need == "nothing" ? null : HttpStatusCode.Unauthorized);
            await TryAsync(route, null, null, need == "nothing" ? null : HttpStatusCode.Unauthorized);
            foreach (var (right, grant) in NeedTable.SingleRights)
                await TryAsync(route, grant, Secret + right[0] + right.Length, NeedTable.LetsIn(need, right) ? null : HttpStatusCode.Forbidden);
        }

        Assert.Empty(wrong);

        async Task TryAsync(string route, AccessGrant? grant, string? key, HttpStatusCode? refusal)
        {
            Cluster.Keys = KeyOf(grant ?? new AccessGrant("other", AccessRights.Read), grant is null ? Secret : key!);
            var (method, path) = (route.Split(' ')[0], route.Split(' ')[1]);
            // With a parameter that nobody knows, so that what is let in does nothing.
            var target = path.Replace("{bucket}", "b", StringComparison.Ordinal).Replace("{key}", "k", StringComparison.Ordinal)
                .Replace("{id}", "plan-1", StringComparison.Ordinal) + "?x=1";
            (string, string)[] headers = key is null ? [] : [("Authorization", $"Bearer {key}")];
            var status = (await SendAsync(HttpMethod.Parse(method), target, headers)).StatusCode;
            var was = status is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden ? status : default(HttpStatusCode?);
            if (was != refusal) wrong.Add($"{route} with {grant}, {(key is null ? "no" : "a")} key: {status}");
        }
    }

    [Fact]
    public async Task A_route_that_does_not_say_what_it_needs_keeps_the_door_from_starting()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseTestServer();
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton(FakeGrainFactory.For((_, _) => new FakeCluster()));
        builder.Services.AddKvApi(new ApiOptions());
        await using var app = builder.Build();
        app.MapKvApi();
        app.MapGet("/v1/forgotten", static () => "everything").WithMetadata(new ApiRoute());
        Assert.Contains("/v1/forgotten", (await Assert.ThrowsAsync<InvalidOperationException>(() => app.StartAsync())).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_key_is_made_and_its_text_is_shown_once()
    {
        Cluster.Keys = KeyOf(new AccessGrant(null, AccessRights.Administer));
        var response = await SendKeyAsync("""{"name":"shop","expires":"90d","grants":[{"buckets":"orders-*","rights":["read","write"]}]}""");
        Assert.Equal(HttpStatusCode.Created, response.StatusCode);
        var (shown, made) = (await JsonAsync(response), Assert.Single(Cluster.MadeKeys));
        var text = shown.GetProperty("key").GetString()!;
        Assert.Equal((AccessKeyText.IdOf(text), AccessKeyText.HashOf(text), "shop"), (made.Id, made.Hash, made.Name));
        Assert.Equal(TimeSpan.FromDays(90), made.ExpiresAt - made.MadeAt);
        Assert.Equal(new AccessGrant("orders-*", AccessRights.Read | AccessRights.Write), Assert.Single(made.Grants));
        Assert.Equal($"/v1/keys/{made.Id}", response.Headers.Location!.ToString());

        var list = await (await GetAsync("/v1/keys", ("Authorization", $"Bearer {Secret}"))).Content.ReadAsStringAsync();
        Assert.Contains("\"administer\"", list, StringComparison.Ordinal);
        Assert.DoesNotContain("hash", list, StringComparison.OrdinalIgnoreCase);
        Assert.DoesNotContain("\"key\":", list, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("[]")]
    [InlineData("""{"name":"x","expires":"soon","grants":[]}""")]
    [InlineData("""{"name":"x","expire":"90d","grants":[]}""")]
    [InlineData("""{"name":"x","expires":"36501d","grants":[]}""")]
    [InlineData("""{"name":"x","expires":"9999999d","grants":[]}""")]
    [InlineData("""{"name":"x","grants":[{"buckets":"b","rights":["everything"]}]}""")]
    [InlineData("""{"name":"x","grants":[{"bucket":"b","rights":["read"]}]}""")]
    [InlineData("""{"name":1}""")]
    public async Task A_key_that_is_not_described_well_is_not_made(string json)
    {
        Cluster.Keys = KeyOf(new AccessGrant(null, AccessRights.Administer));
        await ProblemAsync(await SendKeyAsync(json), HttpStatusCode.BadRequest, "invalid-argument");
        Assert.Empty(Cluster.MadeKeys);
    }

    internal static ImmutableDictionary<string, AccessKey> KeyOf(AccessGrant grant, string text = Secret) => KeyOf([grant], text);

    internal static ImmutableDictionary<string, AccessKey> KeyOf(ImmutableArray<AccessGrant> grants, string text = Secret) =>
        ImmutableDictionary<string, AccessKey>.Empty
            .Add(text, new AccessKey(AccessKeyText.IdOf(text), "test", "", DateTimeOffset.UnixEpoch, null, grants));

    private Task<HttpResponseMessage> SendKeyAsync(string json) => SendAsync(
        new HttpRequestMessage(HttpMethod.Post, "/v1/keys") { Content = new StringContent(json, Encoding.UTF8, "application/json") },
        ("Authorization", $"Bearer {Secret}"));
}
