using System.Buffers;
using System.Text;
using OrleansKv.Primitives.Crdts;
using OrleansKv.Versioning;

namespace OrleansKv.DataTypes;

/// <summary>Registers and elements of sets, as replicas that do not know of each other change them.</summary>
public sealed class HeldCellTests
{
    private static readonly TimeSpan Remember = TimeSpan.FromMinutes(10);

    [Fact]
    public void An_add_wins_over_a_removal_that_did_not_know_of_it()
    {
        var shared = Put(HeldCell.Empty, 1, 10);
        var (added, removed) = (Put(shared, 2, 20), Remove(shared, 3, 21));

        Assert.False(removed.IsThere);
        Assert.True(HeldCell.Join(added, removed).IsThere);
        Assert.False(Remove(HeldCell.Join(added, removed), 4, 30).IsThere);
    }

    [Fact]
    public void An_add_that_is_sent_again_to_another_replica_after_its_removal_brings_nothing_back()
    {
        var removed = Remove(Put(HeldCell.Empty, 1, 10), 2, 20);

        Assert.False(HeldCell.Join(removed, Put(HeldCell.Empty, 1, 30)).IsThere);
        Assert.False(Put(removed, 1, 30).IsThere);
        Assert.True(Put(removed, 5, 30).IsThere);
    }

    /// <summary>The node that took the first try was down for days, and the element was added and removed again meanwhile.</summary>
    [Fact]
    public void An_add_that_comes_back_with_its_node_after_days_brings_nothing_back()
    {
        var late = Put(HeldCell.Empty, 1, 10);
        var cell = Remove(Put(HeldCell.Empty, 1, 11), 2, 20);
        for (var day = 1; day <= 6; day++) cell = Remove(Put(cell, 10 + (ulong)day, day * 86_400), 20 + (ulong)day, (day * 86_400) + 10);
        Assert.False(HeldCell.Join(cell, late).IsThere);
    }

    [Fact]
    public void A_removal_that_is_sent_again_removes_nothing_that_was_added_since()
    {
        var again = Put(Remove(Put(HeldCell.Empty, 1, 10), 2, 20), 3, 30);
        Assert.True(Remove(again, 2, 40).IsThere);
    }

    [Fact]
    public void Of_two_values_the_one_written_last_is_read_whatever_was_sent_again_since()
    {
        var (left, right) = (Put(HeldCell.Empty, 1, 10, "old"), Put(HeldCell.Empty, 2, 20, "new"));
        Assert.Equal("new", TextOf(HeldCell.Join(left, right)));
        Assert.Equal("new", TextOf(HeldCell.Join(right, left)));

        // The new value replaced the old one, which its client sends to a third replica, later.
        var replaced = Put(left, 2, 20, "new");
        Assert.Equal("new", TextOf(HeldCell.Join(replaced, Put(HeldCell.Empty, 1, 99, "old"))));
    }

    [Fact]
    public void Ids_are_forgotten_when_they_are_old_or_too_many()
    {
        var cell = Put(HeldCell.Empty, 1, 20);
        for (var id = 2UL; id <= 40; id++) cell = Put(cell, id, 20);
        Assert.Equal(40, Put(cell, 41, 20 + 599).Past.Length);
        Assert.Equal(HeldCell.MinPast, Put(cell, 41, 20 + 602).Past.Length);

        for (var id = 100UL; id < 1_000; id++) cell = Put(cell, id, 30);
        Assert.Equal(HeldCell.MaxPast, cell.Past.Length);
        Assert.Single(cell.Present);
    }

    [Fact]
    public void The_join_does_not_depend_on_order_grouping_or_repeats()
    {
        var random = new Random(1);
        for (var round = 0; round < 300; round++)
        {
            var cells = Histories(random);
            var (a, b, c) = (cells[random.Next(cells.Count)], cells[random.Next(cells.Count)], cells[random.Next(cells.Count)]);
            Assert.Equal(Bytes(HeldCell.Join(a, b)), Bytes(HeldCell.Join(b, a)));
            Assert.Equal(Bytes(HeldCell.Join(HeldCell.Join(a, b), c)), Bytes(HeldCell.Join(a, HeldCell.Join(b, c))));
            Assert.Equal(Bytes(a), Bytes(HeldCell.Join(a, a)));
            Assert.Equal(Bytes(a), Bytes(HeldCell.Read(Bytes(a))));
        }
    }

    [Fact]
    public void What_is_damaged_is_refused_and_never_misread()
    {
        var bytes = Bytes(Put(Put(HeldCell.Empty, 1, 10, "old"), 2, 20, "new"));
        for (var length = 0; length < bytes.Length; length++)
            Assert.Throws<InvalidDataException>(() => HeldCell.Read(bytes.AsSpan(0, length)));
        Assert.Throws<InvalidDataException>(() => HeldCell.Read([.. bytes, 0]));
        Assert.Throws<InvalidDataException>(() => HeldCell.Read([9, .. bytes[1..]]));
        var refused = 0;
        for (var i = 0; i < bytes.Length * 8; i++)
        {
            var flipped = bytes.ToArray();
            flipped[i / 8] ^= (byte)(1 << (i % 8));
            try
            {
                // What still is a cell means exactly what it says.
                Assert.Equal(flipped, Bytes(HeldCell.Read(flipped)));
            }
            catch (InvalidDataException)
            {
                refused++;
            }
        }

        Assert.InRange(refused, 20, bytes.Length * 8);
    }

    /// <summary>Stored bytes must be readable for ever: these are of the first release that had them.</summary>
    [Fact]
    public void The_stored_form_is_the_one_that_was_settled() => Assert.Equal(
        "0101" + "0200000000000000" + "0000204E00000000" + "05226E657722" + "01" + "0100000000000000" + "28",
        Convert.ToHexString(Bytes(Put(Put(HeldCell.Empty, 1, 10, "\"old\""), 2, 20, "\"new\""))));

    /// <summary>States of three replicas that change a cell, send operations again and join what others have.</summary>
    private static List<HeldCell> Histories(Random random)
    {
        HeldCell[] replicas = [HeldCell.Empty, HeldCell.Empty, HeldCell.Empty];
        var states = new List<HeldCell>();
        for (var step = 1; step < 20; step++)
        {
            ref var replica = ref replicas[random.Next(3)];
            var id = (ulong)random.Next(1, 12);
            replica = random.Next(3) switch
            {
                // An id stands for one operation: of a kind and with a value of its own.
                0 => HeldCell.Join(replica, replicas[random.Next(3)]),
                _ when id % 3 == 0 => Remove(replica, id, step),
                _ => Put(replica, id, step, $"{id}"),
            };
            states.Add(replica);
        }

        return states;
    }

    private static HeldCell Put(HeldCell cell, ulong id, long seconds, string value = "") =>
        cell.After(new CellOperation(CellOperationKind.Put, id, 0, [.. Encoding.UTF8.GetBytes(value)]), At(seconds), Remember);

    private static HeldCell Remove(HeldCell cell, ulong id, long seconds) =>
        cell.After(new CellOperation(CellOperationKind.Remove, id, 0, []), At(seconds), Remember);

    private static HybridTimestamp At(long seconds) => new((seconds * 1_000) << HybridTimestamp.LogicalBits);

    private static string TextOf(HeldCell cell) => Encoding.UTF8.GetString(cell.Value.AsSpan());

    private static byte[] Bytes(HeldCell cell)
    {
        var bytes = new ArrayBufferWriter<byte>();
        cell.Write(bytes);
        return bytes.WrittenSpan.ToArray();
    }
}
