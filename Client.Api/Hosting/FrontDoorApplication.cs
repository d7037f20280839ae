using System.Net;
using Npgsql;
using Orleans.Configuration;
using OrleansKv.Admission.Gate;
using OrleansKv.Client.Api.Clustering;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Export;
using OrleansKv.Client.Api.Hosting.Connections;
using OrleansKv.Configuration;
using OrleansKv.Logging;
using OrleansKv.Security;
using OrleansKv.Seeds;

namespace OrleansKv.Client.Api.Hosting;

/// <summary>The front door as a web application of its own, which reaches the cluster as an Orleans client.</summary>
internal static class FrontDoorApplication
{
    /// <summary>Where it listens unless configured: on this machine only.</summary>
    private const string DefaultUrl = "http://127.0.0.1:8080";

    /// <summary>A self-contained archive has a native starter, and no dotnet.</summary>
    private static string Typed =>
        Path.GetFileName(Environment.ProcessPath) is { } name && name.StartsWith("OrleansKv.", StringComparison.Ordinal)
            ? name
            : "dotnet OrleansKv.Client.Api.dll";

    private static string Usage => $"""
        Runs an OrleansKv front door without a node, until it is told to stop.

        Usage:
          {Typed} [settings]   Runs the front door.
          {Typed} health       Checks the health of a running front door. health --help lists its options.

        Write a setting as --Kv:Clustering:Seeds=10.0.0.1, in appsettings.json, or in the environment (Kv__Clustering__Seeds).
        docs/reference/settings.md lists the settings.
        """;

    /// <summary>
    /// Runs until it is told to stop. Returns 0, 1 when it could not start, or 2 when it cannot be configured; the reason goes to
    /// <paramref name="error"/>. If the arguments ask for help, it only writes the usage to <paramref name="output"/>.
    /// </summary>
    public static async Task<int> RunAsync(string[] args, TextWriter output, TextWriter error)
    {
        // -h asks for help only if every other argument has an equals sign. Otherwise it may be a value, or have one.
        if (args.Contains("--help") || args.Where(static argument => !argument.Contains('=')).ToArray() is ["-h" or "-?"])
        {
            await output.WriteLineAsync(Usage);
            return 0;
        }

        WebApplicationBuilder builder;
        FrontDoorSettings settings;
        IDisposable? export;
        try
        {
            builder = ProgramSettings.CreateBuilder(args, error);
            SettingSlips.Check<FrontDoorSettings>(builder.Configuration, error);
            settings = FrontDoorConfiguration.Read(builder.Configuration);
            OrleansClientComposition.Add(builder, settings);
            builder.Services.AddFailover(settings.Failover).AddKvServer(settings.Api).AddSingleton(settings.Access);
            UseDefaultUrl(builder);
            if (!settings.Access.OpenToAnyone && DoorAddresses.FindExposed(builder.Configuration) is { } exposed)
                ProtectedDoor.AddTo(builder.Services, ProtectedMode.Refusal(exposed));
            DoorHttps.Add(builder);
            export = OtlpExport.Start(settings.Api.Meters);
        }
        catch (Exception exception) when (exception is ArgumentException or InvalidOperationException)
        {
            await error.WriteLineAsync(exception.Message);
            return 2;
        }

        OtlpExport.AddTo(builder);
        using (export) return await RunAsync(builder, settings, error);
    }

    private static async Task<int> RunAsync(WebApplicationBuilder builder, FrontDoorSettings settings, TextWriter error)
    {
        if (settings.Clustering.Kind == GatewayList.AdoNet) builder.Services.AddClusteringWatch(settings.Clustering.ConnectionString!);
        using var stop = new StopSignals();
        stop.AddTo(builder.Services);
        BudgetedListeners.AddTo(builder.Services);
        // The host's errors count from the end of its start: a start that fails is told in a sentence.
        var started = CancellationToken.None;
        builder.Logging.AddFilter(
            "Microsoft.Extensions.Hosting.Internal.Host", level => level >= LogLevel.Warning && started.IsCancellationRequested);
        await using var app = builder.Build();
        started = app.Lifetime.ApplicationStarted;
        var protection = app.Services.GetService<ProtectedDoor>();
        app.MapKvApi();
        app.MapKvPage();
        try
        {
            await app.WaitForClusteringAsync(OrleansSchema.Client, stop.Token);
            await app.RunAsync(stop.Token);
            return protection?.Refusal is { } refusal ? throw new OrleansConfigurationException(refusal) : 0;
        }
        catch (Exception exception) when (stop.Token.IsCancellationRequested && StopSignals.IsCancellation(exception))
        {
            // Told to stop while it still waited for the database, or the cluster.
            return 0;
        }
        catch (Exception exception) when (
            exception is InvalidOperationException or NpgsqlException or IOException or OrleansConfigurationException)
        {
            await error.WriteLineAsync($"Could not start: {exception.Message}");
            return 1;
        }
    }

    /// <summary>Has the web server listen on this machine only, unless it is told where to listen. A node's own front door does the same.</summary>
    internal static void UseDefaultUrl(WebApplicationBuilder builder)
    {
        if (!HasUrl(builder.Configuration)) builder.WebHost.UseUrls(DefaultUrl);
    }

    /// <summary>Images of .NET set ports; an empty value takes that back.</summary>
    internal static bool HasUrl(IConfiguration configuration) =>
        !string.IsNullOrEmpty(configuration["urls"])
        || !string.IsNullOrEmpty(configuration["http_ports"])
        || !string.IsNullOrEmpty(configuration["https_ports"])
        || configuration.GetSection("Kestrel:Endpoints").GetChildren().Any();
}

/// <summary>How this application reaches the cluster from a process of its own.</summary>
internal static class OrleansClientComposition
{
    /// <summary>How long to wait before the gateways are tried again.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(2);

    /// <summary>How soon silos that have come, or gone, are known.</summary>
    private static readonly TimeSpan RefreshPeriod = TimeSpan.FromSeconds(5);

    /// <summary>Adds the Orleans client.</summary>
    /// <exception cref="ArgumentException">A gateway cannot be used; the message names it.</exception>
    public static void Add(WebApplicationBuilder builder, FrontDoorSettings settings)
    {
        IPEndPoint[] gateways = [.. settings.Gateways.SelectMany(FrontDoorConfiguration.Resolve)];
        builder.UseOrleansClient(client =>
        {
            client.Configure<ClusterOptions>(cluster => (cluster.ClusterId, cluster.ServiceId) = (settings.ClusterId, settings.ServiceId));
            client.Configure<ClientMessagingOptions>(static messaging => messaging.MaxMessageBodySize = MessageSize.Most);
            client.Configure<GatewayOptions>(options => options.GatewayListRefreshPeriod = RefreshPeriod);
            if (settings.Clustering.Kind == GatewayList.AdoNet)
                client.UseAdoNetClustering(options => (options.Invariant, options.ConnectionString) = ("Npgsql", ClusteringDatabase.ForOrleans(settings.Clustering.ConnectionString!)));
            else if (settings.Clustering.Kind == GatewayList.Seeds)
                client.UseKvSeeds(settings.Clustering.Seeds!);
            else
                client.UseStaticClustering(gateways.Length > 0 ? gateways : [new IPEndPoint(IPAddress.Loopback, EndpointOptions.DEFAULT_GATEWAY_PORT)]);
            if (settings.Tls is { } tls) client.UseKvTls(tls);
            client.Services.LogSparingly<GatewayRetry>();
            client.Services.AddSingleton<IClientConnectionRetryFilter>(services =>
                new GatewayRetry(RetryDelay, services.GetRequiredService<ILogger<GatewayRetry>>()));
        });
        builder.Services.AddHostedService<LaneRenewal>();
    }

    /// <summary>Waits for a cluster that is not there yet, until the process is told to stop.</summary>
    private sealed class GatewayRetry(TimeSpan delay, ILogger<GatewayRetry> logger) : IClientConnectionRetryFilter
    {
        /// <summary>Nodes that are started together with this front door are there by then.</summary>
        private const int QuietAttempts = 5;

        private int _attempts;

        public async Task<bool> ShouldRetryConnectionAttempt(Exception exception, CancellationToken cancellationToken)
        {
            logger.GatewaysUnreachable(++_attempts > QuietAttempts ? LogLevel.Warning : LogLevel.Information, exception.Message, delay);
            await Task.Delay(delay, cancellationToken);
            return true;
        }
    }
}
