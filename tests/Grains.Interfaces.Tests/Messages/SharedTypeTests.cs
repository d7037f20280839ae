using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using OrleansKv.Coordination;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Messages;

/// <summary>The types that clients use too are not sent as they are: what is sent must be what they would be.</summary>
public sealed class SharedTypeTests
{
    private static readonly BucketProperties Bucket = new(3, new QuorumSize(QuorumKind.Count, 2), new QuorumSize(QuorumKind.All, 0), ConflictPolicy.LastWriteWins, Consistency.Strong, TimeSpan.FromHours(1));
    private static readonly ReplicaOutcome Down = new("node-1", ReplicaStatus.Down, null);

    /// <summary>
    /// Messages, and what the generated serializers of earlier releases make of them. Where a bucket has no time to live or no type, nothing is
    /// said of it: releases differ in which of the two they know. An error ends with its outcome (C101: none) and its three flags
    /// (0101: false), which they skip. They also skip the flag that ends the result of a bucket.
    /// </summary>
    public static TheoryData<object, string> Written => new()
    {
        { new ObjectKey("b", "k"), "3001745ADA81196B762E4F626A6563744B6579E840036241036BE0" },
        { new QuorumSize(QuorumKind.Count, 2), "30017086C4C61B6B762E51756F72756D53697A65E8000D0109E0" },
        { QuorumKind.LocalQuorum, "1001E9F24A441B6B762E51756F72756D4B696E6411" },
        { Bucket, "30019DF46C4E276B762E4275636B657450726F70657274696573E8000D21E8000D0109E021E800090101E001050105810068C46108000000E0" },
        { Bucket with { Ttl = null }, "30019DF46C4E276B762E4275636B657450726F70657274696573E8000D21E8000D0109E021E800090101E001050105E0" },
        { ConflictPolicy.LastWriteWins, "10019CA66F82236B762E436F6E666C696374506F6C69637905" },
        { Down, "3001A7E7F6CE236B762E5265706C6963614F7574636F6D65E8400D6E6F64652D31010DC101E0" },
        { new GetRequest(new ObjectKey("b", "b"), QuorumSize.Quorum, null), "3001B95919FF1B6B762E47657452657175657374E820E8400362C107E021E800010101E0C101C101C101E0" },
        { new BucketResult(null, Bucket), "300105DB7F3B1F6B762E4275636B6574526573756C74E8C00121E8000D21E8000D0109E021E800090101E001050105810068C46108000000E00101E0" },
        { new RequestError(KvErrorCode.QuorumNotMet, "node-1", 2, 1, [Down, Down, new("node-1", ReplicaStatus.Failed, "node-1")]), "3001413639621F6B762E526571756573744572726F72E80011410D6E6F64652D31010901052120000721E8C007010DC101E0C01320E8C0070111C107E0E0E0C101010101010101E0" },
    };

    [Theory]
    [MemberData(nameof(Written))]
    public void A_shared_type_is_written_as_before_and_read_back(object message, string bytes)
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var serializer = services.GetRequiredService<Serializer>();
        var written = serializer.SerializeToArray(message);
        var read = serializer.Deserialize<object>(written)!;

        Assert.Equal(bytes, Convert.ToHexString(written));
        Assert.IsType(message.GetType(), read);
        Assert.Equal(bytes, Convert.ToHexString(serializer.SerializeToArray(read)));
    }

    [Fact]
    public void The_dead_nodes_of_a_write_of_properties_are_sent()
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var (serializer, sent) = (services.GetRequiredService<Serializer>(), Bucket with { });
        // The property is internal to the client's types.
        typeof(BucketProperties).GetProperty("DeadNodes", BindingFlags.Instance | BindingFlags.NonPublic)!.SetValue(sent, "node-4");

        Assert.Equal(sent, serializer.Deserialize<BucketProperties>(serializer.SerializeToArray(sent)));
    }

    [Fact]
    public void A_member_that_a_later_release_adds_is_passed_over()
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var serializer = services.GetRequiredService<Serializer>();

        Assert.Equal(new ObjectKey("b", "k"), serializer.Deserialize<ObjectKey>(serializer.SerializeToArray(new LaterKey("b", "k", new GoodPoint(1, 2)))));
    }
}

/// <summary>An <see cref="ObjectKey"/> with one more member.</summary>
[GenerateSerializer, Immutable, Alias("sample.LaterKey")]
internal readonly record struct LaterKey(
    [property: Id(0)] string Bucket,
    [property: Id(1)] string Key,
    [property: Id(2)] GoodPoint Point);
