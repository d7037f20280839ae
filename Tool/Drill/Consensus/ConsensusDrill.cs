namespace OrleansKv.Tool.Drill.Consensus;

/// <summary>The linearizable story: one fault after the other under load, on nodes that run already.</summary>
internal sealed class ConsensusDrill
{
    private readonly IFaultyNodes _nodes;
    private readonly DrillSettings _settings;
    private readonly Action<string> _say;
    private readonly CallRecorder _recorder;
    private readonly ConsensusLoad _load;
    private readonly List<TimeSpan> _failovers = [];

    /// <summary>All nodes, shuffled before each fault. The first ones suffer it.</summary>
    private readonly int[] _order;

    public ConsensusDrill(IFaultyNodes nodes, DrillSettings settings, Action<string> say)
    {
        (_nodes, _settings, _say, _order) = (nodes, settings, say, [.. Enumerable.Range(0, settings.Nodes)]);
        _recorder = new CallRecorder(nodes.Doors);
        _load = new ConsensusLoad(_recorder, settings);
    }

    /// <summary>Runs it. The history is written even if the drill is broken off.</summary>
    public async Task<ConsensusReport> RunAsync(Stream? history, CancellationToken cancellationToken)
    {
        await _recorder.CreateBucketAsync(cancellationToken);
        await RecoversAsync(cancellationToken);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var (clients, races) = (_load.RunClientsAsync(stop.Token), _load.RaceAsync(stop.Token));
        try
        {
            if (await InjectFaultsAsync(cancellationToken)) await races;
            await stop.CancelAsync();
            await clients;
            if (!await _load.ReadBackAsync(_order, cancellationToken))
                _recorder.Problems.Enqueue("Some keys could not be read in the end.");
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(clients, races);
            if (history is not null) HistoryFile.Write(_recorder.Calls, history);
        }

        _say($"Checking {_recorder.Calls.Count} calls.");
        return await Task.Run(() => new ConsensusReport(_recorder.Calls, _failovers, _recorder.Problems), cancellationToken)
            .WaitAsync(cancellationToken);
    }

    /// <summary>Goes on until the time is over and each fault has had a turn. False if the cluster did not recover from one.</summary>
    private async Task<bool> InjectFaultsAsync(CancellationToken token)
    {
        var minority = (_order.Length - 1) / 2;
        Func<Task>[] faults =
        [
            () => CutAsync($"{Names(..minority)} split from the rest", BothWays(..minority, minority..), token),
            () => CutAsync($"nothing from {Names(..1)} arrives", Links(..1, 1..), token),
            () => FreezeAsync(token),
            () => KillAsync(1, token),
            () => CutAsync($"{Names(..1)} cut from {Names(^minority..)}", BothWays(..1, ^minority..), token),
            () => CutAsync($"nothing reaches {Names(..1)}", Links(1.., ..1), token),
            () => KillAsync(_order.Length - minority, token),
        ];
        var (random, clock) = (new Random(_settings.Seed), Stopwatch.StartNew());
        await WatchAsync("no fault", _settings.StepTime / 2, token);
        for (var turn = 0; turn < faults.Length || clock.Elapsed < _settings.Duration; turn++)
        {
            random.Shuffle(_order);
            await faults[turn % faults.Length]();
            var healed = Stopwatch.StartNew();
            if (!await RecoversAsync(token)) return false;
            await WatchAsync($"  recovered in {healed.Elapsed.TotalSeconds:0.0} s", _settings.StepTime / 4, token);
        }

        return true;
    }

    private async Task CutAsync(string name, (int, int)[] links, CancellationToken token)
    {
        await _nodes.CutAsync(links);
        await WatchAsync(name, _settings.StepTime, token);
        await _nodes.CutAsync([]);
    }

    private async Task FreezeAsync(CancellationToken token)
    {
        await _nodes.FreezeAsync(_order[0]);
        await WatchAsync($"{Names(..1)} frozen", _settings.StepTime, token);
        await _nodes.ThawAsync(_order[0]);
    }

    private async Task KillAsync(int count, CancellationToken token)
    {
        var clock = Stopwatch.StartNew();
        await Task.WhenAll(_order[..count].Select(_nodes.KillAsync));
        var watching = WatchAsync($"{Names(..count)} killed", _settings.StepTime, token);
        if (count == 1)
        {
            if (!await _load.ProbeAsync(_order[1..], token)) _recorder.Problems.Enqueue($"Some keys took no write without {Names(..1)}.");
            _failovers.Add(clock.Elapsed);
        }

        await watching;
        await Task.WhenAll(_order[..count].Select(node => _nodes.StartAsync(node, token)));
    }

    private async Task<bool> RecoversAsync(CancellationToken token)
    {
        if (await _load.ProbeAsync(_order, token)) return true;
        _recorder.Problems.Enqueue($"With no fault left, some keys took no write for {_settings.SettleTime.TotalSeconds:0} s.");
        return false;
    }

    private async Task WatchAsync(string name, TimeSpan time, CancellationToken token)
    {
        var before = _recorder.Calls.Count;
        await Task.Delay(time, token);
        _say($"{name,-40} {ConsensusReport.Outcomes(_recorder.Calls.Skip(before))}");
    }

    private string Names(Range nodes) => string.Join(", ", _order[nodes].Order().Select(static node => $"node-{node + 1}"));

    private (int, int)[] Links(Range from, Range to) => [.. _order[from].SelectMany(_ => _order[to], static (one, other) => (one, other))];

    private (int, int)[] BothWays(Range these, Range those) => [.. Links(these, those), .. Links(those, these)];
}
