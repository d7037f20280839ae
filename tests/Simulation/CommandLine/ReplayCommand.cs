using System.Globalization;
using System.Text;
using OrleansKv.Simulation.Runs;

namespace OrleansKv.Simulation.CommandLine;

/// <summary>The command that does a run again, event by event.</summary>
internal static class ReplayCommand
{
    public static string For(SimulationOptions options)
    {
        var command = new StringBuilder().Append(CultureInfo.InvariantCulture, $"./kv sim --seed {options.Seed}");
        if (options.Replication) command.Append(" --replication");
        if (options.Transactions) command.Append(" --transactions");
        if (options.Raises) command.Append(" --raises");
        if (options.Backups) command.Append(" --backups");
        if (options.Collections) command.Append(" --collections");
        if (options.Partitions) command.Append(" --partitions");
        if (options.Faults is { } faults) Append("--faults", FaultNames.Format(faults));
        if (options.FixedRing) command.Append(" --fixed-ring");
        if (options.WrongClock) command.Append(" --wrong-clock");
        if (options.Linearizable is { } only) command.Append(only ? " --linearizable" : " --linearizable false");
        if (options.Changes is { } changes) command.Append(changes ? " --changes" : " --changes false");
        if (options.Defaults is { } defaults) command.Append(defaults ? " --defaults" : " --defaults false");
        Append("--scenario", options.Scenario);
        Append("--nodes", options.Nodes);
        Append("--clients", options.Clients);
        Append("--operations", options.Operations);
        Append("--injections", options.Injections);
        Append("--planted", options.PlantedBug);
        return command.ToString();

        void Append<T>(string option, T? value)
        {
            if (value is not null) command.Append(CultureInfo.InvariantCulture, $" {option} {value}");
        }
    }
}
