using System.Collections.Immutable;
using System.Text;
using OrleansKv.Primitives.Crdts;
using OrleansKv.Topology.Ring;

namespace OrleansKv.DataTypes;

/// <summary>Operations are taken apart into cells, and refused with the place of what is wrong.</summary>
public sealed class OperationPlanTests
{
    private static readonly DataTypeOptions Limits = new() { MaxElementBytes = 10, MaxDepth = 2, MaxOperations = 5 };

    [Fact]
    public void An_operation_on_a_map_becomes_one_on_each_cell()
    {
        var plan = new OperationPlan(new DataTypeOptions(), 100, 7);
        Assert.True(plan.TryAdd(DataOperation.ChangeMap(
            [
                new FieldOperation("visits", DataOperation.Increment(5)),
                new FieldOperation("tags", DataOperation.ChangeSet(["a", "b", "a"], ["c", "b"])),
                new FieldOperation("home", DataOperation.ChangeMap([new FieldOperation("city", DataOperation.Assign("\"Rome\""))], [])),
            ],
            ["old"])));

        Assert.Equal(
            ["mvisits\0c", "mtags\0sa", "mtags\0sb", "mtags\0sc", "mhome\0mcity\0r"], plan.Writes.Select(static write => write.Path));
        Assert.Equal(["mold\0"], plan.Removals);
        Assert.All(plan.Writes, static write => Assert.Equal(7UL, write.Operation.Id));
    }

    public static TheoryData<string, DataOperation> Refused => new()
    {
        { "assign: the value is not JSON.", DataOperation.Assign("{") },
        { "assign: the value has 101 bytes; 100 is the limit.", DataOperation.Assign($"\"{new string('x', 99)}\"") },
        { "add[1]: the text has 11 bytes as UTF-8; 10 is the limit.", DataOperation.ChangeSet(["a", "12345678901"], []) },
        { "remove[0]: the text has the character NUL, which cannot be stored here.", DataOperation.ChangeSet([], ["\0"]) },
        { "add[0]: the text is not valid Unicode.", DataOperation.ChangeSet(["\ud800"], []) },
        {
            "add[5]: the request changes more than 5 elements and fields, which is the limit; send the rest with another one.",
            DataOperation.ChangeSet(["1", "2", "3", "4", "5", "6"], [])
        },
        {
            "update.tags.add[0]: the text has 11 bytes as UTF-8; 10 is the limit.",
            Field("tags", DataOperation.ChangeSet(["12345678901"], []))
        },
        {
            "update.a.update.b: maps stand in each other 3 deep; 2 is the limit.",
            Field("a", Field("b", Field("c", DataOperation.Increment(1))))
        },
        { "update.a: there is no operation.", Field("a", null!) },
        { "update[\"a b\"].add[0]: there is no text.", Field("a b", DataOperation.ChangeSet([null!], [])) },
        { "update: there is a field without a name.", DataOperation.ChangeMap([null!], []) },
        { "update.a: the field is named twice.", DataOperation.ChangeMap([], ["a", "a"]) },
    };

    [Theory]
    [MemberData(nameof(Refused))]
    public void What_is_wrong_is_refused_with_its_place(string reason, DataOperation operation)
    {
        var plan = new OperationPlan(Limits, 100, 1);
        Assert.False(plan.TryAdd(operation));
        Assert.Equal(reason, plan.Refusal!.Detail);
    }

    [Fact]
    public void A_name_that_is_not_valid_Unicode_is_refused()
    {
        var plan = new OperationPlan(Limits, 100, 1);
        Assert.False(plan.TryAdd(Field("\ud800", DataOperation.Increment(1))));
        Assert.EndsWith("]: the text is not valid Unicode.", plan.Refusal!.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void What_is_just_within_the_limits_is_taken()
    {
        DataOperation[] good =
        [
            DataOperation.Assign($"\"{new string('x', 98)}\""), DataOperation.ChangeSet(["1234567890", "", "3", "4", "5"], []),
            Field("a", Field("b", DataOperation.Increment(1))),
        ];
        foreach (var operation in good) Assert.True(new OperationPlan(Limits, 100, 1).TryAdd(operation));
    }

    [Fact]
    public void All_that_an_operation_writes_counts_for_the_bytes_that_a_node_may_have_in_flight()
    {
        Assert.Equal(0, OperationPlan.BytesOf(null));
        Assert.Equal(0, OperationPlan.BytesOf(Field("a", null!)));
        var assign = DataOperation.Assign("\"1234\"");
        var fields = Enumerable.Range(0, 3).Select(i => new FieldOperation($"{i}", assign)).ToImmutableArray();
        var set = new FieldOperation("set", DataOperation.ChangeSet(["12", "345"], []));
        Assert.Equal(18 + 5, OperationPlan.BytesOf(DataOperation.ChangeMap(fields.Add(set), [])));
    }

    [Fact]
    public void A_value_is_put_together_from_its_cells_and_of_two_types_of_one_field_readers_see_one()
    {
        var cells = new SortedDictionary<string, ReadOnlyMemory<byte>>(StringComparer.Ordinal)
        {
            ["mvisits\0c"] = new byte[] { 10 },
            ["mvisits\0c0a"] = new byte[] { 1 },
            ["mtags\0sb"] = new byte[] { 1 },
            ["mtags\0sa"] = new byte[] { 1 },
            ["mtags\0c"] = new byte[] { 2 },
            ["mhome\0mcity\0r"] = Encoding.UTF8.GetBytes("\"Röm\""),
            ["mhome\0mx\0r"] = Encoding.UTF8.GetBytes("{\"a\":[1]}"),
        };

        Assert.Equal(
            """{"home":{"city":"Röm","x":{"a":[1]}},"tags":["a","b"],"visits":4}""",
            Encoding.UTF8.GetString(DataText.ValueOf(ValueBuilder.Of(cells)!)));
        Assert.Null(ValueBuilder.Of([]));
    }

    [Fact]
    public void Cells_lie_where_their_value_does()
    {
        Assert.Equal(KeySpace.PositionOf("b", "key"), KeySpace.PositionOf("$data:b", "key\0sx"));
        Assert.NotEqual(KeySpace.PositionOf("b", "key"), KeySpace.PositionOf("$data:b", "key2\0sx"));
    }

    [Theory]
    [InlineData("k\0c", DataType.Counter, false)]
    [InlineData("c\0c", DataType.Counter, false)]
    [InlineData("k\0c0f", DataType.Counter, true)]
    [InlineData("k\0mf\0c0f", DataType.Counter, true)]
    [InlineData("k\0sc0f", DataType.Set, false)]
    [InlineData("k\0s", DataType.Set, false)]
    [InlineData("k\0r", DataType.Register, false)]
    [InlineData("k\0rx", null, false)]
    [InlineData("k\0mf", null, false)]
    [InlineData("k", null, false)]
    public void The_name_of_a_cell_tells_its_type(string cell, DataType? type, bool isShare)
    {
        Assert.Equal(type, CellNames.TypeOf(cell));
        Assert.Equal(isShare, CellNames.IsShare(cell));
    }

    private static DataOperation Field(string name, DataOperation operation) =>
        DataOperation.ChangeMap(ImmutableArray.Create(new FieldOperation(name, operation)), []);
}
