using System.Runtime.CompilerServices;
using OrleansKv.Coordination;

namespace OrleansKv.Messages;

public sealed class WireContractsTests
{
    private const string Renew = "KV_WRITE_BASELINE";

    /// <summary>Release 0.3.0 has these only for earlier ones: it never calls or reads them. No number or alias is used again.</summary>
    private static readonly string[] Retired =
    [
        "class kv.NodeIntroduction: '10 KnowsConsensus: Boolean' is gone",
        "class kv.BucketReservation is gone",
        "class kv.EndedKey is gone",
        "class kv.EndedKeysReply is gone",
        "class kv.HeldKeysReply is gone",
        "class kv.KnownBuckets is gone",
        "struct kv.HeldKey is gone",
        "interface kv.IHintGrain is gone",
        "interface kv.IReplicaReapGrain is gone",
        "interface kv.IKeyRangeGrain: 'CompareBatch(kv.CallBatch): kv.CallBatch' is gone",
        "interface kv.IKeyRangeGrain: 'MergeBatch(kv.CallBatch): kv.CallBatch' is gone",
        "interface kv.IReplicaHandOverGrain: 'ListForeign(Int64, Int32, ImmutableArray<String>, Boolean): kv.ForeignKeysReply' is gone",
        "interface kv.IRingGrain: 'AccessChanged(ImmutableArray<kv.AccessKey>)' is gone",
        "interface kv.IRingGrain: 'BucketChanged(String, kv.BucketProperties, kv.HybridTimestamp)' is gone",
        "interface kv.IRingGrain: 'FindBucket(String): kv.KnownBuckets' is gone",
        "interface kv.IRingGrain: 'HasKeys(String): Boolean' is gone",
        "interface kv.IRingGrain: 'Knows(kv.BucketProperties): Boolean' is gone",
        "interface kv.IRingGrain: 'ListBuckets(): kv.KnownBuckets' is gone",
        "interface kv.IRingGrain: 'ReleaseBucket(kv.BucketReservation)' is gone",
        "interface kv.IRingGrain: 'ReserveBucket(kv.BucketReservation): Boolean' is gone",
    ];

    /// <summary>The releases, each by its commit, whose nodes work together with those of this one.</summary>
    public static TheoryData<string> Releases =>
        [.. Directory.GetFiles(Here(), "WireContracts.*.txt").Select(static path => Path.GetFileName(path).Split('.')[1])];

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Nodes_of_this_release_can_talk_to_those_of_an_earlier_one(string release)
    {
        var text = WireContracts.TextOf(typeof(ICoordinatorGrain).Assembly);
        var broken = WireChanges.Broken(await ReadAsync($"WireContracts.{release}.txt"), text).Except(Retired).ToList();

        Assert.True(broken.Count == 0, $"""
            Nodes of release {release} cannot talk to those of this one:
            {string.Join('\n', broken)}
            Leave what is there as it was, its name too, and give what is new a number or an alias of its own.
            """);
    }

    [Fact]
    public async Task The_list_of_contracts_is_up_to_date()
    {
        var text = WireContracts.TextOf(typeof(ICoordinatorGrain).Assembly);
        if (Environment.GetEnvironmentVariable(Renew) == "1")
            await File.WriteAllTextAsync(Path.Combine(Here(), "WireContracts.txt"), text);

        Assert.True(text == await ReadAsync("WireContracts.txt"), $"""
            The contracts between nodes have changed. Run this test with {Renew}=1 and commit Grains.Interfaces/WireContracts.txt.
            A node of the last release does not know what was added: it must do without.
            """);
    }

    [Fact]
    public void The_text_has_interfaces_and_messages_by_alias_and_members_by_number() =>
        Assert.Equal(
            """
            class sample.Good
              0 Text: String
              1 Numbers: ImmutableArray<Int32>
              2 Point: sample.GoodPoint?
              3 Children: ImmutableDictionary<String, sample.Good>
              4 Color: sample.Color
              5 At: DateTimeOffset
              6 _bytes: Byte[]
            class sample.GoodBox
              0 Content: T
            enum sample.Color: Int32
              0 Red
            interface sample.IGood
              Empty()
              Send(sample.Good, sample.GoodBox<sample.Good>, Int32, IGrain, GrainId, CancellationToken): sample.Good
            struct sample.GoodPoint
              0 X: Int32
              1 Y: Int32

            """.ReplaceLineEndings("\n"),
            WireContracts.TextOf([typeof(IGood)]));

    [Fact]
    public void Every_message_of_the_assembly_is_in_the_text()
    {
        var lines = WireContracts.TextOf(typeof(ICoordinatorGrain).Assembly).Split('\n');

        Assert.Contains("interface kv.ICoordinatorGrain", lines);
        Assert.Contains("class kv.WriteCommand", lines);
        Assert.Contains("struct kv.Dot", lines);
        Assert.Contains(lines, line => line.StartsWith("enum kv.ReadStatus: ", StringComparison.Ordinal));
    }

    private static async Task<string> ReadAsync(string name) =>
        (await File.ReadAllTextAsync(Path.Combine(Here(), name))).ReplaceLineEndings("\n");

    /// <summary>The folder with the lists.</summary>
    private static string Here([CallerFilePath] string source = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(source)!, "../../../Grains.Interfaces"));
}
