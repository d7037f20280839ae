using Microsoft.Extensions.Logging.Console;
using OrleansKv.Client.Api.Export;
using OrleansKv.Client.Api.Hosting;

namespace OrleansKv.Node.Hosting;

/// <summary>What a person at a terminal wants to see: warnings and errors, a line each.</summary>
internal static class UpLogging
{
    public static void Configure(ILoggingBuilder logging) => Configure(logging, static () => false);

    /// <summary>The same of a node whose standard output is for the process that has started it.</summary>
    public static void ConfigureChild(ILoggingBuilder logging)
    {
        Configure(logging);
        logging.Services.Configure<ConsoleLoggerOptions>(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
    }

    /// <summary>The same as long as it is not silent.</summary>
    public static void Configure(ILoggingBuilder logging, Func<bool> isSilent)
    {
        logging.ClearProviders();
        logging.SetMinimumLevel(LogLevel.Warning);
        // One rule: of several, only that with the longest category would count. Orleans checks lower levels several times for each
        // message. With a least level in the rule, these checks do not call the filter.
        var rule = new LoggerFilterRule(null, null, LogLevel.Warning, (_, category, level) => level >= LeastOf(category) && !isSilent());
        logging.Services.Configure<LoggerFilterOptions>(filters => filters.Rules.Add(rule));
        logging.AddSimpleConsole(console =>
        {
            console.SingleLine = true;
            console.TimestampFormat = "HH:mm:ss ";
        });
        OtlpExport.AddTo(logging);
    }

    private static LogLevel LeastOf(string? category) => category switch
    {
        // A start that fails is told in a sentence, not in a stack.
        "Microsoft.Extensions.Hosting.Internal.Host" or "Orleans.Runtime.Silo" or "Orleans.Runtime.SiloLifecycleSubject" => LogLevel.None,
        not null when OrleansLogs.LeastOf(category) is { } level => level,
        _ => LogLevel.Warning,
    };
}
