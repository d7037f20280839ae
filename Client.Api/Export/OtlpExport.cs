using System.Diagnostics.Tracing;
using System.Globalization;
using System.Net;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection.Extensions;
using OpenTelemetry;
using OpenTelemetry.Logs;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;
using OrleansKv.Logging;

namespace OrleansKv.Client.Api.Export;

/// <summary>
/// Sends the traces, metrics and logs of this process to an OpenTelemetry collector when a variable names one. OpenTelemetry's
/// packages read the variables, and are not even loaded without an address.
/// </summary>
internal static class OtlpExport
{
    /// <summary>The variable with the collector's address for all signals.</summary>
    private const string Variable = "OTEL_EXPORTER_OTLP_ENDPOINT";

    private const string ServiceName = "orleanskv";

    /// <summary>What the last batches get when the process ends, so that a collector that is away does not hold it up.</summary>
    private const int LastMomentMilliseconds = 1_000;

    /// <summary>For the logs of all hosts of this process; null when they are not sent.</summary>
    private static ILoggerProvider? _logs;

    private static bool _isRunning;

    /// <summary>Begins; null when no collector is named. What it returns sends the rest when disposed of.</summary>
    /// <param name="meters">Whose metrics are sent.</param>
    /// <param name="instance">What tells this process from others of the service; null: a random name.</param>
    /// <exception cref="ArgumentException">The collector's address cannot be used.</exception>
    public static IDisposable? Start(IReadOnlyList<string> meters, string? instance = null)
    {
        var signals = new Signals(IsExported("TRACES"), IsExported("METRICS"), IsExported("LOGS"));
        return signals == default ? null : new Running(signals, meters, instance);
    }

    /// <summary>A signal is sent if it has an address, its own or the common one, and is not turned off.</summary>
    private static bool IsExported(string signal) =>
        !string.Equals(Environment.GetEnvironmentVariable($"OTEL_{signal}_EXPORTER"), "none", StringComparison.OrdinalIgnoreCase)
        && (HasAddress($"OTEL_EXPORTER_OTLP_{signal}_ENDPOINT") || HasAddress(Variable));

    private static bool HasAddress(string variable)
    {
        if (Environment.GetEnvironmentVariable(variable) is not { Length: > 0 } address) return false;
        if (!Uri.TryCreate(address, UriKind.Absolute, out var url) || url.Scheme is not ("http" or "https"))
            throw new ArgumentException($"{variable} is '{address}'; it must be an address with http or https.");
        return true;
    }

    /// <summary>Has a host's logs sent too, however often it is called.</summary>
    public static void AddTo(ILoggingBuilder logging)
    {
        if (_logs is { } logs) logging.Services.TryAddEnumerable(ServiceDescriptor.Singleton(logs));
    }

    /// <summary>Has a host's logs sent too, and the host say in them when the collector cannot be reached.</summary>
    public static void AddTo(WebApplicationBuilder builder)
    {
        if (!_isRunning) return;
        AddTo(builder.Logging);
        builder.Services.LogSparingly<ExportTroubles>().AddHostedService<ExportTroubles>();
    }

    private readonly record struct Signals(bool Traces, bool Metrics, bool Logs);

    private sealed class Running : IDisposable
    {
        private readonly OpenTelemetrySdk _sdk;

        [MethodImpl(MethodImplOptions.NoInlining)]
        public Running(Signals signals, IReadOnlyList<string> meters, string? instance)
        {
            // The exporter's headers may hold a secret, and its client cannot be replaced. Without an address, this proxy is none.
            HttpClient.DefaultProxy = new WebProxy();
            _sdk = OpenTelemetrySdk.Create(builder =>
            {
                // What the variables say counts more than these names.
                builder.ConfigureResource(resource => resource.Clear()
                    .AddService(ServiceName, serviceInstanceId: instance).AddTelemetrySdk().AddEnvironmentVariableDetector());
                builder.WithTracing(static traces => traces.AddSource("OrleansKv", "Microsoft.AspNetCore"));
                builder.WithMetrics(metrics => metrics.AddMeter([.. meters]));
                builder.WithLogging(null, static logs => logs.IncludeFormattedMessage = true);
                builder.UseOtlpExporter();
                // Only this call reads the per-signal variables, but it turns all signals on, with localhost as their default address.
                if (!signals.Traces) builder.Services.RemoveAll<TracerProvider>();
                if (!signals.Metrics) builder.Services.RemoveAll<MeterProvider>();
                // The hosts have chosen what is logged.
                builder.Services.Configure<LoggerFilterOptions>(static filter => filter.MinLevel = LogLevel.Trace);
            });
            (_isRunning, _logs) = (true, signals.Logs ? new Logs(_sdk.GetLoggerFactory()) : null);
        }

        public void Dispose()
        {
            (_isRunning, _logs) = (false, null);
            Parallel.Invoke(
                () => _sdk.TracerProvider.Shutdown(LastMomentMilliseconds),
                () => _sdk.MeterProvider.Shutdown(LastMomentMilliseconds),
                () => _sdk.LoggerProvider.Shutdown(LastMomentMilliseconds));
            _sdk.Dispose();
        }
    }

    /// <summary>The way to the one exporter from each host, which does not end with the host.</summary>
    private sealed class Logs(ILoggerFactory factory) : ILoggerProvider
    {
        public ILogger CreateLogger(string categoryName) => factory.CreateLogger(categoryName);

        public void Dispose()
        {
        }
    }
}

/// <summary>Logs what keeps telemetry from its collector: OpenTelemetry says it to listeners alone.</summary>
internal sealed class ExportTroubles(ILogger<ExportTroubles> logger) : EventListener, IHostedService
{
    private const string Exporter = "OpenTelemetry-Exporter-OpenTelemetryProtocol";

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name == Exporter) EnableEvents(eventSource, EventLevel.Warning);
    }

    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        // What other listeners have asked other sources for can come as well.
        if (eventData.EventSource.Name != Exporter) return;
        // Of an exception, which is one of the parts, its stack says nothing more.
        var parts = (eventData.Payload ?? Enumerable.Empty<object?>()).Select(static part => part?.ToString()?.Split('\n')[0].Trim());
        logger.NotExported(string.Format(CultureInfo.InvariantCulture, eventData.Message ?? eventData.EventName ?? "", [.. parts]));
    }
}
