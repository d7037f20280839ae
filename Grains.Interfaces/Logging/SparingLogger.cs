using Microsoft.Extensions.DependencyInjection;

namespace OrleansKv.Logging;

/// <summary>
/// Logs a trouble that repeats with each request, call or round once, and then once a minute how often it came meanwhile. Troubles are the same when their event is, the kind of their
/// exception, and the node or file that they name. What is below the level of a warning passes as it is.
/// </summary>
/// <typeparam name="T">Whose log it is.</typeparam>
/// <param name="log">Where it is logged.</param>
/// <param name="time">The time.</param>
internal sealed class SparingLogger<T>(ILogger log, TimeProvider time) : ILogger<T>
{
    /// <summary>How long a trouble is only counted after it was logged.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly Dictionary<Trouble, Repeats> _known = [];

    /// <inheritdoc/>
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => log.BeginScope(state);

    /// <inheritdoc/>
    public bool IsEnabled(LogLevel logLevel) => log.IsEnabled(logLevel);

    /// <inheritdoc/>
    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (logLevel >= LogLevel.Warning)
        {
            var trouble = new Trouble(eventId.Id, exception?.GetType(), SubjectOf(state));
            lock (_known)
            {
                if (_known.TryGetValue(trouble, out var repeats))
                {
                    repeats.Count++;
                    repeats.LogLast = count => log.Log(logLevel, eventId, state, exception, (state, exception) => $"{formatter(state, exception)} ({count} more like it within a minute)");
                    return;
                }

                _known[trouble] = new Repeats(time.CreateTimer(_ => EndInterval(trouble), null, Interval, Timeout.InfiniteTimeSpan));
            }
        }

        log.Log(logLevel, eventId, state, exception, formatter);
    }

    /// <summary>Says how often a trouble came since it was logged; one that did not is forgotten.</summary>
    private void EndInterval(Trouble trouble)
    {
        Action<int>? logLast;
        int count;
        lock (_known)
        {
            if (!_known.TryGetValue(trouble, out var repeats)) return;
            (logLast, count) = (repeats.LogLast, repeats.Count);
            (repeats.LogLast, repeats.Count) = (null, 0);
            if (count > 0) repeats.Timer.Change(Interval, Timeout.InfiniteTimeSpan);
            else if (_known.Remove(trouble)) repeats.Timer.Dispose();
        }

        logLast?.Invoke(count);
    }

    private static string? SubjectOf<TState>(TState state) => state is IReadOnlyList<KeyValuePair<string, object?>> values
        ? values.FirstOrDefault(static value => value.Key is "Node" or "Peer" or "Target" or "Segment").Value?.ToString()
        : null;

    private readonly record struct Trouble(int Event, Type? Exception, string? Subject);

    private sealed class Repeats(ITimer timer)
    {
        public ITimer Timer => timer;

        public int Count { get; set; }

        public Action<int>? LogLast { get; set; }
    }
}

/// <summary>Chooses whose log is a <see cref="SparingLogger{T}"/>.</summary>
internal static class SparingLoggerExtensions
{
    /// <summary>For a class whose warnings can come with each request, call or round.</summary>
    /// <typeparam name="T">The class, as it has itself given an <see cref="ILogger{T}"/>.</typeparam>
    /// <param name="services">Has a <see cref="TimeProvider"/>.</param>
    public static IServiceCollection LogSparingly<T>(this IServiceCollection services) => services.AddSingleton<ILogger<T>>(
        static provider => new SparingLogger<T>(new Logger<T>(provider.GetRequiredService<ILoggerFactory>()), provider.GetRequiredService<TimeProvider>()));
}
