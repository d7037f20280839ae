using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Client.Fixtures;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Testing.FrontDoors;

namespace OrleansKv.Client.Transport;

/// <summary>An operation is the same one at the node, whichever way it went.</summary>
public sealed class OperationTests : IAsyncLifetime
{
    private readonly RecordingData _data = new();
    private FrontDoor _door = null!;
    private KvClient _http = null!;
    private KvClient _orleans = null!;

    public async Task InitializeAsync()
    {
        var grains = FakeGrainFactory.For((_, _) => _data);
        _door = await FrontDoor.StartAsync(grains);
        _http = new KvClient(new KvClientOptions { Endpoints = [_door.Url] });
        _orleans = new KvClient(new KvClientOptions { Orleans = new KvOrleansOptions() }, grains);
    }

    public async Task DisposeAsync()
    {
        await _http.DisposeAsync();
        await _orleans.DisposeAsync();
        await _door.DisposeAsync();
    }

    [Fact]
    public async Task Operations_arrive_as_they_were_made()
    {
        KvOperation[] operations =
        [
            KvOperation.Increment(), KvOperation.Increment(long.MinValue), KvOperation.Assign("\"é+\n"),
            KvOperation.Assign([["a"], []], TestJson.Default.StringArrayArray),
            KvOperation.Add("a", "", "\u0001"), KvOperation.Remove("é"),
            KvOperation.UpdateMap(map => map
                .Increment("visits", -5).Assign("update", "x").Add("tags", "a", "b").Remove("tags", "b", "c").Add("tags", "c")
                .UpdateMap("home", home => home.Assign("city", "London").RemoveField("a b"))
                .RemoveField("null")),
        ];
        var options = new KvUpdateOptions
        {
            Id = "order-7",
            W = KvQuorum.All,
            Sloppy = false,
            Timeout = TimeSpan.FromSeconds(2),
            ReturnValue = true,
        };
        foreach (var operation in operations)
        {
            foreach (var client in new[] { _http, _orleans })
                await client.UpdateAsync("b", "a/b", operation, options);
            var arrived = _data.Updates.TakeLast(2).Select(static update => JsonSerializer.Serialize(update)).ToArray();
            Assert.Equal(arrived[0], arrived[1]);
        }

        var map = _data.Updates.Last();
        Assert.Equal(
            (("b", "a/b"), "order-7", KvQuorum.All, TimeSpan.FromSeconds(2), false, true),
            (map.Key, map.Id, map.W!.Value, map.Timeout!.Value, map.Sloppy!.Value, map.WithValue));
        var tags = map.Operation.Fields.Single(static field => field.Name == "tags").Operation;
        Assert.Equal(("a c", "b c"), (string.Join(' ', tags.Add), string.Join(' ', tags.Remove)));
        Assert.Equal("null", map.Operation.Remove.Single());
    }

    [Fact]
    public async Task The_value_after_an_operation_is_the_same_both_ways()
    {
        foreach (var client in new[] { _http, _orleans })
        {
            _data.Value = DataValue.Counter(-7);
            Assert.Equal(-7, await client.IncrementAndGetAsync("b", "k", 3));
            _data.Value = DataValue.Map([new("tags", DataValue.Set(["a", "é"])), new("visits", DataValue.Counter(5))]);
            var changed = await client.UpdateMapAsync(
                "b", "k", static map => map.Increment("visits"), new KvUpdateOptions { ReturnValue = true });
            Assert.Equal("""{"tags":["a","é"],"visits":5}""", Encoding.UTF8.GetString(changed.Json!.Value.Span));
            _data.Value = null;
            Assert.Null((await client.RemoveAsync("b", "k", ["a"], new KvUpdateOptions { ReturnValue = true })).Json);
        }
    }

    [Fact]
    public async Task A_refusal_is_the_same_exception_both_ways()
    {
        _data.Error = new RequestError(KvErrorCode.InvalidArgument, "add: the bucket has counters.");
        foreach (var client in new[] { _http, _orleans })
        {
            var failure = await Assert.ThrowsAsync<KvException>(() => client.AddAsync("b", "k", ["a"]));
            Assert.Equal(
                (400, KvCodes.InvalidArgument, "add: the bucket has counters.", true),
                (failure.Status, failure.Code, failure.Message, failure.IsCertainlyUndone));
        }
    }

    [Fact]
    public async Task What_one_of_the_ways_could_not_carry_is_not_sent()
    {
        Func<Task>[] calls =
        [
            () => _http.AddAsync("b", "k", ["\ud800"]), () => _orleans.AddAsync("b", "k", ["\ud800"]),
            () => _orleans.UpdateMapAsync("b", "k", static _ => { }),
            () => _orleans.UpdateMapAsync("b", "k", static map => map.UpdateMap("x", static inner => inner.RemoveField("\udc00"))),
            () => _orleans.IncrementAsync("b", "k", 1, new KvUpdateOptions { Id = "" }),
            () => _orleans.IncrementAsync("b", "k", 1, new KvUpdateOptions { Id = new string('x', 65) }),
            () => _orleans.IncrementAsync("b", "k", 1, new KvUpdateOptions { Id = "é" }),
        ];
        foreach (var call in calls)
            Assert.Equal(KvCodes.InvalidArgument, (await Assert.ThrowsAsync<KvException>(call)).Code);
        Assert.Empty(_data.Updates);
    }

    [Fact]
    public void A_field_is_named_once()
    {
        Action<KvMapUpdate>[] changes =
        [
            static map => map.Increment("a").Increment("a"), static map => map.Add("a", "x").Assign("a", "x"),
            static map => map.RemoveField("a").Increment("a"),
        ];
        foreach (var change in changes)
        {
            var refused = Assert.Throws<ArgumentException>(() => KvOperation.UpdateMap(change));
            Assert.StartsWith("The field 'a' is named twice", refused.Message, StringComparison.Ordinal);
        }
    }

    /// <summary>Notes operations, and answers them all alike.</summary>
    private sealed class RecordingData : IDataGrain
    {
        public ConcurrentQueue<DataUpdate> Updates { get; } = new();

        public DataValue? Value { get; set; } = DataValue.Counter(1);

        public RequestError? Error { get; set; }

        public ValueTask<DataResult> UpdateAsync(DataUpdate request, CancellationToken cancellationToken)
        {
            Updates.Enqueue(request);
            return new(new DataResult(Error, Error is null && request.WithValue ? Value : null));
        }

        public ValueTask<DataResult> DeleteAsync(DataDelete request, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public ValueTask<DataResult> ReadAsync(DataRead request, CancellationToken cancellationToken) => throw new NotSupportedException();
    }
}
