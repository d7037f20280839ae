using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers.Streams.Common;
using Orleans.Serialization;
using Orleans.Streams;
using OrleansKv.Providers;
using OrleansKv.Providers.Streams;

namespace OrleansKv.GrainStorage.Streams;

/// <summary>The cache under a model of Orleans' agent, with a store whose answers come when the test says.</summary>
public sealed class QueueCacheTests
{
    private static readonly Serializer Serializer =
        new ServiceCollection().AddSerializer().BuildServiceProvider().GetRequiredService<Serializer>();

    private readonly List<QueueEntry> _stored = [];
    private readonly Queue<Action> _answers = new();
    private readonly List<long> _setAside = [];

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 30)];

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Part", "long")]
    public void Each_consumer_gets_its_sends_once_and_in_order_and_the_checkpoint_passes_none_that_is_open(int seed)
    {
        SynchronizationContext.SetSynchronizationContext(null);
        var random = new Random(seed);
        var cache = Start(new KvStreamOptions { CacheBytes = random.Next(1, 20_000), BatchSize = random.Next(1, 4) });
        var consumers = new List<Consumer>();
        for (var step = 0; step < 2_000; step++)
        {
            var consumer = consumers.Count > 0 ? consumers[random.Next(random.Next(consumers.Count) + 1)] : null;
            switch (random.Next(100))
            {
                case < 20: Append(cache, [.. Enumerable.Range(0, random.Next(1, 5)).Select(_ => random.Next(6))]); break;
                case < 21: consumers.Add(Subscribe(cache, random.Next(6), random.NextInt64(1, cache.Next + 1))); break;
                case < 30 when _answers.TryDequeue(out var answer): answer(); break;
                case < 40: CheckAdvance(cache, consumers); break;
                default: consumer?.Move(fails: random.Next(50) == 0); break;
            }

            WakeAll(cache, consumers);
        }

        while (_answers.Count > 0 || consumers.Exists(static each => each.IsAwake))
        {
            if (_answers.TryDequeue(out var answer)) answer();
            WakeAll(cache, consumers);
            consumers.ForEach(static each => each.Move(fails: false));
        }

        Assert.All(consumers, each => Assert.Equal(SendsOf(each), each.Done));
        Assert.Equal(consumers.SelectMany(static each => each.Failed).Order(), _setAside.Order());
        cache.Advance();
        Assert.Equal(cache.Next, cache.Delivered);
    }

    [Fact]
    public void A_subscriber_in_its_handshake_holds_the_checkpoint()
    {
        var cache = Start(new());
        cache.BeginHandshake(StreamOf(1), Guid.Empty);
        Append(cache, [1]);
        Assert.Equal(1, AdvanceAfterNews(cache));
        cache.EndHandshake(StreamOf(1), Guid.Empty);
        Assert.Equal(2, AdvanceAfterNews(cache));
    }

    [Fact]
    public void A_stream_that_the_agent_forgets_with_open_sends_is_announced_again()
    {
        var cache = Start(new());
        var consumer = Subscribe(cache, stream: 1, from: 1);
        Append(cache, [1]);
        AdvanceAfterNews(cache);
        var ahead = Subscribe(cache, stream: 1, from: 2);
        consumer.Cursor.Dispose();
        ahead.Cursor.Dispose();
        cache.Advance();
        Assert.Equal((1, QueueEntry.SequenceOf(1)), (cache.Delivered, Assert.Single(cache.TakeNews()).SequenceToken.SequenceNumber));
    }

    [Fact]
    public void A_cursor_that_replaces_another_finds_an_entry_that_is_larger_than_the_cache()
    {
        SynchronizationContext.SetSynchronizationContext(null);
        var cache = Start(new() { CacheBytes = 1 });
        Append(cache, [1]);
        var first = Subscribe(cache, stream: 1, from: 1).Cursor;
        Assert.False(Moves(first));
        _answers.Dequeue()();
        Assert.True(Moves(first));
        Assert.True(Moves(Subscribe(cache, stream: 1, from: 1).Cursor));
    }

    [Fact]
    public void A_delivery_that_fails_with_the_store_is_repeated_and_not_set_aside()
    {
        var cache = Start(new());
        Append(cache, [1]);
        var cursor = Subscribe(cache, stream: 1, from: 1).Cursor;
        Moves(cursor);
        cache.StoreFailures++;
        cursor.RecordDeliveryFailure();
        Assert.Equal((true, 0), (Moves(cursor), _answers.Count));
        cursor.RecordDeliveryFailure();
        Assert.Equal((false, 1), (Moves(cursor), _answers.Count));
    }

    [Fact]
    public void A_new_reader_keeps_the_streams_that_rewind_until_the_agent_has_heard_of_them()
    {
        var cache = Start(new());
        cache.Start(Checkpoint.First with { Rewinding = [StreamOf(1)] });
        Assert.Equal([StreamOf(1)], cache.Advance().Rewinding);
    }

    [Fact]
    public void Bytes_of_another_form_are_an_unreadable_entry()
    {
        var bytes = QueueEntry.Write(DateTimeOffset.UnixEpoch, [new Send(StreamId.Create("n", "k"), 1, new byte[9], new byte[3])]);
        Assert.Equal("n/k", $"{Assert.Single(QueueEntry.Read(1, bytes).Sends).Stream}");
        Assert.All(Enumerable.Range(0, bytes.Length), length => Assert.NotNull(QueueEntry.Read(1, bytes.AsMemory(0, length)).Unreadable));
    }

    private static StreamId StreamOf(int number) => StreamId.Create("n", number);

    private static Consumer Subscribe(QueueCache cache, int stream, long from) => new(
        StreamOf(stream), from, cache.GetCacheCursor(StreamOf(stream), new EventSequenceTokenV2(QueueEntry.SequenceOf(from))),
        NewFrom: from >= cache.Delivered ? from : cache.Next);

    private static bool Moves(IQueueCacheCursor cursor) => cursor.MoveNextWithResult().Kind == QueueCacheCursorMoveResultKind.Success;

    private static long AdvanceAfterNews(QueueCache cache)
    {
        cache.TakeNews();
        cache.Advance();
        return cache.Delivered;
    }

    private static void WakeAll(QueueCache cache, List<Consumer> consumers)
    {
        var news = cache.TakeNews().Select(static batch => batch.StreamId).ToHashSet();
        foreach (var consumer in consumers) consumer.IsAwake |= news.Contains(consumer.Stream);
    }

    private QueueCache Start(KvStreamOptions options)
    {
        var cache = new QueueCache(
            options, Serializer, (from, before) => Later(() => _stored[(int)(from - 1)..(int)Math.Min(from + 9, before - 1)]),
            batch => Later(() =>
            {
                _setAside.Add(batch.SequenceToken.SequenceNumber);
                return true;
            }));
        cache.Start(Checkpoint.First);
        return cache;
    }

    private Task<T> Later<T>(Func<T> make)
    {
        var answer = new TaskCompletionSource<T>();
        _answers.Enqueue(() => answer.SetResult(make()));
        return answer.Task;
    }

    private void Append(QueueCache cache, int[] streams)
    {
        _stored.Add(new QueueEntry(cache.Next, DateTimeOffset.UnixEpoch, [.. streams.Select(static each => new Send(StreamOf(each), 1))]));
        cache.Add(_stored[^1]);
    }

    private void CheckAdvance(QueueCache cache, List<Consumer> consumers)
    {
        cache.Advance();
        foreach (var consumer in consumers)
        {
            var open = SendsOf(consumer).Except(consumer.Done).Concat(consumer.Failed.Except(_setAside))
                .Where(sequence => sequence >= QueueEntry.SequenceOf(consumer.NewFrom));
            Assert.All(open, sequence => Assert.True(sequence >= QueueEntry.SequenceOf(cache.Delivered)));
        }
    }

    private IEnumerable<long> SendsOf(Consumer consumer) =>
        from entry in _stored.Skip((int)consumer.From - 1)
        from send in entry.Sends.Index()
        where send.Item.Stream == consumer.Stream
        select QueueEntry.SequenceOf(entry.Number, send.Index);

    private sealed record Consumer(StreamId Stream, long From, IQueueCacheCursor Cursor, long NewFrom)
    {
        private List<long> _delivering = [];

        public bool IsAwake { get; set; } = true;

        public List<long> Done { get; } = [];

        public List<long> Failed { get; } = [];

        /// <summary>Ends the delivery that is under way, and begins the next. Without one it sleeps until its stream has news.</summary>
        public void Move(bool fails)
        {
            if (!IsAwake) return;
            if (fails && _delivering.Count > 0)
            {
                Cursor.RecordDeliveryFailure();
                Failed.AddRange(_delivering);
            }

            Done.AddRange(_delivering);
            IsAwake = Moves(Cursor);
            var current = IsAwake ? Cursor.GetCurrent(out _) : null;
            List<IBatchContainer> batches = current is BatchContainerBatch many ? many.BatchContainers : current is null ? [] : [current];
            _delivering = batches.ConvertAll(static batch => batch.SequenceToken.SequenceNumber);
        }
    }
}
