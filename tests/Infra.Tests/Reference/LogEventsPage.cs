using System.Reflection;
using Microsoft.Extensions.Logging;

namespace OrleansKv.Infra.Reference;

/// <summary>Generates log-events.md from the <see cref="LoggerMessageAttribute"/> methods.</summary>
internal static class LogEventsPage
{
    private static readonly (int FirstId, string Title)[] Sections =
    [
        (1000, "Requests and buckets"), (1100, "Replicas"), (1200, "Log store"), (1250, "PostgreSQL store"), (1300, "Node state"),
        (1400, "Membership"), (1450, "Ring changes"), (1500, "Hinted handoff"), (1600, "Anti-entropy"), (1700, "Tombstones"),
        (1750, "Listing"), (1800, "Access keys"), (1850, "Data types"), (2300, "Change feeds"), (2340, "Replication between clusters"),
        (5000, "Front door"), (5100, "Starting nodes"), (5110, "Redis listener"), (5130, "Open files and settings"),
        (5200, "TLS and certificates"), (5300, "Discovery"),
        (6000, "Client libraries"),
    ];

    public static Page Generate()
    {
        var page = new Page("Log events");
        page.Add("""
            Search and alert by event id. A name in braces is a field of the structured log entry. Keys and values are never logged,
            and a healthy cluster logs no warning. Debug events are not listed; `Logging__LogLevel__OrleansKv=Debug` shows them.

            A problem that keeps repeating is logged once, then as one line a minute with a count. Other ids come from Orleans or .NET.
            """);
        var events = Product.Types.SelectMany(static type => type.GetMethods(Product.Declared))
            .SelectMany(static method => method.GetCustomAttributes<LoggerMessageAttribute>())
            .Where(static entry => entry.Level > LogLevel.Debug)
            .OrderBy(static entry => entry.EventId).ThenBy(static entry => entry.Message, StringComparer.Ordinal);
        foreach (var section in events.GroupBy(static entry => Sections.Last(section => section.FirstId <= entry.EventId).Title))
        {
            page.Add($"## {section.Key}");
            page.AddTable(["id", "level", "message"], section.Select(RowOf));
        }

        return page;
    }

    private static string[] RowOf(LoggerMessageAttribute entry) =>
        [$"{entry.EventId}", entry.Level == LogLevel.None ? "varies" : entry.Level.ToString().ToLowerInvariant(), entry.Message];
}
