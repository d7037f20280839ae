using OrleansKv.Primitives.Crdts;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.DataTypes;

/// <summary>Operations, as a replica carries them out on all that it knows of a cell.</summary>
public sealed class CellsTests
{
    private static readonly ObjectKey First = new("$data:b", "key\0c");
    private static readonly ObjectKey Share = CellNames.ShareOf(First, 1);

    private ulong _counter;

    [Fact]
    public void An_increment_that_is_sent_again_counts_once_where_the_clock_is_far_ahead()
    {
        var set = After(First, VersionSet.Empty, VersionSet.Empty, Increment(1, 5), minutes: 0);
        set = After(First, set, VersionSet.Empty, Increment(1, 5), minutes: 11);
        Assert.Equal(5, Cells.ReadCounter(set).Total().Number);
    }

    /// <summary>After a delete the first cell is forgotten in the end, and begins anew.</summary>
    [Fact]
    public void A_share_takes_increments_only_while_the_first_cell_is_full()
    {
        var first = VersionSet.Empty;
        Assert.Equal(WriteStatus.OtherCell, Apply(Share, VersionSet.Empty, first, Increment(1, 5), 0).Status);
        for (var id = 1_000UL; id < 1_000 + CounterCell.MaxEntries; id++)
            first = After(First, first, VersionSet.Empty, Increment(id, 1), 0);
        Assert.Equal(WriteStatus.Stored, Apply(Share, VersionSet.Empty, first, Increment(1, 5), 0).Status);
        Assert.Equal(WriteStatus.OtherCell, Apply(First, first, VersionSet.Empty, Increment(1, 5), 0).Status);

        // One that another replica may have made in this cell stays in it.
        var again = Increment(1, 5) with { IsAgain = true };
        Assert.Equal(WriteStatus.Stored, Apply(Share, VersionSet.Empty, VersionSet.Empty, again, 0).Status);
        Assert.Equal(WriteStatus.Stored, Apply(First, first, VersionSet.Empty, again, 0).Status);
    }

    /// <summary>This replica may be the only one that has it there: only a write of that cell brings it to the others.</summary>
    [Fact]
    public void An_increment_that_is_in_the_other_cell_is_sent_there_and_not_acknowledged_here()
    {
        var full = VersionSet.Empty;
        for (var id = 1_000UL; id < 1_000 + CounterCell.MaxEntries; id++)
            full = After(First, full, VersionSet.Empty, Increment(id, 1), 0);
        var share = After(Share, VersionSet.Empty, full, Increment(1, 5), 0);
        Assert.Equal(WriteStatus.OtherCell, Apply(First, VersionSet.Empty, share, Increment(1, 5), 0).Status);
        Assert.Equal(WriteStatus.OtherCell, Apply(Share, VersionSet.Empty, full, Increment(1_000, 1), 0).Status);
        Assert.Equal(WriteStatus.Stored, Apply(Share, share, VersionSet.Empty, Increment(1, 5), 0).Status);
    }

    [Theory]
    [InlineData("key\0c")]
    [InlineData("key\0sblue")]
    public void What_cannot_be_read_can_be_removed_and_nothing_else(string cell)
    {
        var key = First with { Key = cell };
        var unreadable = SetOf(new Dot(new Actor("n", 1), 1), ValueChecksum.Create([99, 1, 2], contentType: null));
        Assert.Throws<InvalidDataException>(
            () => Apply(key, unreadable, null, new CellOperation(CellOperationKind.Join, 1, 0, []), 0));
        var (_, content) = Apply(key, unreadable, null, new CellOperation(CellOperationKind.Remove, 1, 0, []), 0);
        Assert.NotNull(content!.ExpiresAt);
        Assert.True(Cells.Shown(cell, SetOf(default, content), null, 0).Bytes.IsEmpty);
    }

    private VersionSet After(ObjectKey key, VersionSet current, VersionSet other, CellOperation operation, int minutes)
    {
        var (_, content) = Apply(key, current, other, operation, minutes);
        return SetOf(new Dot(new Actor("n", 1), _counter), content!);
    }

    private (WriteStatus Status, ValueContent? Content) Apply(
        ObjectKey key, VersionSet current, VersionSet? other, CellOperation operation, int minutes)
    {
        var now = new HybridTimestamp((1_000_000 + (minutes * 60_000L)) << HybridTimestamp.LogicalBits);
        return Cells.Apply(key, current, other, operation, new Dot(new Actor("n", 1), ++_counter), now, TimeSpan.FromMinutes(10));
    }

    private static CellOperation Increment(ulong id, long amount) => new(CellOperationKind.Increment, id, amount, []);

    private static VersionSet SetOf(Dot dot, ValueContent content) => new(CausalContext.Empty, [new VersionedValue(dot, default, content)]);
}
