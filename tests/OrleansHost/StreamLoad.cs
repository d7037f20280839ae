using System.Diagnostics;
using System.Globalization;
using Orleans.Streams;
using Orleans.Streams.Core;
using OrleansKv.Client;

namespace OrleansKv.OrleansHost;

/// <summary>An event: its place in its stream, a timestamp of the machine, and 100 bytes.</summary>
[GenerateSerializer, Immutable]
internal sealed record Numbered(long Number, long SentAt, byte[] Payload);

internal sealed record StreamReport(double Rate, double P50, double P99);

/// <summary>Sends numbered events to a thousand streams.</summary>
internal sealed class StreamLoad(IClusterClient cluster, Ledger ledger)
{
    public const string Provider = "events", Namespace = "numbers";

    private static readonly byte[] Payload = new byte[100];

    private readonly long[] _sent = new long[Ledger.Streams];

    /// <summary>Sends so many to each stream. A send that fails is repeated, as an application would.</summary>
    public Task SendAsync(int events) => Task.WhenAll(Enumerable.Range(0, Ledger.Streams).Select(async stream =>
    {
        while (_sent[stream] < events)
        {
            try
            {
                await SendNextAsync(stream);
            }
            catch (KvException failure)
            {
                Console.WriteLine($"A send is repeated. {failure.Message}");
            }
        }
    }));

    /// <summary>Each sender has its own streams, and waits for each send. The time ends when the last event has arrived.</summary>
    public async Task<StreamReport> MeasureAsync(int senders, TimeSpan time, TimeSpan pause)
    {
        var (delays, sent, arrived, clock) = (ledger.Delays = new(), _sent.Sum(), ledger.Arrived, Stopwatch.StartNew());
        await Task.WhenAll(Enumerable.Range(0, senders).Select(sender => Task.Run(async () =>
        {
            for (var stream = sender; clock.Elapsed < time; stream = stream + senders < Ledger.Streams ? stream + senders : sender)
                await Task.WhenAll(SendNextAsync(stream), Task.Delay(pause));
        })));
        sent = _sent.Sum() - sent;
        using var looks = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        while (ledger.Arrived - arrived < sent) await looks.WaitForNextTickAsync();
        var (rate, sorted) = (sent / clock.Elapsed.TotalSeconds, delays.Order().ToList());
        return new(rate, sorted[sorted.Count / 2].TotalMilliseconds, sorted[sorted.Count * 99 / 100].TotalMilliseconds);
    }

    private async Task SendNextAsync(int stream)
    {
        var next = new Numbered(_sent[stream], Stopwatch.GetTimestamp(), Payload);
        await cluster.GetStreamProvider(Provider).GetStream<Numbered>(Namespace, $"{stream}").OnNextAsync(next);
        _sent[stream]++;
    }
}

internal interface IConsumer : IGrainWithStringKey;

[ImplicitStreamSubscription(StreamLoad.Namespace)]
internal sealed class Consumer(Ledger ledger) : Grain, IConsumer, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory)
    {
        var stream = int.Parse(this.GetPrimaryKeyString(), CultureInfo.InvariantCulture);
        return handleFactory.Create<Numbered>().ResumeAsync((arrived, _) =>
        {
            ledger.Note(stream, arrived);
            return Task.CompletedTask;
        });
    }
}
