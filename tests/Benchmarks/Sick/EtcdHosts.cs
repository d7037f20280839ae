using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;
using OrleansKv.Benchmarks.Peers;

namespace OrleansKv.Benchmarks.Sick;

/// <summary>Members of etcd with default settings, called by gRPC.</summary>
/// <param name="hitsLeader">Whether an ailment hits the member that leads when it begins, or a follower.</param>
internal sealed class EtcdHosts(int size, DirectoryInfo data, bool hitsLeader) : Hosts("etcd", size, data)
{
    // EtcdWire's keys are numbers. Each kind of request has its own, after those that are read.
    private const int Overwritten = RequestKind.ColdKeys, Compared = Overwritten + RequestKind.Keys;
    private const int Firsts = Compared + RequestKind.Keys, Seconds = Firsts + RequestKind.Keys, Inserted = Seconds + RequestKind.Keys;

    // By process: connections to one that was killed are of no use.
    private readonly ConcurrentDictionary<int, ConcurrentStack<EtcdWire>> _idle = [];

    // What the last answers said. Null after a failure.
    private readonly long?[] _revisions = new long?[RequestKind.Keys];
    private readonly Account[]?[] _accounts = new Account[RequestKind.Keys][];

    public override TimeSpan WarmUp => TimeSpan.FromSeconds(3);

    public override RequestKind[] Kinds => field ??=
    [
        new("insert", (host, number, token) => CallAsync(host, new(Operation.Put, Inserted + number), token)),
        new("overwrite", (host, number, token) => CallAsync(host, new(Operation.Put, Overwritten + (number % RequestKind.Keys)), token)),
        new("cas", CompareAsync, TakesTurns: true),
        new("read", (host, number, token) => CallAsync(host, new(Operation.Read, number % RequestKind.ColdKeys), token)),
        new("transaction", TransactAsync, TakesTurns: true),
    ];

    protected override string ReadyPath => "/health";

    public override async Task<Host> ChooseAsync(CancellationToken token)
    {
        Host? chosen = null;
        await All[0].Server.AwaitAsync(FindsAsync, token);
        return chosen!;

        async Task<bool> FindsAsync()
        {
            foreach (var host in All)
            {
                using var body = new StringContent("{}");
                using var answer = await host.Http.PostAsync("/v3/maintenance/status", body, token);
                var status = JsonElement.Parse(await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync(token));
                var own = status.GetProperty("header").GetProperty("member_id").GetString();
                if (status.TryGetProperty("leader", out var leader) && leader.ValueEquals(own) == hitsLeader) chosen = host;
            }

            return chosen is not null;
        }
    }

    public override ValueTask DisposeAsync()
    {
        foreach (var wire in _idle.Values.SelectMany(static idle => idle)) wire.Dispose();
        return base.DisposeAsync();
    }

    protected override string[] CommandOf(Host host) =>
    [
        "etcd", "--name", host.Name, "--data-dir", DirectoryOf(host),
        "--initial-cluster", string.Join(',', All.Select(static member => $"{member.Name}={PeerUrl(member)}")),
        "--listen-client-urls", $"http://127.0.0.1:{Host.HttpPort}", "--advertise-client-urls", $"http://127.0.0.1:{Host.HttpPort}",
        "--listen-peer-urls", PeerUrl(host), "--initial-advertise-peer-urls", PeerUrl(host), "--logger", "zap", "--log-level", "error",
    ];

    protected override async Task FillAsync(CancellationToken token)
    {
        var options = new ParallelOptions { MaxDegreeOfParallelism = 64, CancellationToken = token };
        await Parallel.ForAsync(0, Inserted, options, async (key, _) =>
            await CallAsync(All[0], new(key < Firsts ? Operation.Put : Operation.OpenAccount, key), token));
        // So that no measured request has to read a revision first.
        await Parallel.ForAsync(0, RequestKind.Keys, options, async (key, _) =>
            await Task.WhenAll(CompareAsync(All[0], key, token), TransactAsync(All[0], key, token)));
    }

    private static string PeerUrl(Host host) => $"http://{host.Machine.Address}:2380";

    private async Task CompareAsync(Host host, int number, CancellationToken token)
    {
        var key = number % RequestKind.Keys;
        var revision = _revisions[key] ?? (await CallAsync(host, new(Operation.Read, Compared + key), token)).Revision;
        _revisions[key] = null;
        _revisions[key] = (await CallAsync(host, new(Operation.CompareAndSet, Compared + key, revision), token)).Revision;
    }

    /// <summary>etcd has no increment. One request compares both revisions of the last answer, and puts both keys.</summary>
    private async Task TransactAsync(Host host, int number, CancellationToken token)
    {
        var key = number % RequestKind.Keys;
        var read = new Peers.Request(Operation.ReadAccounts, Firsts + key) { To = Seconds + key };
        var accounts = _accounts[key] ?? (await CallAsync(host, read, token)).Accounts!;
        _accounts[key] = null;
        var revision = (await CallAsync(host, read with { Operation = Operation.WriteAccounts, Accounts = accounts }, token)).Revision;
        _accounts[key] = [new(accounts[0].Balance - 1, revision), new(accounts[1].Balance + 1, revision)];
    }

    private async Task<Reply> CallAsync(Host host, Peers.Request request, CancellationToken token)
    {
        var idle = _idle.GetOrAdd(host.Server.Id, static _ => []);
        var wire = idle.TryPop(out var used) ? used : host.Machine.Namespace.Inside(static () => new EtcdWire());
        try
        {
            if (used is null) wire.Connect(new IPEndPoint(IPAddress.Loopback, Host.HttpPort));
            wire.Send(request);
            while (true)
            {
                // Waits for data without taking any.
                await wire.Socket.ReceiveAsync(Memory<byte>.Empty, token);
                if (wire.Receive() is not { } reply) continue;
                if (!reply.IsSuccess) throw new IOException("etcd refused the request.");
                idle.Push(wire);
                return reply;
            }
        }
        catch
        {
            wire.Dispose();
            throw;
        }
    }
}
