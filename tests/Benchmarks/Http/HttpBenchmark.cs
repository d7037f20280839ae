using System.Diagnostics;
using System.Globalization;
using System.Net.Http.Headers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;

namespace OrleansKv.Benchmarks.Http;

/// <summary>
/// GET and PUT of 1 KiB values and GET of 1 MiB through the front door, beside constant answers of the same web server, with <c>wrk</c> as
/// the load. Rounds are interleaved, so that a machine that slows down slows all.
/// </summary>
internal static class HttpBenchmark
{
    private const int Rounds = 21;
    private const int Connections = 64;
    private const int Keys = 1_000;
    private const int ValueBytes = 1024;
    private const int LargeBytes = 1024 * 1024;
    private const int LargeConnections = 8;
    private const double MostOfLargeGet = 8;
    /// <summary>Short, because the speed of a virtual machine changes within seconds.</summary>
    private static readonly TimeSpan RoundTime = TimeSpan.FromSeconds(2);
    /// <summary>The code that a load runs is compiled for good only after some ten seconds of it.</summary>
    private static readonly TimeSpan WarmUpTime = TimeSpan.FromSeconds(10);

    private static readonly Load Constant = new("constant", "GET", "/constant", Body: false);
    private static readonly Load Get = new("GET (R=2)", "GET", "/v1/buckets/bench/keys/", Body: false);
    private static readonly Load Put = new("PUT (W=2)", "PUT", "/v1/buckets/bench/keys/", Body: true);
    private static readonly Load LargeConstant = new("constant, 1 MiB", "GET", "/constant/large", Body: false);
    private static readonly Load LargeGet = new("GET (R=2), 1 MiB", "GET", "/v1/buckets/bench/keys/large", Body: false);

    public static async Task<int> RunAsync()
    {
        var data = Directory.CreateTempSubdirectory("orleanskv-bench-");
        try
        {
            return await RunAsync(new StoreSettings(StoreKind.Log) { Data = data });
        }
        finally
        {
            data.Delete(recursive: true);
        }
    }

    private static async Task<int> RunAsync(StoreSettings store)
    {
        await using var up = await UpApplication.StartAsync(new UpSettings(Nodes: 5, Port: 0, store), CancellationToken.None, MapConstant);
        await FillAsync(up.Url);
        using (var http = new HttpClient { BaseAddress = new Uri(up.Url) }) await PutAsync(http, "large", new byte[LargeBytes]);
        Console.WriteLine($"http: 5 nodes on {up.Cluster.Engine}, n=3, r=2, w=2, log store with fsync always, {Connections} connections, {ValueBytes}-byte values, {Rounds} interleaved rounds of {RoundTime.TotalSeconds:0} s");
        Console.WriteLine();

        Load[] loads = [Constant, Get, Put, LargeConstant, LargeGet];
        foreach (var load in loads) await RunAsync(up.Url, load, WarmUpTime);
        var runs = loads.ToDictionary(load => load, _ => new List<Measured>());
        for (var round = 1; round <= Rounds; round++)
            foreach (var load in loads)
                runs[load].Add(await RunAsync(up.Url, load, RoundTime));
        var isFast = Print(loads, runs);
        return isFast && runs.Values.SelectMany(each => each).Sum(run => run.Wrk.Errors) == 0 ? 0 : 1;
    }

    private static void MapConstant(WebApplication app)
    {
        Map("/constant", new byte[ValueBytes]);
        Map("/constant/large", new byte[LargeBytes]);

        void Map(string path, byte[] body) => app.MapGet(path, (RequestDelegate)(context =>
        {
            context.Response.ContentType = "application/octet-stream";
            context.Response.ContentLength = body.Length;
            return context.Response.Body.WriteAsync(body).AsTask();
        }));
    }

    internal static async Task FillAsync(string url, string? key = null)
    {
        using var http = new HttpClient { BaseAddress = new Uri(url) };
        if (key is not null) http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", key);
        var value = new byte[ValueBytes];
        new Random(1).NextBytes(value);
        // Blind writes of a key make siblings, unless its bucket keeps the last one only.
        using var properties = new StringContent("""{"n": 3, "r": 2, "w": 2, "conflict": "lww"}""", new MediaTypeHeaderValue("application/json"));
        using var bucket = await http.PutAsync("/v1/buckets/bench", properties);
        bucket.EnsureSuccessStatusCode();
        for (var i = 1; i <= Keys; i++) await PutAsync(http, string.Create(CultureInfo.InvariantCulture, $"{i}"), value);
    }

    private static async Task PutAsync(HttpClient http, string key, byte[] value)
    {
        using var content = new ByteArrayContent(value);
        content.Headers.ContentType = new MediaTypeHeaderValue("application/octet-stream");
        using var response = await http.PutAsync($"/v1/buckets/bench/keys/{key}", content);
        response.EnsureSuccessStatusCode();
    }

    private static async Task<Measured> RunAsync(string url, Load load, TimeSpan time)
    {
        using var server = Process.GetCurrentProcess();
        var before = server.TotalProcessorTime;
        var allocated = GC.GetTotalAllocatedBytes();
        var wrk = await WrkRun.RunAsync(url, load.Script(Keys, ValueBytes), IsLarge(load) ? LargeConnections : Connections, time);
        server.Refresh();
        return new Measured(wrk, (server.TotalProcessorTime - before).TotalSeconds / Math.Max(1, wrk.Requests), (GC.GetTotalAllocatedBytes() - allocated) / (double)Math.Max(1, wrk.Requests));
    }

    private static bool IsLarge(Load load) => load == LargeConstant || load == LargeGet;

    private static bool Print(Load[] loads, Dictionary<Load, List<Measured>> runs)
    {
        Console.WriteLine("| medians | requests/s | ratio | p50 ms | p99 ms | server CPU µs/request | ratio | allocated bytes/request | errors |");
        Console.WriteLine("|---|---:|---:|---:|---:|---:|---:|---:|---:|");
        foreach (var load in loads)
        {
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"| {load.Name} | {Rate(load):0} | {RateRatio(load):0.00} | {Median(runs[load], run => run.Wrk.P50.TotalMilliseconds):0.00} | {Median(runs[load], run => run.Wrk.P99.TotalMilliseconds):0.00} | {Cpu(load) * 1e6:0.0} | {CpuRatio(load):0.00} | {Median(runs[load], run => run.AllocatedBytesPerRequest):0} | {runs[load].Sum(run => run.Wrk.Errors)} |"));
        }

        Console.WriteLine();
        return Target.Judge("CPU for a GET of 1 MiB / CPU for a constant of 1 MiB", CpuRatio(LargeGet), MostOfLargeGet, isLeast: false);

        double Rate(Load load) => Median(runs[load], run => run.Wrk.RequestsPerSecond);
        double Cpu(Load load) => Median(runs[load], run => run.CpuSecondsPerRequest);
        double RateRatio(Load load) => Rate(load) / Rate(ConstantFor(load));
        double CpuRatio(Load load) => Cpu(load) / Cpu(ConstantFor(load));
        static Load ConstantFor(Load load) => IsLarge(load) ? LargeConstant : Constant;
    }

    private static double Median(List<Measured> runs, Func<Measured, double> of) => runs.Select(of).Order().ElementAt(runs.Count / 2);

    private sealed record Measured(WrkRun Wrk, double CpuSecondsPerRequest, double AllocatedBytesPerRequest);
}
