using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Client.Telemetry;

namespace OrleansKv.Client.Hosting;

/// <summary>Warns of durations in an application's configuration that are probably not what was meant.</summary>
internal static class BoundDurations
{
    /// <summary>The application may have bound any section. So this looks for entries with an option's name and its value.</summary>
    public static void Warn(IServiceProvider provider, params (string Name, TimeSpan Value)[] options)
    {
        if (provider.GetService<IConfiguration>() is not { } configuration || provider.GetService<ILoggerFactory>() is not { } logs) return;
        foreach (var (path, text) in configuration.AsEnumerable())
        {
            if (DurationText.DoubtOf(path, text) is not { } doubt) continue;
            var (name, value) = (ConfigurationPath.GetSectionKey(path), TimeSpan.Parse(text!, CultureInfo.InvariantCulture));
            if (options.Any(option => option.Value == value && option.Name.Equals(name, StringComparison.OrdinalIgnoreCase)))
                logs.CreateLogger(typeof(BoundDurations)).DoubtfulDuration(doubt);
        }
    }

    public static (string Name, TimeSpan Value)[] Of(KvClientOptions options) =>
    [
        (nameof(options.Timeout), options.Timeout), (nameof(options.AttemptTimeout), options.AttemptTimeout),
        (nameof(options.ConnectTimeout), options.ConnectTimeout), (nameof(options.RetryDelay), options.RetryDelay),
        (nameof(options.MaxRetryDelay), options.MaxRetryDelay), (nameof(options.RingRefresh), options.RingRefresh),
        (nameof(options.UnreachableFor), options.UnreachableFor),
    ];
}
