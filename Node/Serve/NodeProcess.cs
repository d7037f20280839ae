using System.Net.Sockets;
using Npgsql;
using OrleansKv.Client.Api.Clustering;
using OrleansKv.Client.Api.Export;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Client.Api.Hosting.Connections;
using OrleansKv.Node.Hosting;
using OrleansKv.Node.Stores;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Node.Serve;

/// <summary>One node and its front door, as a process of their own.</summary>
internal static class NodeProcess
{
    /// <summary>It ran until it was told to stop.</summary>
    public const int Stopped = 0;

    /// <summary>It could not start, or another process has its name.</summary>
    public const int NotStarted = 1;

    /// <summary>It is configured wrongly.</summary>
    public const int Misconfigured = 2;

    /// <summary>It ended by itself: its store failed, or it was removed from the cluster.</summary>
    public const int Ended = 3;

    /// <summary>Its silo failed, or with AdoNet clustering the others had declared it dead. To be started again.</summary>
    public const int DeclaredDead = 4;

    /// <summary>What a stop that is to end now may still take.</summary>
    private static readonly TimeSpan LastMoment = TimeSpan.FromSeconds(1);

    /// <summary>Runs until it is told to stop. Returns how it ended; a reason goes to <paramref name="error"/>.</summary>
    /// <param name="args">Settings.</param>
    /// <param name="flags">The short flags.</param>
    /// <param name="hasParent">Whether the process that started it tells it what to do: <see cref="ParentLink"/>.</param>
    /// <param name="run">The run of <c>kv up</c> that it belongs to; null: none.</param>
    /// <param name="error">Where reasons go.</param>
    /// <param name="cancellationToken">Stops it.</param>
    public static async Task<int> RunAsync(
        string[] args, ServeFlags flags, bool hasParent, string? run, TextWriter error, CancellationToken cancellationToken)
    {
        WebApplicationBuilder builder;
        var network = hasParent ? new SeverableNetwork() : null;
        ServeSettings settings;
        bool isSingle;
        IDisposable? exporting;
        try
        {
            flags.CheckOthers(args);
            builder = ProgramSettings.CreateBuilder(args, error);
            flags.ApplyTo(builder.Configuration);
            if (!hasParent) SettingSlips.Check<ServeSettings>(builder.Configuration, error);
            isSingle = SingleNode.TryApplyTo(builder.Configuration);
            settings = ServeConfiguration.Read(builder.Configuration);
            if (isSingle) settings = SingleNode.Protect(settings);
            Add(builder, settings);
            if (flags.ReadIdentity() is { } identity) builder.Services.AddSingleton(identity);
            ServeProtection.Add(builder, settings);
            ServeSilo.Add(builder, settings, network, run, (code, reason) => End(error, code, reason));
            if (settings.Redis.Port > 0) AddRedis(builder, settings);
            else NodeRedis.AddNames(builder.Services, settings.Redis);
            exporting = OtlpExport.Start(settings.Api.Meters, settings.Node.Name);
        }
        catch (Exception exception) when (exception is ArgumentException or InvalidOperationException or IOException)
        {
            await error.WriteLineAsync(exception.Message);
            return Misconfigured;
        }

        using var export = exporting;
        OtlpExport.AddTo(builder);
        using var signals = new StopSignals();
        if (hasParent)
        {
            UpLogging.ConfigureChild(builder.Logging);
            builder.Services.AddSingleton<IHostLifetime, LedLifetime>();
            builder.Services.CheckHostsOfBrowsersOnly();
        }
        else
        {
            signals.AddTo(builder.Services);
        }

        // The silo's errors count from the end of its start: a start that fails is told in a sentence.
        var started = CancellationToken.None;
        builder.Logging.AddFilter("Orleans.Runtime.Silo", level => level >= LogLevel.Error && started.IsCancellationRequested);
        BudgetedListeners.AddTo(builder.Services);
        await using var app = builder.Build();
        started = app.Lifetime.ApplicationStarted;
        if (settings.Node.BatchScheduling)
            app.Lifetime.ApplicationStarted.Register(() => ThreadScheduling.UseBatches(app.Lifetime.ApplicationStopping));
        NodeUrl.OfferOnStart(app, settings.Node);
        if (isSingle) SingleNode.Announce(app, settings);
        app.MapKvApi();
        app.MapKvPage();
        if (network is null) return await RunAsync(app, null, settings.Node.StopTimeout, error, signals.Token, cancellationToken);
        return await RunAsync(app, new ParentLink(app.Services, network, new StreamReader(Console.OpenStandardInput()), Console.Out), settings.Node.StopTimeout, error, cancellationToken);
    }

    private static void Add(WebApplicationBuilder builder, ServeSettings settings)
    {
        if (settings.Clustering.Kind == SiloClustering.AdoNet) builder.Services.AddClusteringWatch(settings.Clustering.ConnectionString!);
        builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = settings.Node.StopTimeout);
        builder.Services.AddKvServer(settings.Api);
        // A start that fails is told in a sentence, not in a stack.
        builder.Logging.AddFilter("Microsoft.Extensions.Hosting.Internal.Host", LogLevel.None);
        FrontDoorApplication.UseDefaultUrl(builder);
        DoorHttps.Add(builder);
        NodeTuning.AddTo(builder);
    }

    private static void AddRedis(WebApplicationBuilder builder, ServeSettings settings)
    {
        if (settings.Redis.UsesTls) DoorHttps.AddCertificate(builder);
        NodeRedis.Add(builder.Services, settings.Redis, settings.Coordination, hasDisk: settings.Store.Kind != StoreKind.Memory);
    }

    private static async Task<int> RunAsync(WebApplication app, ParentLink? parent, TimeSpan stopTimeout, TextWriter error, params CancellationToken[] stops)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(stops);
        app.Lifetime.ApplicationStopping.Register(() => _ = EndInTimeAsync(stopTimeout, stop.IsCancellationRequested ? Stopped : Ended, error));
        // Also during the start, whose steps may ignore the token.
        await using var stopping = stop.Token.Register(app.Lifetime.StopApplication);
        var started = new TaskCompletionSource();
        _ = parent?.RunAsync(started.Task).ContinueWith(_ => stop.Cancel(), TaskScheduler.Default);
        try
        {
            await app.WaitForClusteringAsync(OrleansSchema.Silo, stop.Token);
            await app.StartAsync(stop.Token);
        }
        catch (Exception exception) when (StopSignals.IsCancellation(exception))
        {
            return stop.IsCancellationRequested ? Stopped : await EndedAsync(parent, error);
        }
        catch (Exception exception) when (exception is InvalidOperationException or NpgsqlException || StartFailure.ReasonOf(exception) is not null)
        {
            await error.WriteLineAsync($"Could not start: {(StartFailure.ReasonOf(exception) ?? exception).Message}");
            if (parent is not null) await parent.TellRemovalAsync();
            return NotStarted;
        }
        catch (Exception exception) when (exception.GetBaseException() is SocketException socket)
        {
            await error.WriteLineAsync(
                $"Could not start: {socket.Message}. The node can listen only at addresses of this machine: see --address, "
                + "Kv:Node:BindAddress and the URLs.");
            return NotStarted;
        }

        started.SetResult();
        await app.WaitForShutdownAsync(stop.Token);
        if (stop.IsCancellationRequested) return Stopped;
        return await EndedAsync(null, error);
    }

    /// <summary>
    /// Ends the process when it has not come to its end in time: Orleans tries for two minutes to tell a database that is away, and whoever waits would kill it. Its store recovers from its log.
    /// </summary>
    private static async Task EndInTimeAsync(TimeSpan stopTimeout, int code, TextWriter error)
    {
        await Task.Delay(stopTimeout + LastMoment);
        await error.WriteLineAsync($"It could not stop in order within {stopTimeout.TotalSeconds:0} s, and ends now. The others notice that it is gone.");
        Environment.Exit(code);
    }

    /// <param name="parent">Who is to know of a removal, while it waits for the start.</param>
    /// <param name="error">Where reasons go.</param>
    private static async Task<int> EndedAsync(ParentLink? parent, TextWriter error)
    {
        await error.WriteLineAsync("The node has ended by itself: its store failed, or it was removed from the cluster. Its log says which.");
        if (parent is not null) await parent.TellRemovalAsync();
        return Ended;
    }

    /// <summary>At once: the others go on without it, and what it would still do in order could only be wrong. Its store recovers from its log.</summary>
    private static void End(TextWriter error, int code, string reason)
    {
        error.WriteLine(reason);
        Environment.Exit(code);
    }
}

/// <summary>
/// What the process that started a node tells it: a word a line on the standard input, each answered with <see cref="Done"/> on the standard output. The end of the input stops the node, so that it does not
/// outlive that process.
/// </summary>
internal sealed class ParentLink(IServiceProvider services, SeverableNetwork network, TextReader input, TextWriter output)
{
    /// <summary>Cuts the node off from the others.</summary>
    public const string Cut = "cut";

    /// <summary>Mends that.</summary>
    public const string Heal = "heal";

    /// <summary>Is followed by the two lists of <see cref="SeverableNetwork.CutLinks"/>, with commas between the ports.</summary>
    public const string CutLinks = "links";

    /// <summary>Is answered when client requests may enter through the node.</summary>
    public const string Ready = "ready";

    /// <summary>The answer; also said once when the node has started.</summary>
    public const string Done = "done";

    private const string Removed = "removed ";

    /// <summary>The version of the ring that has removed the node, when it says so instead of <see cref="Done"/>; null for any other line.</summary>
    public static long? RemovalIn(string? line) =>
        line?.StartsWith(Removed, StringComparison.Ordinal) == true && long.TryParse(line.AsSpan(Removed.Length), CultureInfo.InvariantCulture, out var version) ? version : null;

    /// <summary>Says that the node does not start because it was removed from the cluster, if that is so.</summary>
    public async Task TellRemovalAsync()
    {
        var node = services.GetRequiredService<ILocalSiloDetails>().Name;
        if (RemovedNode.Find(services.GetRequiredService<CurrentRing>().Snapshot, node) is { } removed)
            await output.WriteLineAsync(string.Create(CultureInfo.InvariantCulture, $"{Removed}{removed.Version}"));
    }

    /// <summary>Answers once the node has started. Returns when the input ends, also if that happens during the start.</summary>
    public async Task RunAsync(Task started)
    {
        var next = ReadWordAsync();
        if (await Task.WhenAny(started, next) == next && await next is null) return;
        await started;
        await output.WriteLineAsync(Done);
        for (; await next is { } word; next = ReadWordAsync())
        {
            if (word == Cut) network.Cut();
            if (word == Heal) network.Heal();
            if (word.Split(' ') is [CutLinks, var to, var from]) network.CutLinks(Ports(to), Ports(from));
            if (word == Ready) await NodeReadiness.WaitAsync(services, services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping);
            await output.WriteLineAsync(Done);
        }
        network.Heal();
        network.CutLinks([], []);
    }

    private static int[] Ports(string list) => [.. list.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(int.Parse)];

    /// <summary>A read of the console blocks its thread, even an asynchronous one. The pool has too few threads for that.</summary>
    private Task<string?> ReadWordAsync() =>
        Task.Factory.StartNew(input.ReadLine, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
