using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.OpenApi;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Api.OpenApi;

public sealed partial class DocumentTests : ApiTest
{
    private const string ObjectPath = "/v1/buckets/{bucket}/keys/{key}";
    private const string TouchPath = ObjectPath + "/touch";
    private const string BucketPath = "/v1/buckets/{bucket}";
    private const string DeletionsPath = BucketPath + "/deletions";
    private const string PlansPath = "/v1/cluster/plans";
    private const string RestorePath = "/v1/cluster/restore";
    private const string KeysPath = "/v1/keys";
    private const string HotPath = "/v1/cluster/hot";
    private const string LocatePath = "/v1/cluster/locate/{bucket}/{key}";

    private async Task<OpenApiDocument> ReadAsync()
    {
        using var json = new MemoryStream(await Client.GetByteArrayAsync("/openapi/v1.json"));
        var result = await OpenApiDocument.LoadAsync(json, "json");
        Assert.Empty(result.Diagnostic!.Errors);
        Assert.Empty(result.Diagnostic.Warnings);
        return result.Document!;
    }

    [Fact]
    public async Task The_document_is_valid_and_every_reference_in_it_leads_somewhere()
    {
        var document = await ReadAsync();
        Assert.Empty(document.Validate(ValidationRuleSet.GetDefaultRuleSet()));

        var text = await Client.GetStringAsync("/openapi/v1.json");
        const string prefix = "#/components/schemas/";
        var names = text.Split(prefix).Skip(1).Select(rest => rest[..rest.IndexOf('"', StringComparison.Ordinal)]).ToHashSet();
        Assert.NotEmpty(names);
        Assert.All(names, name => Assert.Contains(name, document.Components!.Schemas!.Keys));
        Assert.All(document.Components!.Schemas!.Keys, name => Assert.Contains(name, names));
    }

    [Fact]
    public async Task The_document_describes_exactly_the_routes_that_are_mapped()
    {
        var mapped = Host.Services.GetRequiredService<EndpointDataSource>().Endpoints.Cast<RouteEndpoint>()
            .SelectMany(endpoint => endpoint.Metadata.GetRequiredMetadata<HttpMethodMetadata>().HttpMethods
                .Select(method => $"{method} {endpoint.RoutePattern.RawText}"));
        var described = (await ReadAsync()).Paths.SelectMany(path => path.Value.Operations!.Keys.Select(method => $"{method} {path.Key}"));
        var withHead = described.SelectMany(route => new[] { route, route.Replace("GET ", "HEAD ", StringComparison.Ordinal) }).Distinct();
        Assert.Equal(mapped.Order(), withHead.Order());
    }

    [Fact]
    public async Task Every_operation_has_an_id_of_its_own_a_summary_and_all_path_parameters()
    {
        var operations = (await ReadAsync()).Paths.SelectMany(path => path.Value.Operations!.Values.Select(operation => (path.Key, Operation: operation))).ToArray();
        Assert.Equal(operations.Length, operations.Select(entry => entry.Operation.OperationId).Distinct().Count());
        foreach (var (path, operation) in operations)
        {
            Assert.NotEmpty(operation.Summary!);
            var inPath = (operation.Parameters ?? []).Where(parameter => parameter.In == ParameterLocation.Path).Select(parameter => "{" + parameter.Name + "}").ToArray();
            Assert.Equal(path.Split('/').Where(part => part.StartsWith('{')), inPath);
            Assert.All(operation.Parameters ?? [], parameter => Assert.False(string.IsNullOrEmpty(parameter.Description)));
        }
    }

    [Theory]
    [InlineData("GET", "r,timeout,sloppy,sibling,field,contains,count,limit,after", "If-None-Match,Accept")]
    [InlineData("HEAD", "r,timeout,sloppy,sibling,field,contains,count,limit,after", "If-None-Match,Accept")]
    [InlineData("PUT", "w,timeout,sloppy,ttl", "Idempotency-Key,X-Kv-First-Attempt,X-Kv-Context,If-None-Match,If-Match")]
    [InlineData("DELETE", "w,timeout,sloppy", "Idempotency-Key,X-Kv-First-Attempt,X-Kv-Context,If-Match")]
    public async Task An_object_operation_names_its_parameters_and_headers(string method, string query, string headers)
    {
        var operation = (await ReadAsync()).Paths[ObjectPath].Operations![HttpMethod.Parse(method)];
        Assert.Equal(query, string.Join(',', operation.Parameters!.Where(parameter => parameter.In == ParameterLocation.Query).Select(parameter => parameter.Name)));
        Assert.Equal(headers, string.Join(',', operation.Parameters!.Where(parameter => parameter.In == ParameterLocation.Header).Select(parameter => parameter.Name)));
        foreach (var (status, response) in operation.Responses!.Where(response => int.Parse(response.Key, CultureInfo.InvariantCulture) < 400))
        {
            Assert.True(response.Headers!.ContainsKey("X-Kv-Context"), status);
            Assert.True(response.Headers.ContainsKey("X-Kv-Ring-Version"), status);
        }
    }

    /// <summary>
    /// Provokes every status of every operation. What is provoked must be what is described: a status that is described
    /// and cannot be provoked, or is provoked and not described, fails.
    /// </summary>
    [Fact]
    public async Task Every_status_that_is_described_can_be_provoked_and_no_other_is_answered()
    {
        var described = (await ReadAsync()).Paths.SelectMany(path => path.Value.Operations!.SelectMany(operation =>
            operation.Value.Responses!.Keys.Select(status => $"{operation.Key} {path.Key} {status}")));
        var provoked = new SortedSet<string>(StringComparer.Ordinal);

        await ProvokeObjectsAsync(provoked);
        await ProvokeSlowBodiesAsync(provoked);
        await ProvokeResourcesAsync(provoked);
        await ProvokePlansAsync(provoked);
        await ProvokeBackupAsync(provoked);
        await ProvokeTransactionsAsync(provoked);
        await ProvokePartitionsAsync(provoked);
        await ProvokeTripsAsync(provoked);
        await ProvokeImportAsync(provoked);
        await ProvokeRecoveryAsync(provoked);
        await ProvokeDrainsAsync(provoked);
        await ProvokeRestoreAsync(provoked);
        await ProvokeReplicationAsync(provoked);
        await ProvokeAccessAsync(provoked);
        Assert.Equal(described.Order(StringComparer.Ordinal), provoked);
    }

    private async Task ProvokeObjectsAsync(SortedSet<string> provoked)
    {
        async Task Answers(int status, string method, string target, byte[]? body, params (string, string)[] headers)
        {
            var request = new HttpRequestMessage(HttpMethod.Parse(method), target) { Content = body is null ? null : new ByteArrayContent(body) };
            Note(provoked, await SendAsync(request, headers), status, method, ObjectPath);
        }

        foreach (var method in new[] { "GET", "HEAD", "PUT", "DELETE" })
        {
            byte[]? body = method == "PUT" ? [1] : null;
            await Answers(400, method, Object("k") + "?x=1", body);
            await FaultsAsync((status) => Answers(status, method, Object("k"), body), KvErrorCode.QuorumNotMet, KvErrorCode.DeadlineExceeded);
            if (method is "GET" or "HEAD")
                await FaultsAsync(
                    (status) => Answers(status, method, Object("k"), body), KvErrorCode.ValueTooLarge, KvErrorCode.ValueDamaged);
            if (method is "PUT" or "DELETE")
            {
                await FaultsAsync((status) => Answers(status, method, Object("k"), body), KvErrorCode.TooManySiblings, KvErrorCode.StoreFull);
                await Answers(412, method, Object("k"), body, ("If-Match", "\"x\""));
            }
        }

        async Task Touches(int status, string query = "?ttl=30m") =>
            Note(provoked, await SendAsync(HttpMethod.Post, $"{Object("k")}/touch{query}"), status, "POST", TouchPath);

        async Task Updates(int status, string query = "", string operation = """{"increment":1}""", string type = "application/json")
        {
            using var content = new StringContent(operation, Encoding.UTF8, type);
            Note(provoked, await Client.PostAsync(Object("k") + query, content), status, "POST", ObjectPath);
        }

        async Task PutsMany(int status, string puts = """{"puts":[]}""", string type = "application/json")
        {
            using var content = new StringContent(puts, Encoding.UTF8, type);
            Note(provoked, await Client.PostAsync("/v1/buckets/b/keys", content), status, "POST", "/v1/buckets/{bucket}/keys");
        }

        await PutsMany(200);
        await PutsMany(400, "{}");
        await PutsMany(413, "{}".PadRight(1_048_577));
        await PutsMany(415, type: "text/plain");
        await FaultsAsync(status => PutsMany(status), KvErrorCode.QuorumNotMet, KvErrorCode.DeadlineExceeded);
        await Updates(200, "?value=true");
        await Updates(204);
        await Updates(400, operation: "{}");
        await Updates(413, operation: "{}".PadRight(1_048_577));
        await Updates(415, type: "text/plain");
        await FaultsAsync(
            status => Updates(status), KvErrorCode.PartlyDone, KvErrorCode.QuorumNotMet, KvErrorCode.DeadlineExceeded,
            KvErrorCode.StoreFull, KvErrorCode.ReadOnly);
        await Touches(400, "");
        await Touches(404);
        await FaultsAsync(
            status => Touches(status), KvErrorCode.ReadOnly, KvErrorCode.QuorumNotMet, KvErrorCode.DeadlineExceeded, KvErrorCode.StoreFull);
        await Answers(413, "PUT", Object("k"), new byte[1_048_577]);
        await Answers(204, "DELETE", Object("k"), null);
        await Answers(404, "GET", Object("k"), null);
        await Answers(404, "HEAD", Object("k"), null);
        await Answers(204, "PUT", Object("k"), [1]);
        await Touches(204);
        await Answers(200, "GET", Object("k"), null);
        await Answers(200, "HEAD", Object("k"), null);
        await Answers(304, "GET", Object("k"), null, ("If-None-Match", "*"));
        await Answers(304, "HEAD", Object("k"), null, ("If-None-Match", "*"));
        await Answers(204, "PUT", Object("k"), [2]);
        await Answers(300, "GET", Object("k"), null);
        await Answers(300, "HEAD", Object("k"), null);
    }

    private async Task ProvokeResourcesAsync(SortedSet<string> provoked)
    {
        async Task Answers(int status, string method, string path, string target, string? json = null, string contentType = "application/json")
        {
            var request = new HttpRequestMessage(HttpMethod.Parse(method), target);
            if (json is not null)
                request.Content = new StringContent(json, Encoding.UTF8, contentType);
            Note(provoked, await SendAsync(request), status, method, path);
        }

        foreach (var path in new[] { "/v1/cluster", "/v1/cluster/nodes", "/v1/cluster/ring" })
        {
            await Answers(200, "GET", path, path);
            await Answers(400, "GET", path, path + "?x=1");
            await FaultsAsync(status => Answers(status, "GET", path, path));
        }
        foreach (var (status, method, path) in new[] { (202, "POST", "/v1/cluster/repair"), (200, "GET", "/v1/cluster/repair"), (200, "POST", "/v1/cluster/anti-entropy/pause"), (200, "POST", "/v1/cluster/anti-entropy/resume"),
            (200, "POST", "/v1/cluster/pace"), (202, "POST", "/v1/cluster/scrub"), (200, "GET", "/v1/cluster/scrub"),
            (200, "GET", "/v1/cluster/top"), (200, "GET", "/v1/cluster/audit") })
        {
            await Answers(status, method, path, path);
            await Answers(400, method, path, path + "?x=1");
            await FaultsAsync(fault => Answers(fault, method, path, path));
        }
        string[] checks = ["/health/startup", "/health/ready", "/health/writable", "/health/majority", "/health/complete"];
        foreach (var path in checks) await FaultsAsync(status => Answers(status, "GET", path, path));
        foreach (var path in checks.Concat(["/health/live", "/metrics", "/openapi/v1.json"]))
            await Answers(200, "GET", path, path);

        KvErrorCode[] codes = [KvErrorCode.QuorumNotMet, KvErrorCode.DeadlineExceeded];
        foreach (var (path, target) in new[] { ("/v1/buckets", "/v1/buckets"), ("/v1/buckets/{bucket}/keys", "/v1/buckets/b/keys") })
        {
            await Answers(200, "GET", path, target);
            await Answers(400, "GET", path, target + "?x=1");
            await FaultsAsync(status => Answers(status, "GET", path, target), codes);
        }
        await Answers(200, "GET", BucketPath, "/v1/buckets/b");
        await Answers(400, "GET", BucketPath, "/v1/buckets/a%20b");
        await FaultsAsync(status => Answers(status, "GET", BucketPath, "/v1/buckets/b"), [.. codes, KvErrorCode.PreconditionFailed]);
        foreach (var method in new[] { "PUT", "PATCH" })
        {
            await Answers(200, method, BucketPath, "/v1/buckets/b", "{}");
            await Answers(400, method, BucketPath, "/v1/buckets/b", "[]");
            await Answers(413, method, BucketPath, "/v1/buckets/b", "{}".PadRight(20_000));
            await Answers(415, method, BucketPath, "/v1/buckets/b", "{}", "text/plain");
            await FaultsAsync(
                status => Answers(status, method, BucketPath, "/v1/buckets/b", "{}"),
                [.. codes, KvErrorCode.BucketInUse, KvErrorCode.StoreFull, KvErrorCode.PreconditionFailed]);
        }
        const string changes = "/v1/buckets/b/changes", changesPath = BucketPath + "/changes";
        await Answers(200, "GET", changesPath, changes);
        await Answers(400, "GET", changesPath, changes + "?x=1");
        await FaultsAsync(
            status => Answers(status, "GET", changesPath, changes), [.. codes, KvErrorCode.ChangesOff, KvErrorCode.CursorExpired]);
        const string usage = "/v1/buckets/b/usage", usagePath = BucketPath + "/usage";
        await Answers(200, "GET", usagePath, usage);
        await Answers(400, "GET", usagePath, usage + "?x=1");
        await FaultsAsync(status => Answers(status, "GET", usagePath, usage), KvErrorCode.QuorumNotMet);
        await Answers(200, "GET", "/v1/buckets", "/v1/buckets?usage=true");
        await Answers(400, "GET", "/v1/buckets", "/v1/buckets?usage=yes");
        const string deletions = "/v1/buckets/b/deletions", all = """{"scope":"keys"}""";
        await Answers(200, "GET", DeletionsPath, deletions);
        await Answers(400, "GET", DeletionsPath, deletions + "?x=1");
        await FaultsAsync(status => Answers(status, "GET", DeletionsPath, deletions));
        await Answers(202, "POST", DeletionsPath, deletions, all);
        await Answers(400, "POST", DeletionsPath, deletions, """{"scope":"prefix","scope":"keys"}""");
        await Answers(413, "POST", DeletionsPath, deletions, all.PadRight(20_000));
        await Answers(415, "POST", DeletionsPath, deletions, all, "text/plain");
        await FaultsAsync(status => Answers(status, "POST", DeletionsPath, deletions, all), [.. codes, KvErrorCode.ReadOnly]);
        await Answers(200, "GET", LocatePath, "/v1/cluster/locate/b/k");
        await Answers(400, "GET", LocatePath, "/v1/cluster/locate/b/");
        await FaultsAsync(status => Answers(status, "GET", LocatePath, "/v1/cluster/locate/b/k"), codes);
    }

    private async Task ProvokePlansAsync(SortedSet<string> provoked)
    {
        async Task Answers(int status, string method, string path, string target, string? json = null, string contentType = "application/json")
        {
            var request = new HttpRequestMessage(HttpMethod.Parse(method), target);
            if (json is not null)
                request.Content = new StringContent(json, Encoding.UTF8, contentType);
            Note(provoked, await SendAsync(request), status, method, path);
        }

        const string leave = """{"changes":[{"change":"leave","node":"n2"}]}""";
        await Answers(201, "POST", PlansPath, PlansPath, leave);
        await Answers(400, "POST", PlansPath, PlansPath, "{}");
        await Answers(400, "POST", PlansPath, PlansPath + "?x=1", leave);
        await Answers(409, "POST", PlansPath, PlansPath, leave.Replace("n2", "n9", StringComparison.Ordinal));
        await Answers(413, "POST", PlansPath, PlansPath, leave.PadRight(20_000));
        await Answers(415, "POST", PlansPath, PlansPath, leave, "text/plain");
        await FaultsAsync(status => Answers(status, "POST", PlansPath, PlansPath, leave));
        await Answers(200, "GET", PlansPath, PlansPath);
        await Answers(400, "GET", PlansPath, PlansPath + "?x=1");
        await FaultsAsync(status => Answers(status, "GET", PlansPath, PlansPath));
        foreach (var (status, method, end) in new[] { (200, "GET", ""), (200, "DELETE", ""), (202, "POST", "/commit") })
        {
            var path = $"{PlansPath}/{{id}}{end}";
            await Answers(status, method, path, $"{PlansPath}/plan-1{end}");
            await Answers(400, method, path, $"{PlansPath}/plan-1{end}?x=1");
            await Answers(404, method, path, $"{PlansPath}/plan-0{end}");
            if (method != "GET")
                await Answers(409, method, path, $"{PlansPath}/plan-2{end}");
            await FaultsAsync(fault => Answers(fault, method, path, $"{PlansPath}/plan-1{end}"));
        }
    }

    private async Task ProvokeAccessAsync(SortedSet<string> provoked)
    {
        async Task Answers(int status, string method, string path, string target, string? json = null, string contentType = "application/json")
        {
            var request = new HttpRequestMessage(HttpMethod.Parse(method), target);
            if (json is not null)
                request.Content = new StringContent(json, Encoding.UTF8, contentType);
            Note(provoked, await SendAsync(request), status, method, path);
        }

        KvErrorCode[] codes = [KvErrorCode.QuorumNotMet, KvErrorCode.DeadlineExceeded];
        await Answers(200, "GET", KeysPath, KeysPath);
        await Answers(400, "GET", KeysPath, KeysPath + "?x=1");
        await FaultsAsync(status => Answers(status, "GET", KeysPath, KeysPath), codes);

        const string key = """{"name":"k","grants":[{"buckets":"*","rights":["read"]}]}""";
        await Answers(201, "POST", KeysPath, KeysPath, key);
        await Answers(400, "POST", KeysPath, KeysPath, "[]");
        await Answers(409, "POST", KeysPath, KeysPath, key.Replace("\"k\"", "\"last\"", StringComparison.Ordinal));
        await Answers(413, "POST", KeysPath, KeysPath, key.PadRight(20_000));
        await Answers(415, "POST", KeysPath, KeysPath, key, "text/plain");
        await FaultsAsync(status => Answers(status, "POST", KeysPath, KeysPath, key), [.. codes, KvErrorCode.StoreFull]);

        const string onePath = KeysPath + "/{id}";
        await Answers(204, "DELETE", onePath, KeysPath + "/some");
        await Answers(400, "DELETE", onePath, KeysPath + "/some?x=1");
        await Answers(404, "DELETE", onePath, KeysPath + "/none");
        await Answers(409, "DELETE", onePath, KeysPath + "/last");
        await FaultsAsync(status => Answers(status, "DELETE", onePath, KeysPath + "/some"), [.. codes, KvErrorCode.StoreFull]);

        const string limitsPath = onePath + "/limits", limits = KeysPath + "/some/limits";
        await Answers(200, "PUT", limitsPath, limits, """{"requestsPerSecond":5,"bytesPerSecond":null}""");
        foreach (var wrong in new[] { """{"requestsPerSecond":"5"}""", """{"requestsPerSecond":1.5}""", """{"rate":1}""" })
            await Answers(400, "PUT", limitsPath, limits, wrong);
        await Answers(404, "PUT", limitsPath, KeysPath + "/none/limits", "{}");
        await Answers(409, "PUT", limitsPath, KeysPath + "/last/limits", "{}");
        await Answers(413, "PUT", limitsPath, limits, "{}".PadRight(20_000));
        await Answers(415, "PUT", limitsPath, limits, "{}", "text/plain");
        await FaultsAsync(status => Answers(status, "PUT", limitsPath, limits, "{}"), [.. codes, KvErrorCode.StoreFull]);

        await Answers(400, "GET", HotPath, HotPath + "?seconds=0");
        // Four may look at a time.
        var looks = await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => GetAsync(HotPath + "?seconds=2")));
        foreach (var look in looks.OrderBy(static look => look.StatusCode).Skip(3))
            Note(provoked, look, look == looks.MaxBy(static look => look.StatusCode) ? 503 : 200, "GET", HotPath);
    }

    /// <summary>Runs a request against a cluster that answers each of some errors, is unreachable, and fails.</summary>
    private async Task FaultsAsync(Func<int, Task> answers, params KvErrorCode[] errors)
    {
        foreach (var error in errors)
        {
            Cluster.Fault = _ => new(new RequestError(error, "Because of the test."));
            await answers(ProblemKind.Of(error).Status);
        }
        Cluster.Fault = _ => throw new TimeoutException();
        await answers(503);
        Cluster.Fault = _ => throw new InvalidOperationException();
        await answers(500);
        Cluster.Fault = null;
    }

    private static void Note(SortedSet<string> provoked, HttpResponseMessage response, int status, string method, string path)
    {
        Assert.Equal((HttpStatusCode)status, response.StatusCode);
        provoked.Add($"{method} {path} {status}");
    }

    [Fact]
    public async Task The_documented_limits_are_the_configured_ones()
    {
        await using var host = await ApiHost.StartAsync(new ApiOptions { MaxValueBytes = 12_345 });
        var document = JsonDocument.Parse(await host.Client.GetByteArrayAsync("/openapi/v1.json"));
        var body = document.RootElement.GetProperty("paths").GetProperty(ObjectPath).GetProperty("put").GetProperty("requestBody");
        Assert.Contains("12345", body.GetProperty("description").GetString(), StringComparison.Ordinal);
    }
}
