using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Http.Json;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Applications;

/// <summary>The sample's two silos on three nodes, each a process, with Orleans' default failure detection.</summary>
[Trait("Part", "slow")]
public sealed class OrleansSampleTests(ITestOutputHelper output) : IAsyncLifetime
{
    private readonly ProcessCluster _store = new() { Size = 3 };
    private readonly HttpClient _http = new();
    private readonly List<Process> _silos = [];
    private readonly ConcurrentQueue<string?> _log = [];

    public Task InitializeAsync() => _store.InitializeAsync();

    public async Task DisposeAsync()
    {
        foreach (var silo in _silos)
        {
            silo.Kill();
            silo.Dispose();
        }
        output.WriteLine(string.Join('\n', _log.Take(200)));
        _http.Dispose();
        await _store.DisposeAsync();
    }

    [Fact]
    public async Task Grains_reminders_streams_and_journals_go_on_while_a_silo_and_a_node_are_killed()
    {
        var (first, second) = (TestPorts.Free(3), TestPorts.Free(3));
        await Task.WhenAll(JoinAsync(first), JoinAsync(second));
        await Task.WhenAll(Enumerable.Range(0, 40).Select(page => CallAsync(HttpMethod.Post, page % 2 == 0 ? first : second, page)));
        var before = await AwaitTicksAsync(second, await AllAsync(HttpMethod.Get, second));
        Assert.Equal(2, before.DistinctBy(static page => page.Silo).Count());

        before = await KillAsync(_silos[0], second, before, _store.DoAsync("kill", "node-1"));
        // A new silo joins and takes over, while the node is still dead.
        await JoinAsync(first);
        await KillAsync(_silos[1], first, before, Task.CompletedTask);

        foreach (var page in Enumerable.Range(0, 40))
        {
            await ProcessCluster.EventuallyAsync("the journal has each visit once", async () =>
                await _http.GetFromJsonAsync<Visit[]>($"http://127.0.0.1:{first}/pages/{page}/history")
                    is [{ Number: 1 }, { Number: 2 }, { Number: 3 }]);
        }
    }

    private async Task<Page[]> KillAsync(Process silo, int survivor, Page[] before, Task otherFault)
    {
        silo.Kill();
        var watch = Stopwatch.StartNew();
        await otherFault;
        await AwaitSilosAsync(survivor, 1);
        var after = await AllAsync(HttpMethod.Post, survivor);
        Assert.Equal(before.Select(static page => page.Visits + 1), after.Select(static page => page.Visits));
        Assert.All(before.Zip(after), static pair => Assert.True(pair.First.Ticks <= pair.Second.Ticks));
        after = await AwaitTicksAsync(survivor, after);
        output.WriteLine($"All reminders had ticked twice more {watch.Elapsed.TotalSeconds:F0} s after the kill.");
        return after;
    }

    private Task JoinAsync(int port)
    {
        var silo = new ChildProgram(
            "dotnet", ProcessCluster.Program("OrleansSample", "OrleansKv.Samples.Silos"), "--port", $"{port}",
            "--ConnectionStrings:kv", string.Join(',', Enumerable.Range(1, 3).Select(_store.UrlOf)),
            "--Logging:Console:FormatterName=simple", "--Logging:Console:FormatterOptions:SingleLine=true").Start(pipeError: false);
        _silos.Add(silo);
        silo.OutputDataReceived += (_, line) => _log.Enqueue(line.Data);
        silo.BeginOutputReadLine();
        return AwaitSilosAsync(port, 2);
    }

    private Task AwaitSilosAsync(int port, int count) => ProcessCluster.EventuallyAsync($"{count} silos are active", async () =>
    {
        // A call to a killed silo would take 30 s to fail.
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(2));
        try
        {
            return (await _http.GetFromJsonAsync<string[]>($"http://127.0.0.1:{port}/silos", patience.Token))!.Length == count;
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            return false;
        }
    });

    private async Task<Page[]> AwaitTicksAsync(int port, Page[] before)
    {
        var now = before;
        await ProcessCluster.EventuallyAsync("every reminder ticks twice", async () =>
            (now = await AllAsync(HttpMethod.Get, port)).Zip(before).All(static pair => pair.First.Ticks >= pair.Second.Ticks + 2));
        return now;
    }

    private Task<Page[]> AllAsync(HttpMethod method, int port) =>
        Task.WhenAll(Enumerable.Range(0, 40).Select(page => CallAsync(method, port, page)));

    private async Task<Page> CallAsync(HttpMethod method, int port, int page)
    {
        using var request = new HttpRequestMessage(method, $"http://127.0.0.1:{port}/pages/{page}");
        using var answer = await _http.SendAsync(request);
        return (await answer.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<Page>())!;
    }

    private sealed record Visit(int Number);

    private sealed record Page(int Visits, int Ticks, string Silo);
}
