using System.Collections.Immutable;
using OrleansKv.AntiEntropy;
using OrleansKv.Coordination;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Services.Transfer;
using OrleansKv.Versioning;

namespace OrleansKv.Transfer;

public sealed class PackedRecordsTests
{
    [Fact]
    public void Any_merges_arrive_as_they_were_sent_and_only_a_large_record_makes_a_large_chunk()
    {
        var (random, standIn) = (new Random(1), new StandIn(["away"], 3));
        for (var run = 0; run < 50; run++)
        {
            var sent = Enumerable.Range(0, random.Next(1, 60)).Select(i => new MergeCommand(
                new($"b{random.Next(2)}", $"ü/😀{i}"), FakeReplicas.Minted("n", 1, new string('v', random.Next(1 << random.Next(19)))),
                (ConflictPolicy)random.Next(3), run, standIn)).Select(static merge => merge with { RepairTicket = 7 }).ToImmutableArray();
            var packed = PackedRecords.Pack(sent);
            Assert.Equal<MergeCommand>(
                sent.AsEnumerable(), PackedRecords.Unpack(packed),
                static (left, right) =>
                    left == right with { Set = left.Set } && VersionSets.AreEqual(left.Set, right.Set) && right.Set.Verify());
            foreach (var chunk in packed.Records.Where(static chunk => chunk.Value.Length > PackedRecords.ChunkBytes))
                Assert.Single(PackedRecords.Unpack([chunk]));
        }
    }

    [Fact]
    public void A_record_that_is_cut_anywhere_is_refused()
    {
        var bytes = PackedRecords.Pack([new KeyVersions(new("b", "k"), FakeReplicas.Minted("n", 1, "v"))]).Single().Value;
        for (var length = 1; length < bytes.Length; length++)
            Assert.Throws<FormatException>(() => PackedRecords.Unpack([new CallBatch(bytes[..length])]));
    }
}
