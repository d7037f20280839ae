using System.Net;
using System.Text;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;

namespace OrleansKv.Client.Api.Objects;

public sealed class UpdateTests : ApiTest
{
    [Theory]
    [InlineData("5", 5)]
    [InlineData("-9223372036854775808", long.MinValue)]
    [InlineData("9223372036854775807", long.MaxValue)]
    [InlineData("\"-9223372036854775807\"", -long.MaxValue)]
    [InlineData("1e3", 1_000)]
    [InlineData("-2.50E1", -25)]
    [InlineData("7.0", 7)]
    [InlineData("0", 0)]
    public async Task An_increment_is_any_whole_number(string json, long amount)
    {
        Assert.Equal(HttpStatusCode.NoContent, (await PostAsync($$"""{"increment":{{json}}}""")).StatusCode);
        Assert.Equal((DataType.Counter, amount), (Operation.Type, Operation.Amount));
    }

    [Theory]
    [InlineData("""{"add":["a","b"],"remove":["c"]}""", "a b", "c")]
    [InlineData("""{"remove":["c","c"]}""", "", "c c")]
    [InlineData("""{"add":["\u00e9"],"remove":[]}""", "é", "")]
    [InlineData("""{"add":[]}""", "", "")]
    public async Task A_set_takes_texts_and_gives_them_up(string json, string add, string remove)
    {
        Assert.Equal(HttpStatusCode.NoContent, (await PostAsync(json)).StatusCode);
        Assert.Equal((DataType.Set, add, remove), (Operation.Type, string.Join(' ', Operation.Add), string.Join(' ', Operation.Remove)));
    }

    [Theory]
    [InlineData("null", "null")]
    [InlineData("\"blue\"", "\"blue\"")]
    [InlineData(" { \"a\" : [1.50, 1e400, {}], /* a note */ \"A\": \"\\u00e9+\" } ", "{\"a\":[1.50,1e400,{}],\"A\":\"é+\"}")]
    public async Task A_register_takes_any_json(string json, string kept)
    {
        Assert.Equal(HttpStatusCode.NoContent, (await PostAsync($$"""{"assign":{{json}}}""")).StatusCode);
        Assert.Equal((DataType.Register, kept), (Operation.Type, Operation.Json));
    }

    [Fact]
    public async Task A_map_has_operations_for_its_fields_whatever_they_are_called()
    {
        const string json = """
            {"update":{"visits":{"increment":1},"update":{"update":{"remove":{"add":["a"]},"increment":null}},
             "Visits":{"assign":{"update":1}},"old":null}}
            """;
        Assert.Equal(HttpStatusCode.NoContent, (await PostAsync(json)).StatusCode);
        Assert.Equal(
            (DataType.Map, "visits update Visits", "old"),
            (Operation.Type, string.Join(' ', Operation.Fields.Select(field => field.Name)), Operation.Remove.Single()));
        Assert.Equal(1, Operation.Fields[0].Operation.Amount);
        var inner = Operation.Fields[1].Operation;
        Assert.Equal((DataType.Map, "increment", "remove"), (inner.Type, inner.Remove.Single(), inner.Fields.Single().Name));
        Assert.Equal((DataType.Set, "a"), (inner.Fields[0].Operation.Type, inner.Fields[0].Operation.Add.Single()));
        Assert.Equal("{\"update\":1}", Operation.Fields[2].Operation.Json);
    }

    [Theory]
    [InlineData("", "The body is empty")]
    [InlineData("{", "not well-formed JSON: see line 1")]
    [InlineData("5", "An operation must be an object")]
    [InlineData("{}", "An operation has one of")]
    [InlineData("""{"incr":5}""", "'incr' is not known; known are: increment,")]
    [InlineData("""{"increment":5,"add":["a"]}""", "An operation has one of")]
    [InlineData("""{"increment":5,"increment":5}""", "An operation has one of")]
    [InlineData("""{"add":["a"],"add":["b"]}""", "An operation has one of")]
    [InlineData("""{"increment":1.5}""", "increment: a whole number is expected, from -9223372036854775808 to 9223372036854775807.")]
    [InlineData("""{"increment":9223372036854775808}""", "increment: a whole number")]
    [InlineData("""{"increment":1e-30}""", "increment: a whole number")]
    [InlineData("""{"increment":1e999999999999}""", "increment: a whole number")]
    [InlineData("""{"increment":true}""", "increment: a whole number")]
    [InlineData("""{"add":"a"}""", "add: a list of texts")]
    [InlineData("""{"add":["a","b",3]}""", "add[2]: a text is expected")]
    [InlineData("""{"add":["a"],"remove":[null]}""", "remove[0]: a text")]
    [InlineData("""{"assign":{"a":1,"a":2}}""", "assign: the value has the field 'a' twice.")]
    [InlineData("""{"update":[]}""", "update: an object")]
    [InlineData("""{"update":{}}""", "update: no field is named.")]
    [InlineData("""{"update":{"tags":{"add":["a","b",3]}}}""", "update.tags.add[2]: a text")]
    [InlineData("""{"update":{"a b":{"update":{"x":5}}}}""", "update[\"a b\"].update.x: an operation must be an object")]
    [InlineData("""{"update":{"x":{"increment":1},"x":null}}""", "update.x: the field is given twice.")]
    [InlineData("""{"update":{"x":{"inc":1}}}""", "update.x: 'inc' is not known")]
    [InlineData("""{"add":["\ud800"]}""", "not valid Unicode")]
    public async Task An_operation_that_is_wrong_is_refused_with_its_place(string json, string problem)
    {
        var detail = await ProblemAsync(await PostAsync(json), HttpStatusCode.BadRequest, "invalid-argument");
        Assert.Contains(problem, detail, StringComparison.Ordinal);
        Assert.Empty(Cluster.Requests);
    }

    [Theory]
    [InlineData(63, HttpStatusCode.NoContent)]
    [InlineData(64, HttpStatusCode.BadRequest)]
    [InlineData(500_000, HttpStatusCode.BadRequest)]
    public async Task Json_has_64_levels_at_most(int lists, HttpStatusCode status)
    {
        var response = await PostAsync($$"""{"assign":{{new string('[', lists)}}{{new string(']', lists)}}}""");
        Assert.Equal(status, response.StatusCode);
        if (status == HttpStatusCode.BadRequest)
            Assert.Contains("64 levels", await ProblemAsync(response, status, "invalid-argument"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_long_name_is_cut_where_a_problem_repeats_it()
    {
        var detail = await ProblemAsync(
            await PostAsync($$$"""{"update":{"{{{new string('x', 100_000)}}}":5}}"""), HttpStatusCode.BadRequest, "invalid-argument");
        Assert.StartsWith($"update[\"{new string('x', 64)}…\"]: ", detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1_048_576, HttpStatusCode.NoContent, "")]
    [InlineData(1_048_577, HttpStatusCode.RequestEntityTooLarge, "value-too-large")]
    public async Task An_operation_may_be_as_long_as_a_value(int length, HttpStatusCode status, string code)
    {
        var response = await PostAsync("""{"increment":5}""".PadRight(length));
        Assert.Equal(status, response.StatusCode);
        if (code.Length > 0)
            await ProblemAsync(response, status, code);
    }

    [Fact]
    public async Task The_parameters_reach_the_cluster()
    {
        await PostAsync("""{"increment":5}""", "?w=all&timeout=2s&sloppy=false&value=true", ("Idempotency-Key", "order-7"));
        Assert.Equal(
            new DataUpdate(("b", "k"), Operation, "order-7", new QuorumSize(QuorumKind.All, 0), TimeSpan.FromSeconds(2), false, true),
            Cluster.Last<DataUpdate>());
    }

    [Fact]
    public async Task An_operation_without_a_name_gets_one_of_its_own()
    {
        for (var i = 0; i < 2; i++)
            await PostAsync("""{"increment":5}""");
        var ids = Cluster.Requests.OfType<DataUpdate>().Select(static update => update.Id!).Distinct().ToList();
        Assert.Equal(2, ids.Count);
        Assert.All(ids, static id => Assert.InRange(id.Length, 1, 64));
    }

    [Theory]
    [InlineData("Idempotency-Key", "")]
    [InlineData("Idempotency-Key", "65")]
    [InlineData("X-Kv-Context", "ctx-1")]
    [InlineData("If-Match", "*")]
    [InlineData("If-None-Match", "*")]
    [InlineData("Content-Encoding", "gzip")]
    public async Task A_header_that_is_wrong_or_not_supported_is_refused(string name, string value)
    {
        var response = await RawAsync(
            "POST", Object("k"), $"{name}: {(value == "65" ? new string('x', 65) : value)}", "Content-Type: application/json",
            "Content-Length: 0");
        Problem(response, 400, "invalid-argument");
        Assert.Contains(name, response.Detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("?count=true", "known are: w, timeout, sloppy, value, ttl")]
    [InlineData("?value=yes", "value is 'yes'")]
    public async Task A_parameter_that_is_wrong_or_not_supported_is_refused(string query, string problem) =>
        Assert.Contains(
            problem, await ProblemAsync(await PostAsync("""{"increment":5}""", query), HttpStatusCode.BadRequest, "invalid-argument"),
            StringComparison.Ordinal);

    [Fact]
    public async Task The_value_comes_with_the_answer_when_it_is_asked_for()
    {
        Cluster.Data = DataValue.Map(
        [
            new("a", DataValue.Counter(-5)), new("b", DataValue.Register("""{"x":[1.50]}""")), new("c", DataValue.Set(["é", "\""])),
            new("d", DataValue.Map([new("", DataValue.Counter(0))])),
        ]);
        var response = await PostAsync("""{"increment":5}""", "?value=true");
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        Assert.Equal("application/json", response.Content.Headers.ContentType!.ToString());
        Assert.Equal("7", response.Headers.GetValues("X-Kv-Ring-Version").Single());
        Assert.Equal("""{"a":-5,"b":{"x":[1.50]},"c":["é","\""],"d":{"":0}}""", await response.Content.ReadAsStringAsync());

        Cluster.Data = null;
        Assert.Equal(HttpStatusCode.NoContent, (await PostAsync("""{"remove":["a"]}""", "?value=true")).StatusCode);
    }

    private DataOperation Operation => Cluster.Last<DataUpdate>().Operation;

    private Task<HttpResponseMessage> PostAsync(string json, string query = "", params (string, string)[] headers) =>
        SendAsync(
            new HttpRequestMessage(HttpMethod.Post, Object("k") + query)
            {
                Content = new StringContent(json, Encoding.UTF8, "application/json"),
            },
            headers);
}
