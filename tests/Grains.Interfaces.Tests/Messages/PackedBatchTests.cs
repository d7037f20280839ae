using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using OrleansKv.Consensus;
using OrleansKv.Replicas;
using OrleansKv.Transactions;
using OrleansKv.Versioning;

namespace OrleansKv.Messages;

/// <summary>Messages are filled by reflection, so a member that the packer lacks fails here.</summary>
public sealed class PackedBatchTests
{
    private static readonly Serializer Wire =
        new ServiceCollection().AddSerializer().BuildServiceProvider().GetRequiredService<Serializer>();

    private static readonly Type[] Kinds =
        [.. typeof(LinkMessage).Assembly.GetTypes().Where(static type => type.IsSubclassOf(typeof(LinkMessage)) && !type.IsAbstract)];

    [Fact]
    public void Every_member_of_every_message_arrives()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var sent = BatchOf([.. Kinds.Select(kind => (LinkMessage)Make(kind, random, mayBeNull: false)!)]);
            Assert.Equal($"seed {seed}: {TextOf(sent)}", $"seed {seed}: {TextOf(Carry(sent))}");
        }
    }

    /// <summary>Nodes of two releases exchange these bytes. Another layout needs a new feature level.</summary>
    /// <remarks>Rare members are written by Orleans, which skips unknown fields. A new field there changes only this hash.</remarks>
    [Fact]
    public void The_layout_of_each_kind_stays_the_same()
    {
        var random = new Random(1);
        var kinds = Enum.GetNames<PackedKind>()[1..(int)PackedKind.VotesCall]
            .SelectMany(static name => Enumerable.Repeat(Kinds.Single(kind => kind.Name == name), 10));
        using var packer = new BatchPacker(Wire);
        var bytes = packer.Pack(BatchOf([.. kinds.Select(kind => (LinkMessage)Make(kind, random, false, isReleased: true)!)]));
        Assert.Equal("439722AA1592D199", Convert.ToHexString(SHA256.HashData(bytes))[..16]);
    }

    [Fact]
    public void A_batch_may_outgrow_the_first_buffer()
    {
        var value = new CallBatch([.. Enumerable.Range(0, 100_000).Select(static i => (byte)i)]);
        var call = new BulkMergeCall("b", ConflictPolicy.Siblings, [new(new("k", 1, 1), value)]);
        Assert.Equal(TextOf(BatchOf(call, call)), TextOf(Carry(BatchOf(call, call))));
    }

    [Fact]
    public void A_batch_that_is_cut_short_or_too_long_is_refused()
    {
        using var packer = new BatchPacker(Wire);
        var bytes = packer.Pack(BatchOf(new ReadCall(3, 300, new("b", "k"), null), new MergeDone(WriteStatus.Stored))).ToArray();
        Assert.Equal("026E0103000103AC020262026B00010600", Convert.ToHexString(bytes));
        foreach (var damaged in Enumerable.Range(0, bytes.Length).Select(length => bytes[..length]).Append([.. bytes, 0]))
            Assert.Throws<FormatException>(new BatchUnpacker(damaged, Wire).Unpack);
    }

    private static EnvelopeBatch BatchOf(params LinkMessage[] messages) =>
        new(new("n", 1), [.. messages.Select(static (message, id) => new Envelope(id, message))]);

    private static EnvelopeBatch Carry(EnvelopeBatch batch) =>
        Wire.Deserialize<PackedBatch>(Wire.SerializeToArray(new PackedBatch(batch)))!.Batch;

    private static IEnumerable<FieldInfo> FieldsOf(Type type) =>
        type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic).OrderBy(static field => field.MetadataToken);

    private static object? Make(Type type, Random random, bool mayBeNull, int depth = 0, bool isReleased = false)
    {
        if (mayBeNull && random.Next(5) == 0) return null;
        type = Nullable.GetUnderlyingType(type) ?? type;
        var number = random.NextInt64(long.MinValue, long.MaxValue) >> random.Next(64);
        // The pinned bytes are those of the last release, which lacks the later kinds of step, answer, action and status.
        if (type == typeof(ConsensusStep)) return (ConsensusStep)random.Next((int)ConsensusStep.Learn);
        if (type == typeof(AnswerKind)) return (AnswerKind)random.Next((int)AnswerKind.Lost);
        if (type == typeof(RegisterAction)) return (RegisterAction)random.Next((int)RegisterAction.Evict);
        if (type == typeof(WriteStatus)) return (WriteStatus)random.Next((int)WriteStatus.KeyReused);
        if (type == typeof(TableAction)) return (TableAction)random.Next((int)TableAction.Open);
        if (type.IsEnum) return Enum.GetValues(type).GetValue(random.Next(Enum.GetValues(type).Length));
        object[] leaves =
        [
            number, (ulong)number, (int)number, (uint)number, (byte)number, (double)number, number > 0, number == 0 ? "" : $"é{number}🙂",
            DateTimeOffset.UnixEpoch.AddTicks((uint)number),
        ];
        if (Array.Find(leaves, type.IsInstanceOfType) is { } leaf) return leaf;
        if (type.GetElementType() is { } item)
        {
            // Operations and answers have lists of their own kind.
            var items = Array.CreateInstance(item, depth < 4 ? random.Next(4) : 0);
            for (var i = 0; i < items.Length; i++) items.SetValue(Make(item, random, mayBeNull: false, depth + 1, isReleased), i);
            return items;
        }

        var made = RuntimeHelpers.GetUninitializedObject(type);
        // The array in an immutable array is never null.
        var isList = type.Namespace == typeof(ImmutableArray).Namespace;
        foreach (var field in FieldsOf(type).Where(field => !isReleased || !IsNew(field)))
            field.SetValue(made, Make(field.FieldType, random, !isList && !IsRequired(field), depth, isReleased));
        return made;
    }

    private static bool IsNew(FieldInfo field) => field.FieldType == typeof(WriteId)
        || field.FieldType == typeof(PartitionPart) || field.FieldType == typeof(RowPage)
        || field.Name is "_receipts" or "<Parted>k__BackingField" or "<IsTransaction>k__BackingField" or "<Replaces>k__BackingField"
            or "<LastTerm>k__BackingField" or "<WaitsBriefly>k__BackingField" or "<IsLong>k__BackingField";

    private static bool IsRequired(FieldInfo field) => new NullabilityInfoContext().Create(field).ReadState == NullabilityState.NotNull;

    private static string TextOf(object? value) => value switch
    {
        null => "null",
        DateTimeOffset time => $"{time.UtcTicks}",
        IConvertible => $"{value}",
        byte[] bytes => Convert.ToHexString(bytes),
        Array items => $"[{string.Join(", ", items.Cast<object?>().Select(TextOf))}]",
        _ => $"({string.Join(", ", FieldsOf(value.GetType()).Select(field => $"{field.Name} {TextOf(field.GetValue(value))}"))})",
    };
}
