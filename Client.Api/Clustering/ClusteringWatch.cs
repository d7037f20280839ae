using Npgsql;
using OrleansKv.Logging;

namespace OrleansKv.Client.Api.Clustering;

/// <summary>
/// Looks every few seconds whether the clustering database answers, and says when it ceases to and when it is back. A cluster that runs goes on without: silos that are there stay, and only who comes
/// or dies meanwhile is not noted.
/// </summary>
internal sealed class ClusteringWatch : BackgroundService
{
    /// <summary>The time between two looks.</summary>
    internal static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly ClusteringDatabase _database;
    private readonly ClusteringState _state;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;

    /// <summary>Made by the application's services.</summary>
    public ClusteringWatch(ClusteringDatabase database, ClusteringState state, TimeProvider time, ILogger<ClusteringWatch> logger)
    {
        (_database, _state, _time, _logger) = (database, state, time, logger);
        ApiMeter.Meter.CreateObservableGauge("kv.clustering.database.up", () => state.Failure is null ? 1 : 0, "1", "1 while the clustering database takes writes, else 0.");
    }

    /// <summary>
    /// Returns when the database answers and has the schema that is needed, saying meanwhile what it waits for. What is missing is made.
    /// </summary>
    /// <exception cref="InvalidOperationException">Something is missing and cannot be made; the message says what, and what to do.</exception>
    /// <exception cref="OperationCanceledException">It was told to stop.</exception>
    public static async Task WaitAsync(ClusteringDatabase database, IReadOnlyList<SchemaPart> parts, TimeProvider time, ILogger logger, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                var report = await database.CheckAsync(parts, cancellationToken);
                // A front door without a node only reads, once the schema is there.
                if (report.Missing.Count > 0 || parts != OrleansSchema.Client) await database.PingAsync(cancellationToken);
                if (report.Missing.Count > 0) report = await MakeAsync(database, parts, report, cancellationToken);
                if (report.Changed.Count > 0) logger.ClusteringQueriesChanged(database.Place, string.Join(", ", report.Changed));
                return;
            }
            catch (Exception exception) when (IsPassing(exception))
            {
                logger.ClusteringDatabaseAwaited(database.Place, exception.Message, Interval);
                await Task.Delay(Interval, time, cancellationToken);
            }
        }
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(Interval, _time);
        try
        {
            do await LookAsync(stoppingToken);
            while (await timer.WaitForNextTickAsync(stoppingToken));
        }
        catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
        {
            // It stops.
        }
    }

    private static async Task<SchemaReport> MakeAsync(
        ClusteringDatabase database, IReadOnlyList<SchemaPart> parts, SchemaReport before, CancellationToken cancellationToken)
    {
        try
        {
            await database.MakeAsync(parts, cancellationToken);
        }
        catch (PostgresException exception) when (exception.SqlState == PostgresErrorCodes.InsufficientPrivilege)
        {
            var why = $"This user may not make them ({exception.MessageText}): infra/postgres/schema.sh apply does, as one who may.";
            throw Lacking(database, before, why);
        }

        var after = await database.CheckAsync(parts, cancellationToken);
        if (after.Missing.Count == 0) return after;
        throw Lacking(database, after, "They belong to what is there, which is left as it is: restore them.");
    }

    private static InvalidOperationException Lacking(ClusteringDatabase database, SchemaReport report, string remedy) =>
        new(string.Join(
            Environment.NewLine,
            [$"The clustering database ({database.Place}) lacks parts of Orleans' schema:", .. report.Missing.Select(static part => $"  {part}"), remedy]));

    private async Task LookAsync(CancellationToken stoppingToken)
    {
        try
        {
            await _database.PingAsync(stoppingToken);
            if (_state.Failure is null) return;
            _state.Failure = null;
            _logger.ClusteringDatabaseBack(_database.Place);
        }
        catch (NpgsqlException exception)
        {
            var isNews = _state.Failure is null;
            var problem = exception is ReadOnlyDatabaseException ? "takes no writes" : "does not answer";
            _state.Failure = $"the clustering database ({_database.Place}) {problem}: {exception.Message}";
            if (isNews) _logger.ClusteringDatabaseAway(_database.Place, exception.Message);
        }
    }

    /// <summary>What a server says that is away, starts, or stops; a wrong password or a missing database is none of these.</summary>
    private static bool IsPassing(Exception exception) =>
        exception is NpgsqlException { IsTransient: true }
        || exception.InnerException is System.Net.Sockets.SocketException or TimeoutException
        // None of several hosts is the primary. Npgsql has no type or code for that.
        || exception is NpgsqlException { Message: "No suitable host was found." }
        || (exception.InnerException is AggregateException hosts && hosts.InnerExceptions.Any(IsPassing));
}

/// <summary>Whether the clustering database answers, as far as this process knows. Read by health checks and metrics on any thread.</summary>
internal sealed class ClusteringState
{
    private volatile string? _failure;

    /// <summary>Why it cannot be used, for people; null while it can.</summary>
    public string? Failure
    {
        get => _failure;
        set => _failure = value;
    }
}

/// <summary>Adds the look at the clustering database to an application.</summary>
internal static class ClusteringExtensions
{
    /// <summary>Adds a watch over the clustering database, which health checks and metrics tell of.</summary>
    public static IServiceCollection AddClusteringWatch(this IServiceCollection services, string connectionString)
    {
        services.AddSingleton(_ => new ClusteringDatabase(connectionString));
        services.AddSingleton<ClusteringState>();
        services.AddHostedService<ClusteringWatch>();
        return services;
    }

    /// <summary>Returns when the clustering database answers and has the schema that is needed; at once where there is none.</summary>
    /// <exception cref="InvalidOperationException">Parts of the schema are missing; the message says which.</exception>
    /// <exception cref="OperationCanceledException">It was told to stop.</exception>
    public static Task WaitForClusteringAsync(this WebApplication app, IReadOnlyList<SchemaPart> parts, CancellationToken cancellationToken)
    {
        if (app.Services.GetService<ClusteringDatabase>() is not { } database) return Task.CompletedTask;
        var time = app.Services.GetRequiredService<TimeProvider>();
        var log = new SparingLogger<ClusteringWatch>(app.Services.GetRequiredService<ILogger<ClusteringWatch>>(), time);
        return ClusteringWatch.WaitAsync(database, parts, time, log, cancellationToken);
    }
}
