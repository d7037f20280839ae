using System.Collections.Immutable;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Status;
using OrleansKv.Commands.Plans;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Silo.Plans;

public sealed class ResizingTests
{
    private static readonly ImmutableArray<NodeState> Nodes =
    [
        new("kv-1", "a", "member", "up"), new("kv-10", "a", "member", "up"), new("kv-11", "a", "spare", "down"),
        new("kv-100", "a", "spare", "up"), new("kv-12", "a", "spare", "up"), new("kv-2", "a", "member", "up"),
        new("old", "a", "member", "up"),
    ];

    [Theory]
    [InlineData(1, "leave kv-1; leave kv-2; leave kv-10")]
    [InlineData(3, "leave kv-10")]
    [InlineData(4, "")]
    [InlineData(5, "join kv-12")]
    [InlineData(6, "join kv-12; join kv-100")]
    public void Nodes_go_by_the_numbers_in_their_names(int size, string changes) =>
        Assert.Equal(changes, string.Join("; ", Resizing.To(size, Nodes)));

    [Theory]
    [InlineData(0, ExitCode.WrongCommandLine)]
    [InlineData(7, ExitCode.Failed)]
    [InlineData(HashRing.MaxMembers, ExitCode.Failed)]
    [InlineData(HashRing.MaxMembers + 1, ExitCode.WrongCommandLine)]
    public void A_size_out_of_reach_is_refused(int size, int code) =>
        Assert.Equal(code, Assert.Throws<CommandException>(() => Resizing.To(size, Nodes)).ExitCode);

    [Theory]
    [InlineData(2, "leave kv-10; leave kv-2")]
    [InlineData(10, "leave kv-10")]
    [InlineData(11, "")]
    public void A_StatefulSet_keeps_the_numbers_below_its_size_however_many_are_members(int size, string changes) =>
        Assert.Equal(changes, string.Join("; ", Resizing.Below(size, Nodes)));

    [Fact]
    public void Nothing_changes_while_a_member_is_down()
    {
        var nodes = Nodes.SetItem(0, Nodes[0] with { Status = "down" });
        Assert.StartsWith("kv-1 is down", Assert.Throws<CommandException>(() => Resizing.To(3, nodes)).Message);
        Assert.Empty(Resizing.To(4, nodes));
    }
}
