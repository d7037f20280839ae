using Microsoft.AspNetCore.Connections;
using OrleansKv.Access;
using OrleansKv.Admission.Gate;
using OrleansKv.Client.Api;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Export;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Client.Api.Hosting.Connections;
using OrleansKv.Commands.Processes;
using OrleansKv.Coordination;
using OrleansKv.Hosting;
using OrleansKv.Node.Hosting;
using OrleansKv.Node.Stores;
using OrleansKv.Security;

namespace OrleansKv.Commands.Up;

/// <summary>A cluster and its front door, running.</summary>
internal sealed class UpApplication(UpCluster cluster, WebApplication frontDoor, string store) : IAsyncDisposable
{
    private const int SpareThreads = 1;

    /// <summary>Requests under way when a stop is asked for get this long.</summary>
    private static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(2);

    /// <summary>Then the nodes stop, and in the end there is nobody left to hand anything over to: what Orleans still does for that is broken off.</summary>
    private static readonly TimeSpan HandOverTime = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan DatabaseTime = TimeSpan.FromSeconds(15);

    /// <summary>The nodes' stores, for people.</summary>
    public string Store => store;

    public UpCluster Cluster => cluster;

    /// <summary>The administrator's access key; null where everybody may do everything.</summary>
    public string? Key { get; private init; }

    /// <summary>Where it is kept; null: nowhere.</summary>
    public string? KeyFile { get; private init; }

    /// <summary>Whether everybody needs an access key: the data may have some from an earlier start.</summary>
    public bool NeedsKey { get; private set; }

    /// <summary>The nodes that run.</summary>
    public ImmutableArray<string> Nodes => Cluster.Running;

    /// <summary>What a person has to know of its certificate; null where there is nothing to know.</summary>
    public string? CertificateNote { get; private set; }

    public string[] Urls => [.. frontDoor.Urls];

    /// <summary>The first one, by the name that certificates of one's own machine have.</summary>
    public string Url => Urls[0].Replace("https://127.0.0.1:", "https://localhost:", StringComparison.Ordinal);

    /// <remarks><paramref name="map"/>: endpoints to map beside the API's, on the same server.</remarks>
    public static async Task<UpApplication> StartAsync(UpSettings settings, CancellationToken cancellationToken, Action<WebApplication>? map = null)
    {
        // The pool begins with a thread for each core. One more keeps the cores busy while a thread reads or writes the silos' tables.
        ThreadPool.GetMinThreads(out var workers, out var ports);
        ThreadPool.SetMinThreads(Math.Max(workers, Environment.ProcessorCount + SpareThreads), ports);
        var options = new KvNodeOptions { Members = UpCluster.Members(settings.Nodes) };
        options = settings.Configure?.Invoke(options) ?? options;
        // Keys stay in force, also when the next start does not ask for them.
        if (settings.HasKeys || File.Exists(UpKey.FileOf(settings.Store)))
            options = options with { Access = new AccessOptions { AdminKey = UpKey.Read(settings.Store) } };
        options = options with { Access = options.Access.WithPeerKey() };
        if (settings.Port != 0 && !NodePorts.IsFree(settings.Port)) throw Taken(settings.Port);
        await settings.Store.CheckUnusedAsync();
        var later = settings.Store.Check([.. options.Members.Select(static member => member.Node)]);
        var cluster = new UpCluster(options, settings.Store, settings.HasFaults, later, settings.Redis.Port);
        var frontDoor = FrontDoor(settings, options.Coordination, cluster);
        map?.Invoke(frontDoor);
        var up = new UpApplication(cluster, frontDoor, settings.Store.Describe()) { Key = options.Access.AdminKey, KeyFile = UpKey.FileOf(settings.Store) };
        try
        {
            if (settings.IsHttps && frontDoor.Services.GetService<RenewedCertificate>() is null)
            {
                up.CertificateNote = await DevelopmentCertificate.PrepareAsync(cancellationToken)
                    ? ".NET's development certificate, which this machine trusts"
                    : $".NET's development certificate. Have this machine trust it: {DevelopmentCertificate.TrustCommand}";
            }

            if (settings.Redis.Port > 0) cluster.UseRedis(new(settings.Redis with { Tls = settings.IsHttps }, frontDoor.Services));
            await cluster.StartAsync(cancellationToken);
            await frontDoor.StartAsync(cancellationToken);
            await up.WarmUpAsync(cancellationToken);
            return up;
        }
        catch (Exception exception)
        {
            var isToldToStop = frontDoor.Lifetime.ApplicationStopping.IsCancellationRequested;
            await up.DisposeAsync();
            if (isToldToStop && StopSignals.IsCancellation(exception)) throw new IOException("It was told to stop.", exception);
            if (exception.InnerException is AddressInUseException) throw Taken(settings.Port);
            throw;
        }
    }

    /// <exception cref="IOException">The front door has stopped, because it would be open to other machines.</exception>
    public async Task WaitForShutdownAsync(CancellationToken cancellationToken)
    {
        await frontDoor.WaitForShutdownAsync(cancellationToken);
        if (frontDoor.Services.GetService<ProtectedDoor>()?.Refusal is { } refusal) throw new IOException(refusal);
    }

    public async ValueTask DisposeAsync()
    {
        await Cluster.StopRedisAsync(DrainTime);
        await frontDoor.DisposeAsync();
        using var patience = new CancellationTokenSource(HandOverTime);
        await Cluster.StopAsync(patience.Token);
        await Cluster.DisposeAsync();
    }

    private static IOException Taken(int port) => new($"Port {port} is taken. Choose another one with --port, or 0 for any free one.");

    /// <summary>
    /// Reads the properties of some bucket once through every node: what the first request has to load and compile can take longer on a busy machine than
    /// a replica may, and that should not be the first client's failure.
    /// What the reads answer does not matter: they are refused where the data has access keys.
    /// </summary>
    private async Task WarmUpAsync(CancellationToken cancellationToken)
    {
        var coordinators = frontDoor.Services.GetRequiredService<ICoordinators>();
        if (Key is not null) RequestContext.Set(PresentedKey.ContextName, Key);
        foreach (var node in Nodes) await TryAsync(() => coordinators.GetBucketAsync(node, cancellationToken).AsTask());
        var answers = frontDoor.Services.GetRequiredService<AccessAnswers>();
        await TryAsync(async () => NeedsKey = (await answers.FindAsync(null, cancellationToken)).State == AccessState.On);

        // Until the nodes have created database 0, a write over HTTP would take its name for a plain bucket.
        var first = cluster.Redis is [var redis, ..] ? $"{redis.Options.BucketPrefix}0" : null;
        for (var waited = Stopwatch.StartNew(); first is not null && waited.Elapsed < DatabaseTime; await Task.Delay(50, cancellationToken))
        {
            BucketResult? found = null;
            await TryAsync(async () => found = await coordinators.GetBucketAsync(first, cancellationToken));
            if (found is null or { Properties.Consistency: Consistency.Linearizable }) break;
        }

        static async Task TryAsync(Func<Task> ask)
        {
            try
            {
                await ask();
            }
            catch (Exception exception) when (
                exception is AccessRefusedException or OrleansException or TimeoutException or ClusterUnavailableException)
            {
                // Requests fail alike if it lasts, and say so.
            }
        }
    }

    private static void AddHttps(WebApplicationBuilder builder)
    {
        builder.WebHost.UseKestrelHttpsConfiguration();
        try
        {
            DoorHttps.Add(builder);
        }
        catch (ArgumentException exception)
        {
            throw new IOException(exception.Message, exception);
        }
    }

    /// <summary>Kestrel's endpoints, from the environment or from appsettings.json, replace the address on loopback.</summary>
    /// <exception cref="IOException">The cluster is new, and would be open to other machines.</exception>
    private static void Protect(WebApplicationBuilder builder, UpSettings settings)
    {
        builder.Services.AddSingleton(new DoorAccessSettings { OpenToAnyone = settings.IsOpenToAnyone });
        if (settings.HasKeys || settings.IsOpenToAnyone || DoorAddresses.FindExposed(builder.Configuration) is not { } exposed) return;
        var (store, refusal) = (settings.Store, ProtectedMode.Refusal(exposed, "Start with --keys"));
        if (store.Kind == StoreKind.Memory || (store.Kind == StoreKind.Log && !store.Data.Exists)) throw new IOException(refusal);
        ProtectedDoor.AddTo(builder.Services, refusal);
    }

    private static WebApplication FrontDoor(UpSettings settings, CoordinationOptions coordination, UpCluster cluster)
    {
        var builder = WebApplication.CreateSlimBuilder([FrontDoorConfiguration.ReadOnce]);
        UpLogging.Configure(builder.Logging);
        OtlpExport.AddTo(builder);
        var url = $"{(settings.IsHttps ? "https" : "http")}://127.0.0.1:{settings.Port}";
        builder.WebHost.UseUrls(settings.OtherUrl is null ? [url] : [url, settings.OtherUrl]);
        if (settings.IsHttps || settings.OtherUrl is not null) AddHttps(builder);
        builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = DrainTime);
        builder.Services.CheckHostsOfBrowsersOnly();
        if (cluster.HasFaults)
        {
            builder.Services.AddFailover(new FailoverOptions());
            builder.UseOrleansClient(cluster.Connect);
        }
        else
        {
            builder.Services.AddSingleton<ICoordinators>(new LocalCoordinators(cluster)).AddSingleton(cluster.Admission);
            builder.Services.AddSingleton(LocalGrains.Of(() => cluster.EntryFrom(0)?.Grains ?? throw new InvalidOperationException("No node is running.")));
        }
        builder.Services.AddKvServer(settings.Api ?? new ApiOptions { MaxValueBytes = coordination.MaxValueBytes });
        Protect(builder, settings);
        BudgetedListeners.AddTo(builder.Services);
        var app = builder.Build();
        app.MapKvApi();
        app.MapKvPage();
        NodeControl.Map(app, cluster);
        return app;
    }
}

/// <summary>The certificate for localhost that the .NET SDK makes for each developer. Kestrel finds it by itself.</summary>
internal static class DevelopmentCertificate
{
    /// <summary>How to have browsers and other programs of this user take it.</summary>
    public const string TrustCommand = "dotnet dev-certs https --trust";

    /// <summary>Makes it where it is missing. Returns whether this user's programs trust it.</summary>
    /// <exception cref="IOException">There is none, and none can be made; the message says why.</exception>
    public static async Task<bool> PrepareAsync(CancellationToken cancellationToken)
    {
        var (code, said) = await RunAsync([], cancellationToken);
        if (code != 0 && Programs.IsSelfContained)
            throw new IOException($"""
                --https needs a certificate. Make one, and set these two environment variables. Clients must trust certs/ca.crt.
                  {TypedCommand.Name} certs certs --nodes localhost
                  {Export("Path", "tls.crt")}
                  {Export("KeyPath", "tls.key")}
                """);
        return code == 0
            ? (await RunAsync(["--check", "--trust"], cancellationToken)).Code == 0
            : throw new IOException(
                $"--https needs a certificate, and 'dotnet dev-certs https' could make none: {said} "
                + "docs/operate/tls.md tells how to use one of your own.");
    }

    private static string Export(string setting, string file) =>
        $"{(OperatingSystem.IsWindows() ? "$env:" : "export ")}Kestrel__Certificates__Default__{setting}='certs/localhost/{file}'";

    private static Task<(int Code, string Said)> RunAsync(string[] arguments, CancellationToken cancellationToken) =>
        Programs.RunAsync(Programs.Piped("dotnet", ["dev-certs", "https", .. arguments]), cancellationToken);
}
