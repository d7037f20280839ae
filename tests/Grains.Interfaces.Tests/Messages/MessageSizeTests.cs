using System.Collections.Immutable;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using OrleansKv.AntiEntropy;
using OrleansKv.Backup;
using OrleansKv.Changes;
using OrleansKv.Coordination;
using OrleansKv.Listing;
using OrleansKv.Partitions;
using OrleansKv.Reaping;
using OrleansKv.Redis;
using OrleansKv.Replicas;
using OrleansKv.Transactions;
using OrleansKv.Transfer;
using OrleansKv.Versioning;

namespace OrleansKv.Messages;

/// <summary>Messages that carry values, as Orleans writes them.</summary>
public sealed class MessageSizeTests
{
    private const int ValueBytes = 1 << 20;
    private static readonly ObjectKey Key = new("bucket", "key");
    private static readonly ValueContent Content = new([.. Enumerable.Range(0, ValueBytes).Select(static i => (byte)(i * 31))], "text/plain", 1, false);
    private static readonly VersionSet Set = new(CausalContext.Empty, [new VersionedValue(new Dot(new Actor("node-1", 1), 1), default, Content)]);

    private static readonly object[] Messages =
    [
        new BackupRecords(Content.Value),
        new BackupPage(null, null, [new CallBatch(Content.Value)]),
        new HeldRecords(ExchangeStatus.Ok, [new CallBatch(Content.Value)], []),
        new EnvelopeBatch(new("node-1", 1), [new Envelope(1, new ReadDone(new(ReadStatus.Found, Set)))]),
        new PackedBatch(new(new("node-1", 1), [new Envelope(1, new ReadDone(new(ReadStatus.Found, Set)))])),
        new PackedMerges([new CallBatch(Content.Value)], new CallBatch([0]), 1, 1, null),
        new BulkRequest("bucket", [new BulkPut("key", Content.Value)]),
        new AppendRequest("bucket", "partition", [new(Content.Value)]),
        new ImportBatch([new ImportedKey("key", Content.Value)], false),
        new BulkMint(default, Content, null, false),
        new BulkMinted(WriteStatus.Stored, new CallBatch(Content.Value), 0),
        new BulkMerge(default, new CallBatch(Content.Value)),
        new PutRequest(Key, Content.Value, "text/plain", null, null, null, null),
        new GetResult(null, Set.Siblings, null, null),
        new WriteCommand(Key, Content, CausalContext.Empty, ConflictPolicy.Siblings, null, null, 1, default),
        new WriteReply(WriteStatus.Stored, Set, default),
        new MergeCommand(Key, Set, ConflictPolicy.Siblings, 1),
        new ReadReply(ReadStatus.Found, Set),
        new FetchReply(ExchangeStatus.Ok, 1, [new KeyVersions(Key, Set)]),
        new RecallReply(ExchangeStatus.Ok, true, [], [new KeyVersions(Key, Set)]),
        new HeldNames(ExchangeStatus.Ok, Content.Value, true, 1),
        new ValuePage(null, [new ListedKey("key", [Content])], null),
        new ChangePage(null, [new Change("key", false, [Content])], null, false),
        new JournalReply(JournalStatus.Ok, Entries: new CallBatch(Content.Value)),
        new HeldState(new(ReadStatus.Found, Set), default, 0),
        CommandBatch.Of([[[.. Content.Value]]]),
        new CommandResult(null, ByteStrings.Of([[.. Content.Value]])),
        new TransactionRequest([new(TransactionAction.Put, Key) { Value = Content.Value }]),
        new TransactionResult(null, [new(1, Set.Siblings[0])]),
    ];

    public static TheoryData<string> Kinds => [.. Messages.Select(static message => message.GetType().Name)];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_message_is_hardly_larger_than_the_value_in_it(string kind)
    {
        var serializer = new ServiceCollection().AddSerializer().BuildServiceProvider().GetRequiredService<Serializer>();
        var message = Array.Find(Messages, message => message.GetType().Name == kind)!;

        var bytes = serializer.SerializeToArray(message);

        Assert.InRange(bytes.Length, ValueBytes, (int)(1.01 * ValueBytes));
        Assert.Equal(Content.Value.AsSpan(), ValueIn(serializer.Deserialize<object>(bytes)!).AsSpan());
    }

    [Fact]
    public void Every_kind_of_message_that_can_carry_a_value_is_measured() =>
        Assert.Equal(
            MessageContract.MessagesWithBytes(typeof(ICoordinatorGrain).Assembly).Select(static type => type.Name)
                // These travel only over the link, so no grain method names them.
                .Concat([nameof(BulkMint), nameof(BulkMinted), nameof(BulkMerge)]).Order(StringComparer.Ordinal),
            Messages.Select(static message => message.GetType().Name).Order(StringComparer.Ordinal));

    private static ImmutableArray<byte> ValueIn(object message) => message switch
    {
        BackupRecords records => records.Value,
        BackupPage page => page.Records[0].Value,
        HeldRecords held => held.Records[0].Value,
        PackedMerges merges => merges.Records[0].Value,
        PackedBatch packed => ValueIn(packed.Batch),
        EnvelopeBatch { Messages: [{ Message: ReadDone done }] } => ValueIn(done.Reply),
        CommandBatch batch => [.. batch.Commands[0].Items[0]],
        CommandResult result => [.. result.Replies.Items[0]],
        TransactionRequest request => request.Operations[0].Value,
        TransactionResult result => result.Results[0].Value!.Content.Value,
        BulkRequest bulk => bulk.Puts[0].Value,
        AppendRequest append => append.Values[0].Value,
        ImportBatch import => import.Keys[0].Value,
        BulkMint mint => mint.Content.Value,
        BulkMinted minted => minted.Set!.Value,
        BulkMerge merge => merge.Set.Value,
        PutRequest put => put.Value,
        GetResult get => get.Siblings[0].Content.Value,
        WriteCommand write => write.Content.Value,
        WriteReply written => written.Set!.Siblings[0].Content.Value,
        MergeCommand merge => merge.Set.Siblings[0].Content.Value,
        ReadReply read => read.Set!.Siblings[0].Content.Value,
        HeldNames held => held.Keys,
        ValuePage page => page.Keys[0].Versions[0].Value,
        ChangePage page => page.Changes[0].Versions[0].Value,
        JournalReply journal => journal.Entries!.Value,
        HeldState held => ValueIn(held.Reply),
        FetchReply fetched => fetched.Versions[0].Set.Siblings[0].Content.Value,
        RecallReply recalled => recalled.Others[0].Set.Siblings[0].Content.Value,
        _ => throw new ArgumentException($"Not a message with a value: {message}.", nameof(message)),
    };
}
