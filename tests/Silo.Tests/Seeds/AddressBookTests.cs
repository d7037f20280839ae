using OrleansKv.Commands.Up;
using OrleansKv.Node.Seeds;
using OrleansKv.Ring;
using OrleansKv.Seeds;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Silo.Seeds;

public sealed class AddressBookTests
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch;
    private static readonly RingSnapshot Ring = new(1, new HashRing(UpCluster.Members(5), new RingParameters()));
    private static readonly AddressBook Empty = new(At("node-1", port: 1));

    [Fact]
    public void Books_that_hear_the_same_in_any_order_are_equal_and_hearing_it_again_changes_nothing()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var told = Enumerable.Range(0, 20).Select(_ => At($"node-{random.Next(2, 6)}", random.Next(2, 9), random.Next(1, 4))).ToArray();
            var one = Hear(Empty, told);
            random.Shuffle(told);
            Assert.True(one.Digest() == Hear(Empty, told).Digest(), $"seed {seed}");
            Assert.NotEqual(Empty.Digest(), one.Digest());
            Assert.Same(one, Hear(one, told));
        }
    }

    [Fact]
    public void A_process_that_still_starts_does_not_replace_the_one_that_runs()
    {
        var book = Hear(Empty, At("node-2", 2));
        Assert.Same(book, Hear(book, At("node-2", 3, version: 9) with { State = ProcessState.Starting }));
    }

    [Fact]
    public void A_node_whose_clock_was_set_back_gets_its_name_back()
    {
        var earlierLife = At("node-2", 2, version: 5_000, generation: 5);
        var restarted = Hear(new AddressBook(At("node-2", 3)), earlierLife, earlierLife with { Version = 6_000 });
        Assert.False(restarted.IsDuplicate);
        Assert.Equal(restarted.Own, Hear(Empty, earlierLife with { Version = 6_000 }, restarted.Own).Others["node-2"]);
    }

    [Fact]
    public void Of_two_live_processes_with_one_name_the_later_gives_way_although_they_only_talk_to_a_third()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var (random, third) = (new Random(seed), Empty);
            AddressBook[] two = [new(At("node-2", 2, random.Next(1, 4))), new(At("node-2", 3, random.Next(1, 4), random.Next(1, 3)))];
            for (var step = 0; step < 60; step++)
            {
                var i = random.Next(2);
                third = Hear(third, two[i].Own);
                two[i] = Hear(two[i], third.Others["node-2"]);
            }

            Assert.True(!two[0].IsDuplicate && two[1].IsDuplicate && third.Others["node-2"] == two[0].Own, $"seed {seed}");
        }
    }

    [Fact]
    public void A_removed_node_is_forgotten_and_not_taken_in_again()
    {
        var removed = new RingSnapshot(Ring.State with { Former = [new("node-9", null, WasRemoved: true, 1)] }, new RingParameters());
        Assert.Empty(Hear(Empty, At("node-9", 9)).Age(removed, Now).Merge([At("node-9", 9, version: 2)], removed, Now).Others);
    }

    [Fact]
    public void A_silent_member_is_kept_for_ever_and_a_spare_for_a_week_after_it_last_renewed_its_version()
    {
        var renewed = new AddressBook(At("alive", 4)).Age(Ring, Now + (AddressBook.RenewAfter * 2)).Own;
        var book = Hear(Empty, At("node-2", 2), At("gone", 3), renewed);
        Assert.Equal(3, book.Age(Ring, Now + AddressBook.ForgetAfter).Others.Count);
        Assert.Equal(["alive", "node-2"], book.Age(Ring, Now + AddressBook.ForgetAfter + TimeSpan.FromSeconds(1)).Others.Keys);
    }

    [Fact]
    public void A_full_book_takes_only_members()
    {
        var full = Hear(Empty, [.. Enumerable.Range(0, AddressBook.MaxNodes + 1).Select(static i => At($"spare-{i}", 2))]);
        Assert.Equal(AddressBook.MaxNodes, full.Others.Count);
        Assert.Contains("node-2", Hear(full, At("node-2", 2)).Others.Keys);
    }

    [Fact]
    public async Task Orleans_sees_the_others_once_it_has_joined_and_its_votes_change_nothing()
    {
        var stopped = At("node-3", 3) with { State = ProcessState.Stopped };
        var atOwnAddress = At("node-4", 1, generation: 9);
        var table = new NodeMembershipTable(Hear(Empty, At("node-2", 2), stopped, atOwnAddress), TimeProvider.System);
        await WriteAsync(Empty.Own, SiloStatus.Joining);
        Assert.Equal(["node-1 Joining"], await RowsAsync());
        await WriteAsync(Empty.Own, SiloStatus.Active);
        await WriteAsync(At("node-2", 2), SiloStatus.Dead);
        Assert.Equal(["node-1 Active", "node-2 Active"], await RowsAsync());

        Task WriteAsync(NodeAddress node, SiloStatus status) => table.UpdateRow(
            new MembershipEntry { SiloAddress = SiloAddress.New(node.Silo, node.Generation), Status = status }, "", new(1, "1"));

        async Task<IEnumerable<string>> RowsAsync() =>
            (await table.ReadAll()).Members.Select(static row => $"{row.Item1.SiloName} {row.Item1.Status}").Order();
    }

    internal static NodeAddress At(string node, int port, long version = 1, int generation = 1) =>
        new(node, $"127.0.0.1:{port}", generation, GatewayPort: 1, version, ProcessState.Running);

    private static AddressBook Hear(AddressBook book, params NodeAddress[] told) => book.Merge(told, Ring, Now);
}
