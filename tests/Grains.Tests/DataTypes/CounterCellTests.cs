using System.Buffers;
using OrleansKv.Primitives.Crdts;
using OrleansKv.Versioning;

namespace OrleansKv.DataTypes;

/// <summary>Counters, as replicas that do not know of each other change them.</summary>
public sealed class CounterCellTests
{
    private const long Remember = 60;
    private const long Day = 24 * 60 * 60;

    [Fact]
    public void Increments_of_two_replicas_that_did_not_know_of_each_other_all_count()
    {
        var (left, right) = (Plus(CounterCell.Empty, 1, 5, "a"), Plus(CounterCell.Empty, 2, -2, "b"));
        Assert.Equal(3, CounterCell.Join(left, right).Total().Number);
    }

    [Fact]
    public void An_increment_that_two_replicas_made_counts_once_also_when_it_has_grown_old()
    {
        var (left, right) = (Plus(CounterCell.Empty, 1, 5, "a"), Plus(Plus(CounterCell.Empty, 1, 5, "b"), 2, 1, "b"));
        var joined = CounterCell.Join(left, right);
        Assert.Equal(6, joined.Total().Number);

        var summed = joined.SumUp(1_000, null);
        Assert.Equal(6, summed.Total().Number);
        Assert.All(summed.Parts, static part => Assert.Empty(part.Entries));
        Assert.Equal(6, CounterCell.Join(summed, joined).Total().Number);
    }

    [Fact]
    public void The_first_cell_ends_its_copies_of_what_shares_have_removed_and_takes_a_bounded_number_of_ids()
    {
        var late = Plus(Plus(CounterCell.Empty, 1, 5, "a"), 2, 7, "a");
        var told = CounterCell.Empty.WithPast([new(1, 0)]);
        Assert.Equal(7, CounterCell.Join(told, late).Total().Number);

        var many = Enumerable.Range(10, 2 * CounterCell.MaxPastIds).Select(static id => (ulong)id);
        var full = told.WithPast(PastIds.Of(many, 0));
        Assert.Equal(CounterCell.MaxPastIds, full.Past.Length);
        Assert.True(full.Knows(1));
    }

    /// <summary>A replica died before it could answer, so that its coordinator had another one make the increment.</summary>
    [Fact]
    public void An_increment_that_was_made_again_counts_once_however_late_the_first_replica_comes_back()
    {
        var (first, again) = (Plus(CounterCell.Empty, 1, 5, "a"), PlusAgain(CounterCell.Empty, 1, 5, "b"));
        Assert.Equal(5, CounterCell.Join(first, again).Total().Number);
        var summed = again.SumUp(1_000, null);
        Assert.Empty(summed.Parts.Single().Entries);
        foreach (var before in (long[])[1_000, 29 * Day])
        {
            summed = summed.SumUp(before, null);
            var joined = CounterCell.Join(first, summed);
            Assert.Equal(5, joined.Total().Number);
            Assert.Equal(5, joined.SumUp(before, null).Total().Number);
            // Two replicas sum it up at the same time, and one of them has not heard of the first copy.
            Assert.Equal(5, CounterCell.Join(CounterCell.Join(first, again).SumUp(before, null), summed).Total().Number);
        }

        Assert.Empty(summed.SumUp(31 * Day, null).Past);
    }

    [Fact]
    public void A_removal_takes_increments_that_another_replica_sums_up_at_the_same_time()
    {
        var shared = Plus(CounterCell.Empty, 1, 5, "a");
        var others = Plus(shared.SumUp(2, null), 2, 1, "b");
        Assert.Equal(new CounterTotal(1, true), CounterCell.Join(shared.Without(9, 61), others).Total());
    }

    [Fact]
    public void A_counter_that_was_forgotten_and_begins_anew_is_right_beside_a_replica_that_has_forgotten_nothing()
    {
        var old = Plus(CounterCell.Empty, 1, 100, "a").SumUp(2, null).Without(2, 5);
        var anew = Plus(CounterCell.Empty, 3, 1, "a");
        Assert.Equal(new CounterTotal(1, true), CounterCell.Join(old, anew).Total());
        Assert.Equal(new CounterTotal(1, true), CounterCell.Join(old, anew.SumUp(1_000, null)).Total());
    }

    [Fact]
    public void A_removal_leaves_what_it_did_not_know_of()
    {
        var shared = Plus(Plus(CounterCell.Empty, 1, 100, "a"), 2, 10, "b").SumUp(1_000, null);
        shared = Plus(shared, 3, 1, "a");
        var (removed, increased) = (shared.Without(9, 5), Plus(shared, 4, 7, "b"));

        Assert.Equal(new CounterTotal(0, false), removed.Total());
        Assert.Equal(new CounterTotal(7, true), CounterCell.Join(removed, increased).Total());
        Assert.Equal(new CounterTotal(7, true), CounterCell.Join(increased, removed).SumUp(1_000, null).Total());
        Assert.Equal(new CounterTotal(0, false), removed.SumUp(1_000, null).Total());
    }

    [Fact]
    public void A_counter_that_came_back_to_0_is_there_and_one_that_was_removed_is_not()
    {
        var zero = Plus(Plus(CounterCell.Empty, 1, 5, "a"), 2, -5, "a");
        Assert.Equal(new CounterTotal(0, true), zero.Total());
        Assert.Equal(new CounterTotal(0, true), zero.SumUp(1_000, null).Total());
        Assert.Equal(new CounterTotal(0, false), zero.SumUp(1_000, null).Without(3, 5).Total());
    }

    [Fact]
    public void A_number_that_is_too_large_is_refused_on_both_sides_of_0()
    {
        var most = Plus(CounterCell.Empty, 1, CounterCell.MaxNumber, "a");
        Assert.Equal(CounterCell.MaxNumber, most.Total().Number);
        Assert.Null(most.Plus(Increment(2, 1), Dot("a"), 0, null));
        Assert.Null(CounterCell.Empty.Plus(Increment(2, long.MinValue), Dot("a"), 0, null));
        Assert.Equal(CounterCell.MaxNumber - 1, Plus(most, 2, -1, "a").Total().Number);
    }

    [Fact]
    public void A_first_cell_that_is_full_goes_on_knowing_its_increments_for_the_others()
    {
        var first = CounterCell.Empty;
        for (var i = 1; i <= CounterCell.MaxEntries; i++)
        {
            Assert.False(first.IsFull);
            first = Plus(first, (ulong)i, 1, "a");
        }

        Assert.True(first.IsFull);
        Assert.Equal(first, first.SumUp(1_000, null));
        // Another replica, which had not heard of number 7, has put it into a share.
        var other = CounterCell.Empty.Plus(Increment(7, 1), Dot("b"), 0, CounterIds.None)!.Plus(
            Increment(1_007, 1), Dot("b"), 0, CounterIds.None)!;
        var ids = new CounterIds(first);
        Assert.Equal(2, other.Total(CounterIds.None).Number);
        Assert.Equal(1, other.Total(ids).Number);
        Assert.Equal(1, other.SumUp(1_000, ids).Total(ids).Number);

        Assert.Equal(new CounterTotal(2, true), CounterCell.ReadTotal(Bytes(other, CounterIds.None), CounterIds.None.Digest));
        Assert.Null(CounterCell.ReadTotal(Bytes(other, CounterIds.None), ids.Digest));
    }

    /// <summary>
    /// Three replicas, each retry within the time that ids are remembered, and every replica hears from the others within that time.
    /// </summary>
    [Fact]
    public void Whatever_is_sent_again_joined_and_summed_up_each_operation_counts_once_and_the_join_is_one()
    {
        for (var seed = 0; seed < 60; seed++)
        {
            var random = new Random(seed);
            CounterCell[] replicas = [CounterCell.Empty, CounterCell.Empty, CounterCell.Empty];
            var (amounts, states) = (new Dictionary<ulong, long>(), new List<CounterCell>());
            for (var now = 1L; now < 400; now++)
            {
                var at = random.Next(3);
                // One in three is sent again, to any replica, within a third of the time.
                var isAgain = amounts.Count > 0 && random.Next(3) == 0;
                var id = isAgain ? (ulong)Math.Max(1, (long)amounts.Keys.Max() - random.Next((int)Remember / 3)) : (ulong)now;
                if (!amounts.TryGetValue(id, out var amount)) amounts[id] = amount = random.Next(-3, 10);
                var cell = replicas[at].SumUp(now - Remember, null);
                replicas[at] = cell.Knows(id) ? cell : cell.Plus(Increment(id, amount), Dot($"n{at}"), now, null)!;
                if (random.Next(4) == 0 || now % 15 == 0)
                    for (var other = 0; other < 3; other++) replicas[at] = CounterCell.Join(replicas[at], replicas[other]);
                if (now % 15 == 0) replicas = [replicas[at], replicas[at], replicas[at]];
                states.Add(replicas[at]);
            }

            var all = replicas.Aggregate(CounterCell.Join);
            Assert.Equal(amounts.Values.Sum(), all.Total().Number);
            Assert.Equal(all.Total(), all.SumUp(10_000, null).Total());
            for (var i = 0; i < 30; i++)
            {
                var (a, b, c) = (Any(), Any(), Any());
                Assert.Equal(Bytes(CounterCell.Join(a, b)), Bytes(CounterCell.Join(b, a)));
                Assert.Equal(Bytes(CounterCell.Join(CounterCell.Join(a, b), c)), Bytes(CounterCell.Join(a, CounterCell.Join(b, c))));
                Assert.Equal(Bytes(a), Bytes(CounterCell.Join(a, a)));
                Assert.Equal(Bytes(a), Bytes(CounterCell.Read(Bytes(a))));
            }

            CounterCell Any() => random.Next(5) == 0
                ? states[random.Next(states.Count)].Without((ulong)random.Next(900, 999), 7)
                : states[random.Next(states.Count)];
        }
    }

    /// <summary>Stored bytes must be readable for ever: these are of the first release that had them.</summary>
    [Fact]
    public void The_stored_form_is_the_one_that_was_settled() => Assert.Equal(
        "030103" + "02"
        + "0161" + "0100000000000000" + "020A" + "020A" + "00"
        + "0162" + "0100000000000000" + "0300" + "0300" + "01" + "0200000000000000" + "010306"
        + "02" + "01000000000000000E" + "090000000000000000",
        Convert.ToHexString(Bytes(PlusAgain(Plus(CounterCell.Empty, 1, 5, "a").Without(9, 7), 2, -2, "b"))));

    [Fact]
    public void What_is_damaged_is_refused()
    {
        var bytes = Bytes(Plus(Plus(CounterCell.Empty, 1, 5, "a"), 2, 7, "b").Without(3, 9));
        for (var length = 0; length < bytes.Length; length++)
            Assert.Throws<InvalidDataException>(() => CounterCell.Read(bytes.AsSpan(0, length)));
        Assert.Throws<InvalidDataException>(() => CounterCell.Read([.. bytes, 0]));
        Assert.Throws<InvalidDataException>(() => CounterCell.Read([1, .. bytes[1..]]));
    }

    private ulong _counter;

    private Dot Dot(string node) => new(new Actor(node, 1), ++_counter);

    private static CellOperation Increment(ulong id, long amount) => new(CellOperationKind.Increment, id, amount, []);

    private CounterCell Plus(CounterCell cell, ulong id, long amount, string node) => cell.Plus(Increment(id, amount), Dot(node), 1, null)!;

    private CounterCell PlusAgain(CounterCell cell, ulong id, long amount, string node) =>
        cell.Plus(Increment(id, amount) with { IsAgain = true }, Dot(node), 1, null)!;

    private static byte[] Bytes(CounterCell cell, CounterIds? first = null)
    {
        var bytes = new ArrayBufferWriter<byte>();
        cell.Write(bytes, first);
        return bytes.WrittenSpan.ToArray();
    }
}
