namespace OrleansKv.Benchmarks.Peers;

/// <summary>What a load has seen. Only successes count as answers, and only they have a latency.</summary>
internal sealed record LoadReport(long Answers, double Rate, TimeSpan P50, TimeSpan P99, TimeSpan P999, long Errors, long Retries)
{
    public TimeSpan Longest { get; init; }

    public static LoadReport Of(TimeSpan time, List<TimeSpan> latencies, long errors, long retries)
    {
        latencies.Sort();
        return new(latencies.Count, latencies.Count / time.TotalSeconds, Quantile(0.5), Quantile(0.99), Quantile(0.999), errors, retries)
        {
            Longest = Quantile(1),
        };

        TimeSpan Quantile(double part) => latencies.Count == 0 ? TimeSpan.MaxValue : latencies[(int)((latencies.Count - 1) * part)];
    }
}
