using System.Net;
using System.Net.Sockets;

namespace OrleansKv.Kubernetes;

/// <summary>A cluster of kind that <c>.github/kind.sh</c> has made. Its workers are containers of Docker, by the same names.</summary>
internal sealed class KindCluster(string kubeconfig) : ICluster
{
    /// <summary>The kubeconfig of such a cluster, if the story is to run there.</summary>
    public static string? Kubeconfig => Environment.GetEnvironmentVariable("KV_TEST_KIND");

    public KubeApi Api { get; } = new(kubeconfig, from: null);

    public string Image => "orleanskv/silo:test";

    public Task Failure { get; } = new TaskCompletionSource().Task;

    public async ValueTask<Stream> ConnectAsync(IPEndPoint to, CancellationToken cancellationToken)
    {
        var client = new TcpClient { NoDelay = true };
        await client.ConnectAsync(to, cancellationToken);
        return client.GetStream();
    }

    // The processes die only with the restart: workers that are killed together might come back with each other's addresses.
    public Task LoseZoneAsync(string zone) => ForWorkersAsync(zone, """
        docker exec "$0" iptables -t raw -I PREROUTING -j DROP
        docker exec "$0" iptables -t raw -I OUTPUT -j DROP
        docker pause "$0"
        """);

    public Task RestoreZoneAsync(string zone) => ForWorkersAsync(zone, """docker restart -t 0 "$0" """);

    public async Task<string> LogsAsync() => (await Api
        .Kubectl("logs", "-n", Installation.Namespace, "-l", "app.kubernetes.io/name", "--all-containers", "--prefix", "--tail=100")
        .RunAsync()).ToString();

    public ValueTask DisposeAsync()
    {
        Api.Dispose();
        return ValueTask.CompletedTask;
    }

    private async Task ForWorkersAsync(string zone, string script)
    {
        foreach (var worker in await Api.ListAsync($"/api/v1/nodes?labelSelector={ICluster.ZoneLabel}={zone}"))
            await new ChildProgram("sh", "-ec", script, worker.Name()).SucceedAsync();
    }
}
