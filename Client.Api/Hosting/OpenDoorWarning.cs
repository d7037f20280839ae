using System.Net;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using OrleansKv.Access;
using OrleansKv.Client.Api.Access;
using OrleansKv.Security;

namespace OrleansKv.Client.Api.Hosting;

/// <summary>Warns once, after the start, of a front door that others than this machine reach, and that lets everybody in.</summary>
internal sealed class OpenDoorWarning(
    IServer server, AccessAnswers answers, IHostApplicationLifetime lifetime, TimeProvider time, ILogger<OpenDoorWarning> logger)
    : BackgroundService
{
    /// <summary>Until the cluster is there, nobody knows whether it has keys.</summary>
    private static readonly TimeSpan Look = TimeSpan.FromSeconds(5);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var registration = lifetime.ApplicationStarted.Register(started.SetResult);
        await started.Task.WaitAsync(stoppingToken);
        var addresses = server.Features.Get<IServerAddressesFeature>()?.Addresses ?? [];
        if (addresses.FirstOrDefault(static address => !IsLoopback(address)) is not { } open)
            return;
        while (true)
        {
            try
            {
                var answer = await answers.FindAsync(null, stoppingToken);
                if (answer.State == AccessState.Off)
                    logger.OpenToAll(open);
                if (answer.State != AccessState.Unknown)
                    return;
            }
            catch (Exception) when (!stoppingToken.IsCancellationRequested)
            {
                // Requests fail alike, and say so. A warning must not end the process.
            }
            await Task.Delay(Look, time, stoppingToken);
        }
    }

    internal static bool IsLoopback(string address)
    {
        // Kestrel's "http://*:80" and "http://+:80" are no URIs.
        var host = BindingAddress.Parse(address).Host;
        return host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
            || (IPAddress.TryParse(host.Trim('[', ']'), out var ip) && IPAddress.IsLoopback(ip))
            || host.StartsWith("unix:", StringComparison.Ordinal);
    }
}
