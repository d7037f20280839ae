using System.Net;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Admission.Memory;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Coordination;
using OrleansKv.Transactions;

namespace OrleansKv.Client.Api.Transactions;

public sealed class TransactionTests : ApiTest
{
    private const int Mebibyte = 1 << 20;
    private const string Get = "'op':'get'";
    private static readonly (string, string) Chunked = ("Transfer-Encoding", "chunked");

    protected override ApiOptions Options => new() { MaxValueBytesInFlight = Mebibyte };

    private TransactionRequest Sent => Cluster.Last<TransactionRequest>();

    [Fact]
    public async Task All_fields_reach_the_coordinator()
    {
        var body = Document(
            @"'text':'é\n','op':'put','contentType':'a/b','ttl':'2m','ifNoneMatch':'*'", "'op':'put','value':'AP8=','ttl':'keep'",
            "'op':'increment','by':-9223372036854775808,'ttl':'none','ifAtLeast':5,'ifAtMost':'9'", "'op':'delete','ifMatch':7",
            "'op':'check','ifMatch':'8'", @"'op':'get','ifMatch':'\'9\''", "'op':'get','ifMatch':'*'");
        (await SendAsync(Post(body, "?timeout=2s"), ("Idempotency-Key", "id"))).EnsureSuccessStatusCode();

        var sent = Sent.Operations;
        Assert.Equal(("id", TimeSpan.FromSeconds(2)), (Sent.IdempotencyKey, Sent.Timeout));
        Assert.Equal("Put Put Increment Delete Check Get Get", string.Join(' ', sent.Select(static each => each.Action)));
        Assert.Equal(["C3A90A", "00FF"], sent.Take(2).Select(static put => Convert.ToHexString(put.Value.AsSpan())));
        Assert.Equal([TimeSpan.FromMinutes(2), KeptTtl.Value, TimeSpan.Zero, null], sent.Take(4).Select(static each => each.Ttl));
        Assert.True(sent[0] is { Key: { Bucket: "b", Key: "k" }, ContentType: "a/b", Condition.MustBeAbsent: true });
        Assert.True(sent[2] is { Amount: long.MinValue, AtLeast: 5, AtMost: 9 });
        Assert.Equal(["7", "8", "9", "*"], sent.Skip(3).Select(static each => each.Condition!.ETags.Single()));
    }

    [Fact]
    public async Task A_result_has_only_the_fields_that_apply()
    {
        Cluster.TransactionAnswer =
            new(null, [new(1, new(default, default, new([0, 255], "a/b", 0, false, 250))), new(null), new(2, Number: 0), new(null)]);
        var response = await SendAsync(Post(Document(Get, Get, "'op':'increment','by':0", "'op':'delete'")));
        Assert.Equal(
            """{"results":[{"found":true,"revision":1,"value":"AP8=","contentType":"a/b","expires":"1970-01-01T00:00:00.250Z"},"""
            + """{"found":false},{"revision":2,"number":0},{}]}""",
            await response.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task A_refusal_names_its_operation_and_condition()
    {
        Cluster.TransactionAnswer = TransactionResult.Refusal(0, KvErrorCode.PreconditionFailed, "") with { FailedCondition = "ifMatch" };
        var response = await SendAsync(Post(Document(Get)));
        await ProblemAsync(response, HttpStatusCode.PreconditionFailed, "precondition-failed");
        Assert.Contains(""","outcome":"not-done","operation":0,"condition":"ifMatch",""", await response.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task A_malformed_request_reaches_no_coordinator()
    {
        string[] fields =
        [
            "'ifmatch':1", "'ifMatch':null", "'ifMatch':''", "'ifMatch':-1", "'ifMatch':[1]", "'ifMatch':1,'ifMatch':2", "'ifNoneMatch':1",
            "'ifMatch':1,'ifNoneMatch':'*'", "'ifAtLeast':1.5", "'ifAtMost':9223372036854775808", "'by':1", "'ttl':'1s'", "'text':''",
        ];
        string[] values =
        [
            "'value':'?'", "'value':1234", "'value':null", "'text':1", "'text':null", @"'text':'\ud800'", "'text':'','value':''",
            "'ttl':'1s'", "'text':'','ttl':'5'", "'text':'','contentType':'é'",
        ];
        string[] operations =
        [
            "'ifMatch':1", "'op':'GET'", "'op':0", "'op':'check'", "'op':'increment'",
            .. fields.Select(static field => $"{Get},{field}"), .. values.Select(static value => $"'op':'put',{value}"),
        ];
        foreach (var operation in operations) Assert.StartsWith("operations[1]: ", await RefusedAsync(Post(Document(Get, operation))));
        var good = Document(Get);
        string[] documents =
        [
            "", "[]", "{}", Document(), good + "{}", good[..^1], good[..^1] + ",'w':1}", good.Replace("]", ",null]"),
            good.Replace("'k'", @"'\u0000'"), good.Replace("'key':'k',", ""), Document(@"'\ud800':1"),
        ];
        foreach (var document in documents) await RefusedAsync(Post(document));
        await RefusedAsync(Post(good, "?w=1"));
        await RefusedAsync(Post(good), ("If-Match", "*"));
        await RefusedAsync(Post(good), ("Idempotency-Key", new string('i', 65)));
        await ProblemAsync(await SendAsync(Post(good), ("Sec-Fetch-Site", "cross-site")), HttpStatusCode.Forbidden, "forbidden");
        Assert.Empty(Cluster.Requests);
    }

    [Fact]
    public async Task The_largest_transaction_fits_with_every_character_escaped()
    {
        string[] operations = [.. Enumerable.Repeat(Put(Mebibyte), 4), .. Enumerable.Repeat(Put(0), 96)];
        var body = Document(operations).Replace("'k'", $"'{Escaped(1024)}'").PadRight(TransactionEndpoint.MaxBodyBytes);
        (await SendAsync(Post(body), Chunked)).EnsureSuccessStatusCode();
        Assert.Equal((100, 4L * Mebibyte), (Sent.Operations.Length, Sent.Bytes()));

        static string Put(int bytes) => $"'op':'put','text':'{Escaped(bytes)}','contentType':'{Escaped(1024)}'";

        static string Escaped(int bytes) => new StringBuilder().Insert(0, @"\u0041", bytes).ToString();
    }

    [Fact]
    public async Task One_more_operation_or_byte_is_refused()
    {
        await RefusedAsync(Post(Document([.. Enumerable.Repeat(Get, 101)])));
        string[] headers = ["Content-Type: application/json", $"Content-Length: {TransactionEndpoint.MaxBodyBytes + 1}"];
        Problem(await RawAsync("POST", TransactionEndpoint.Path, headers), 413, "value-too-large");
        await using var host = await ApiHost.StartAsync(new ApiOptions { MaxValueBytes = 3 });
        var large = await host.Client.SendAsync(Post(Document("'op':'put','text':'123'", "'op':'put','text':'1234'")));
        Assert.StartsWith("operations[1]", await ProblemAsync(large, HttpStatusCode.RequestEntityTooLarge, "value-too-large"));
    }

    [Fact]
    public async Task A_full_door_refuses_large_bodies_but_runs_one_that_could_never_fit()
    {
        var admission = Host.Services.GetRequiredService<FrontDoorAdmission>();
        using (admission.Reserve(Mebibyte - 1000))
        {
            (await SendAsync(Post(Document(Get)), Chunked)).EnsureSuccessStatusCode();
            await OverloadedAsync(Document(Get).PadRight(1001));
            await OverloadedAsync(Document(Get).PadRight(1001), Chunked);
            (await SendAsync(Post(Document(Get).PadRight(2 * Mebibyte)))).EnsureSuccessStatusCode();
            using (admission.Reserve(2 * Mebibyte)) await OverloadedAsync(Document(Get).PadRight(2 * Mebibyte));
        }

        Assert.NotNull(admission.Reserve(Mebibyte));

        async Task OverloadedAsync(string body, params (string, string)[] headers) =>
            await ProblemAsync(await SendAsync(Post(body), headers), HttpStatusCode.ServiceUnavailable, "overloaded");
    }

    [Fact]
    public async Task While_others_read_their_answers_a_large_read_is_refused_but_not_the_answer_of_a_commit()
    {
        await using var host = await ApiHost.StartAsync(Options, time: new ManualTime());
        var downloads = host.Services.GetRequiredService<FrontDoorAdmission>().Downloads;
        for (var i = 0; i < 2; i++) new ClientBuffer(downloads, static () => { }).Hold(Mebibyte, 0);
        host.Cluster.TransactionAnswer = new(null, [new(1, new(default, default, new([.. new byte[100_000]], null, 0, false)))]);

        await ProblemAsync(await host.Client.SendAsync(Post(Document(Get))), HttpStatusCode.ServiceUnavailable, "overloaded");
        (await host.Client.SendAsync(Post(Document(Get, "'op':'delete'")))).EnsureSuccessStatusCode();
    }

    [Fact]
    public async Task Each_operation_counts_against_the_rate_limit()
    {
        await using var host = await ApiHost.StartAsync(new ApiOptions { ClientRequestsPerSecond = 2 });
        (await host.Client.SendAsync(Post(Document([.. Enumerable.Repeat(Get, 100)])))).EnsureSuccessStatusCode();
        await ProblemAsync(await host.Client.SendAsync(Post(Document(Get))), HttpStatusCode.TooManyRequests, "too-many-requests");
    }

    private static string Document(params string[] operations) =>
        $"{{'operations':[{string.Join(',', operations.Select(static fields => $"{{'bucket':'b','key':'k',{fields}}}"))}]}}";

    /// <summary>Single quotes in the body stand for double ones.</summary>
    private static HttpRequestMessage Post(string body, string query = "") => new(HttpMethod.Post, TransactionEndpoint.Path + query)
    {
        Content = new StringContent(body.Replace('\'', '"'), Encoding.UTF8, "application/json"),
    };

    private async Task<string> RefusedAsync(HttpRequestMessage request, params (string, string)[] headers) =>
        await ProblemAsync(await SendAsync(request, headers), HttpStatusCode.BadRequest, "invalid-argument");
}
