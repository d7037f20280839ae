namespace OrleansKv.Benchmarks.Peers;

/// <summary>One round of a store, with the CPU time of its servers (unless one was killed) and of the load generator.</summary>
internal sealed record PeerRound(LoadReport Load, TimeSpan? ServerTime, TimeSpan LoadTime);

/// <summary>What <c>bench peers</c> prints: medians of the rounds, and sums of retries and errors.</summary>
internal static class PeersTable
{
    public static void PrintHead(string baseline)
    {
        Console.WriteLine(
            $"| row | store | ops/s | of {baseline} | p50 ms | p99 | p99.9 | worst p99.9 | CPU µs/op | load's µs | retries | errors |");
        Console.WriteLine("|---|---|---:|---:|---:|---:|---:|---:|---:|---:|---:|---:|");
    }

    public static void Print(string row, string store, List<PeerRound> rounds, List<PeerRound>? baseline) => Console.WriteLine(
        $"| {row} | {store} | {Median(rounds, static round => round.Load.Rate):0} "
        + $"| {(baseline is not null ? $"{Ratio(rounds, baseline):0.00}" : "")} "
        + $"| {Median(rounds, static round => round.Load.P50.TotalMilliseconds):0.00} "
        + $"| {Median(rounds, static round => round.Load.P99.TotalMilliseconds):0.0} "
        + $"| {Median(rounds, static round => round.Load.P999.TotalMilliseconds):0.0} "
        + $"| {rounds.Max(static round => round.Load.P999.TotalMilliseconds):0.0} "
        + $"| {Median(rounds, static round => round.ServerTime?.TotalMicroseconds / round.Load.Answers):0} "
        + $"| {Median(rounds, static round => round.LoadTime.TotalMicroseconds / round.Load.Answers):0} "
        + $"| {rounds.Sum(static round => round.Load.Retries)} | {rounds.Sum(static round => round.Load.Errors)} |");

    public static double Ratio(List<PeerRound> rounds, List<PeerRound> baseline) =>
        Median(rounds, static round => round.Load.Rate) / Median(baseline, static round => round.Load.Rate);

    private static T Median<T>(List<PeerRound> rounds, Func<PeerRound, T> of) => rounds.Select(of).Order().ElementAt(rounds.Count / 2);
}
