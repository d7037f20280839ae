using System.Text.Json;
using Microsoft.Extensions.Configuration.Memory;

namespace OrleansKv.Client.Api.Hosting;

/// <summary>
/// Reads the settings of a node or of a front door without a node. It reports mistakes that .NET would hide or answer with a stack trace.
/// </summary>
internal static class ProgramSettings
{
    /// <summary>Makes the program's builder, with the settings of its files, its environment and its command line.</summary>
    /// <exception cref="ArgumentException">An argument, a settings file, a log level or an address cannot be used.</exception>
    public static WebApplicationBuilder CreateBuilder(string[] args, TextWriter warnings)
    {
        var builder = Read(ProgramArguments.Check(args, warnings));
        CheckLogLevels(builder.Configuration);
        DoorAddresses.Check(builder.Configuration);
        builder.Configuration.AddOrleansLogLevels();
        return builder;
    }

    private static WebApplicationBuilder Read(string[] args)
    {
        try
        {
            return WebApplication.CreateBuilder([.. args, FrontDoorConfiguration.ReadOnce]);
        }
        catch (InvalidDataException exception)
        {
            // The outer message names the file. The JSON reader's message can quote the rest of the file, with its secrets.
            var cause = exception.GetBaseException();
            var reason = cause is JsonException json ? $"It is not valid JSON in line {json.LineNumber + 1}." : cause.Message;
            throw new ArgumentException($"{exception.Message} {reason}", exception);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new ArgumentException($"The settings cannot be read: {exception.Message}", exception);
        }
    }

    private static void CheckLogLevels(IConfiguration configuration)
    {
        foreach (var (name, level) in configuration.GetSection("Logging").AsEnumerable())
        {
            // .NET reads the levels for all providers, and those for one provider.
            var isLevel = name.ToUpperInvariant().Split(':') is [_, "LOGLEVEL", _, ..] or [_, _, "LOGLEVEL", _, ..];
            if (string.IsNullOrEmpty(level) || !isLevel) continue;
            if (!Enum.TryParse<LogLevel>(level, ignoreCase: true, out _))
                throw new ArgumentException($"{name} is '{level}'; it must be one of {string.Join(", ", Enum.GetNames<LogLevel>())}.");
        }
    }
}

/// <summary>What the programs log of Orleans, unless <c>Logging:LogLevel</c> says otherwise.</summary>
internal static class OrleansLogs
{
    private const string Section = "Logging:LogLevel:";

    /// <summary>By the beginning of the category, of which the longest one counts.</summary>
    private static readonly Dictionary<string, LogLevel> Levels = new(StringComparer.Ordinal)
    {
        // Orleans warns of each turn, timer and probe that is late, as they all are when nodes start on a busy machine, and of each call to a
        // node that has ended. What follows from that for the store, and for its nodes, they say themselves.
        ["Orleans"] = LogLevel.Error,
        // Errors that only say once more that a node or the database is away.
        ["Orleans.Messaging"] = LogLevel.Critical,
        ["Orleans.Runtime.GrainCallCancellationManager"] = LogLevel.Critical,
        ["Orleans.Runtime.GrainDirectory.ClientDirectory"] = LogLevel.Critical,
        ["Orleans.Runtime.ReminderService"] = LogLevel.Critical,
        // Orleans repeats calls by it.
        ["Polly"] = LogLevel.Critical,
    };

    /// <summary>Adds the levels below all other settings, so that each of these counts more.</summary>
    public static void AddOrleansLogLevels(this ConfigurationManager configuration)
    {
        // The names of this store's own categories begin like those of Orleans: they keep the level that all others have.
        var own = KeyValuePair.Create<string, string?>(Section + "OrleansKv", configuration[Section + "Default"] ?? nameof(LogLevel.Information));
        configuration.Sources.Insert(0, new MemoryConfigurationSource
        {
            InitialData = [own, .. Levels.Select(static level => KeyValuePair.Create<string, string?>(Section + level.Key, level.Value.ToString()))],
        });
    }

    /// <summary>The least level of a category that is logged; null for one that is not Orleans'.</summary>
    public static LogLevel? LeastOf(string category) =>
        Levels.Where(level => $"{category}.".StartsWith($"{level.Key}.", StringComparison.Ordinal)).OrderBy(static level => level.Key.Length).Select(static level => (LogLevel?)level.Value).LastOrDefault();
}
