using OrleansKv.Consensus;
using OrleansKv.Primitives.Consensus;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Versioning;

namespace OrleansKv.Partitions;

public sealed class PartitionHeadTests
{
    [Fact]
    public void A_head_is_read_as_it_was_written()
    {
        var entry = new PendingEntry(7, 30, 1_000, ValueChecksum.Create([1, 2], "text/plain", 5_000));
        var head = PartitionHead.Empty.Trim(new("p", "p/\U0001F600"), revision: 20, time: 900)! with { Last = 7, Pending = [entry] };

        var read = PartitionHead.Read(head.Write());

        Assert.Equal((7, "p/\U0001F600", 900), (read.Last, read.Start, read.TrimmedAt));
        Assert.Equal([new OpenTrim("p", "p/\U0001F600", 20, 900)], read.Trims.ToList());
        var (number, revision, written, content) = read.FindPending(7)!;
        Assert.Equal((7, 30, 1_000, entry.Content.Checksum), (number, revision, written, content.Checksum));
        Assert.True(ValueChecksum.Verify(content));
    }

    [Fact]
    public void A_head_that_has_given_a_number_never_expires() => Assert.Null((PartitionHead.Empty with { Last = 1 }).Write().ExpiresAt);

    [Fact]
    public void Trims_take_exactly_the_values_that_were_written_before_them()
    {
        for (var seed = 0; seed < 300; seed++)
        {
            var (random, head) = (new Random(seed), PartitionHead.Empty);
            var (stored, alive) = (new Dictionary<string, long>(), new HashSet<string>());
            for (var revision = 1; revision <= 60; revision++)
            {
                var key = $"p/{random.Next(10, 40)}";
                if (random.Next(3) > 0)
                {
                    (head, stored[key]) = (head.Reopen(key, now: 0), revision);
                    alive.Add(key);
                }
                else if (head.Trim(new("p", key), revision, time: 0) is { } trimmed)
                {
                    head = trimmed;
                    alive.RemoveWhere(each => Utf8Order.Of(each, key) < 0);
                }

                Assert.Equal(alive, stored.Keys.Where(each => stored[each] > head.CoverOf(each).Revision).ToHashSet());
                // The sweep must find what the trims have taken.
                Assert.All(stored.Keys.Except(alive), each =>
                    Assert.Contains(head.Trims, trim => new KeyInterval(trim.From, trim.To).Contains(each)));
            }
        }
    }

    [Fact]
    public void A_queue_that_is_trimmed_again_and_again_keeps_a_small_head()
    {
        var head = PartitionHead.Empty;
        for (var number = 1; number <= 1_000; number++) head = head.Trim(new("p", PartitionNames.EntryOf("p/", number)), number, 0)!;
        Assert.Equal(2, head.Trims.Length);
    }

    [Theory]
    [InlineData(nameof(RegisterAction.Release), 0)]
    [InlineData(nameof(RegisterAction.EndTrim), 0)]
    [InlineData(nameof(RegisterAction.Reopen), 0)]
    [InlineData(nameof(RegisterAction.Append), 2)]
    public void Only_a_write_of_a_client_keeps_a_head_from_a_drop_that_the_proposer_has_yet_to_learn_of(string action, long last)
    {
        const long before = 1_000, drop = 2_000, after = 3_000, trim = 2;
        var part = new PartitionPart("/") { Keys = new("p", "p/0") };
        var append = new RegisterOperation(RegisterAction.Append) { Partition = part with { Values = [ValueChecksum.Create([1], null)] } };
        var first = new Register(null, floor: 0) { HeadContext = new("p/", 0, StoredUpTo: 0, 0, static _ => 0) };
        first.Apply(append, null, revision: 1, before);
        first.Apply(new(RegisterAction.Trim) { Partition = part }, null, trim, before);

        var second = new Register(first.Propose(trim), floor: 0) { HeadContext = first.HeadContext with { StoredUpTo = 1 } };
        var late = action == nameof(RegisterAction.Append) ? append : new(Enum.Parse<RegisterAction>(action)) { Partition = part };
        second.Apply(late with { Amount = trim }, null, revision: 3, after);
        var third = new Register(second.Propose(3), floor: 0, cutoff: drop);
        third.Expire(DateTimeOffset.FromUnixTimeMilliseconds(after));

        Assert.Equal((1, last), (second.Changes, third.Head.Last));
    }

    [Fact]
    public void A_later_backup_replaces_a_restored_head_that_the_sweep_has_tidied()
    {
        const long sweep = 1_000;
        var trimmed = PartitionHead.Empty.Trim(new("p", "p/0"), revision: 1, time: 0)! with { Last = 5 };
        var first = new Register(null, floor: 0) { HeadContext = new("p/", 0, 0, 0, static _ => 0) };
        first.Apply(Restore(trimmed, ballot: 1), null, sweep - 1, now: 5_000);
        first.Apply(new(RegisterAction.EndTrim) { Partition = new("/"), Amount = 1 }, null, sweep, now: 5_000);
        Assert.Empty(first.Head.Trims);

        var second = new Register(first.Propose(sweep), floor: 0);
        second.Apply(Restore(trimmed with { Last = 9 }, ballot: 2), null, sweep + 1, now: 6_000);

        Assert.Equal(9, second.Head.Last);

        static RegisterOperation Restore(PartitionHead head, long ballot) => new(RegisterAction.Restore)
        {
            Restored = new(
                ballot, new(ballot << HybridTimestamp.LogicalBits), head.Write(), new RegisterNotes { Revision = ballot }.Write()),
        };
    }
}
