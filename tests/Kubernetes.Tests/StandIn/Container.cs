using System.Net;
using System.Text.Json.Nodes;

namespace OrleansKv.Kubernetes.StandIn;

/// <summary>The life of one container: restarts, probes, and the stop.</summary>
internal sealed class Container(Pod pod, JsonNode spec, bool isInit, int restarts)
{
    private volatile object _state = new { waiting = new { reason = "PodInitializing" } };
    private volatile bool _isStarted, _isReady;

    public bool IsReady => _isReady;

    public object Status => new
    {
        name = spec.Text("name"),
        image = spec.Text("image"),
        imageID = "",
        state = _state,
        started = _isStarted,
        ready = _isReady,
        restartCount = restarts,
    };

    private string Log => $"{pod.LogPrefix}.{spec["name"]}.log";

    /// <summary>Returns when it will not run again, and says whether it succeeded.</summary>
    public async Task<bool> RunAsync()
    {
        for (var backOff = 0; ; backOff = Math.Clamp(2 * backOff, 10, 300), restarts++)
        {
            var code = await RunOnceAsync();
            var policy = pod.Spec.Text("restartPolicy");
            var isDone = policy == "Never" || (code == 0 && (isInit || policy == "OnFailure"));
            if (isDone || !await PauseAsync(backOff, Task.WhenAny(pod.Deleted, pod.PowerLost))) return code == 0;
        }
    }

    /// <summary>False if <paramref name="end"/> comes first.</summary>
    private static async Task<bool> PauseAsync(int seconds, Task end) => await Task.WhenAny(end, Task.Delay(1000 * seconds)) != end;

    private async Task<int> RunOnceAsync()
    {
        var sandbox = await Sandbox.MakeAsync(pod, spec);
        var startedAt = Kubelet.Now;
        Note("starts");
        using var process = sandbox.Start(Log, sandbox.CommandLine);
        _state = new { running = new { startedAt } };
        var startup = AwaitStartedAsync(process.Exit);
        var (readiness, liveness) = (WatchReadinessAsync(startup, process.Exit), AwaitDeadAsync(startup, process.Exit));
        var first = await Task.WhenAny(process.Exit, pod.PowerLost, pod.Deleted, liveness);
        // As the real kubelet does, this keeps to the first grace period, even if a second deletion shortens it.
        if (first == pod.Deleted) await StopAsync(sandbox, process, await pod.Deleted);
        else if (first == liveness && !process.Exit.IsCompleted) await StopAsync(sandbox, process, await liveness);
        process.Kill();
        var exitCode = await process.Exit;
        Note($"has ended with {exitCode}");
        _state = new { terminated = new { exitCode, reason = exitCode == 0 ? "Completed" : "Error", startedAt, finishedAt = Kubelet.Now } };
        await Task.WhenAll(readiness, liveness);
        (_isStarted, _isReady) = (false, isInit && exitCode == 0);
        return exitCode;
    }

    private async Task StopAsync(Sandbox sandbox, Supervised process, int graceSeconds)
    {
        var (gone, grace) = (Task.WhenAny(process.Exit, pod.PowerLost), Task.Delay(TimeSpan.FromSeconds(graceSeconds)));
        Note($"is to stop within {graceSeconds} s");
        if (spec.Number("lifecycle.preStop.sleep.seconds") is { } seconds) await PauseAsync(seconds, Task.WhenAny(gone, grace));
        using var hook = spec.Texts("lifecycle.preStop.exec.command") is [_, ..] command ? sandbox.Start(Log, command) : null;
        if (hook is not null && await Task.WhenAny(hook.Exit, gone, grace) == hook.Exit) Note($"preStop has ended with {await hook.Exit}");
        if (gone.IsCompleted) return;
        Note("gets SIGTERM");
        process.Terminate();
        await Task.WhenAny(gone, Task.WhenAll(grace, Task.Delay(TimeSpan.FromSeconds(2))));
    }

    private async Task<bool> AwaitStartedAsync(Task exit) =>
        _isStarted = spec["startupProbe"] is not { } probe || await ProbeAsync(probe, exit).FirstOrDefaultAsync();

    private async Task WatchReadinessAsync(Task<bool> startup, Task exit)
    {
        if (!await startup || isInit) return;
        if (spec["readinessProbe"] is not { } probe) _isReady = true;
        else await foreach (var passes in ProbeAsync(probe, exit)) _isReady = passes;
    }

    /// <summary>Ends when a probe calls for a restart, with the grace period for that, or else with the process.</summary>
    private async Task<int> AwaitDeadAsync(Task<bool> startup, Task exit)
    {
        var probe = spec[await startup ? "livenessProbe" : "startupProbe"];
        if (probe is null) await exit;
        else if (await startup) await ProbeAsync(probe, exit).ContainsAsync(false);
        return probe.Number("terminationGracePeriodSeconds") ?? pod.Spec.Number("terminationGracePeriodSeconds")!.Value;
    }

    /// <summary>True for each success, and false for each failure from the threshold on.</summary>
    private async IAsyncEnumerable<bool> ProbeAsync(JsonNode probe, Task exit)
    {
        var (period, failures, before) = (probe.Number("periodSeconds")!.Value, 0, (string?)"");
        for (var pause = probe.Number("initialDelaySeconds") ?? 0; await PauseAsync(pause, exit); pause = period)
        {
            var failure = await GetAsync(probe);
            if (failure?.Split(' ')[0] != before?.Split(' ')[0]) Note($"{probe.Text("httpGet.path")}: {failure ?? "passes"}");
            (failures, before) = (failure is null ? 0 : failures + 1, failure);
            if (failures == 0 || failures >= probe.Number("failureThreshold")) yield return failures == 0;
        }
    }

    /// <summary>Says why a probe fails, or null.</summary>
    private async Task<string?> GetAsync(JsonNode probe)
    {
        var port = spec.List("ports").SingleOrDefault(named => named.Text("name") == probe.Text("httpGet.port")).Number("containerPort")
            ?? probe.Number("httpGet.port")!.Value;
        var to = new IPEndPoint(IPAddress.Parse(pod.Machine.Address), port);
        using var http = new HttpClient(new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = (_, token) => pod.Machine.Namespace.ConnectAsync(to, token),
            // The kubelet does not check certificates.
            SslOptions = { RemoteCertificateValidationCallback = static (_, _, _, _) => true },
        });
        http.Timeout = TimeSpan.FromSeconds(probe.Number("timeoutSeconds")!.Value);
        try
        {
            using var answer = await http.GetAsync($"{probe.Text("httpGet.scheme")}://{to}{probe.Text("httpGet.path")}");
            return (int)answer.StatusCode < 400 ? null : $"{(int)answer.StatusCode} {await answer.Content.ReadAsStringAsync()}";
        }
        catch (Exception exception) when (exception is HttpRequestException or TaskCanceledException)
        {
            return exception.Message;
        }
    }

    private void Note(string what) => pod.Note($"{spec["name"]}: {what}");
}
